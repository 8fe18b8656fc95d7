package io.walnut.node.raft.skip;

import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.state.SkipRule;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * What a leader does with an entry that an operator wants to skip. Only a leader that has applied an entry acknowledges it or a later one.
 * A later leader would have left a commit mark, so it remains to rule out the leader that wrote the entry. Only that leader can do so. The
 * failures of the other members prove nothing, because it may have run another release.
 */
sealed interface SkipDecision {
    record Skip(boolean proven) implements SkipDecision {}

    /** The entry must not be skipped. */
    record Apply(String reason) implements SkipDecision {}

    /** The reports do not suffice yet. */
    record Wait(String reason) implements SkipDecision {}

    /**
     * Decides from the members' reports.
     *
     * @param reports by the id of each member that has answered, including the leader
     * @param allCanSkip whether the state's version rules out that a member runs a release that cannot skip entries
     * @param forced whether the operator vouches for that leader
     */
    static SkipDecision of(List<Member> members, Map<String, EntryReport> reports, boolean allCanSkip, boolean forced) {
        List<String> applied = ids(members, member -> reports.get(member.id()) == EntryReport.APPLIED);
        if (!applied.isEmpty()) {
            return new Apply("it has been applied, according to " + String.join(", ", applied)
                    + ", so it may have been acknowledged");
        }
        boolean failedAtItsLeader = reports.containsValue(EntryReport.FAILED_AT_ITS_LEADER);
        if (!failedAtItsLeader && !reports.containsValue(EntryReport.FAILED)) {
            return new Apply("no member that answers has failed at it");
        }
        List<String> silent = ids(members, member -> !reports.containsKey(member.id()));
        if (!allCanSkip && !silent.isEmpty()) {
            return new Wait("the upgrade is not finalized, so every member must answer; start "
                    + String.join(", ", silent) + " with release 0.6.0 or later");
        }
        if (failedAtItsLeader) {
            return new Skip(true);
        }
        if (!forced) {
            return new Wait("the leader that wrote it has not reported the failure, so it may have been acknowledged; "
                    + (silent.isEmpty() ? "" : "start " + String.join(", ", silent) + ", or ") + "see "
                    + SkipRule.RUNBOOK);
        }
        List<String> voters = ids(members, Member::votes);
        List<String> notFailed =
                ids(members, member -> member.votes() && reports.get(member.id()) != EntryReport.FAILED);
        List<String> untried = notFailed.stream()
                .filter(id -> reports.get(id) != EntryReport.EMPTY)
                .toList();
        if (untried.isEmpty() && 2 * notFailed.size() < voters.size()) {
            return new Skip(false);
        }
        return new Wait("a forced skip needs a failure at every voter; start "
                + String.join(", ", untried.isEmpty() ? notFailed : untried)
                + " without raft.skip-entry, wait until the node ends at that entry, and start it with the key;"
                + " if its disk is gone, start it with an empty one");
    }

    private static List<String> ids(List<Member> members, Predicate<Member> condition) {
        return members.stream().filter(condition).map(Member::id).toList();
    }
}
