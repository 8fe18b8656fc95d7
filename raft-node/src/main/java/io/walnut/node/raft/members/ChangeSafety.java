package io.walnut.node.raft.members;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Decides whether a change of the members is safe.
 *
 * @param unfit why the group cannot rely on a member now, by id, as the predicate of a sentence
 * @param damaged members whose log has damaged places; they are also unfit
 */
record ChangeSafety(Map<String, String> unfit, Set<String> damaged) {
    /**
     * @param behind the members that lack committed entries
     */
    static ChangeSafety of(MemberPoll survey, Set<String> behind) {
        ChangeSafety fitness = new ChangeSafety(new TreeMap<>(), new TreeSet<>());
        behind.forEach(id -> fitness.unfit.put(id, "has not caught up"));
        survey.failures().forEach((id, failure) -> fitness.unfit.put(id, "does not answer (" + failure + ")"));
        survey.reports().forEach((id, report) -> {
            if (report.damaged()) {
                fitness.damaged.add(id);
                fitness.unfit.put(id, "has a damaged log");
            } else if (!report.trouble().isEmpty()) {
                fitness.unfit.putIfAbsent(id, "is not healthy (" + report.trouble() + ")");
            }
        });
        return fitness;
    }

    boolean isFit(String id) {
        return !unfit.containsKey(id);
    }

    void requireFit(String id) throws ChangeRefusedException {
        if (!isFit(id)) {
            throw new ChangeRefusedException(describe(List.of(id)) + "; it must be healthy and up to date first");
        }
    }

    void requireSafe(MemberList now, MemberList next) throws ChangeRefusedException {
        if (!next.ids().containsAll(now.ids())
                && next.ids().stream().anyMatch(damaged::contains)
                && next.ids().stream().noneMatch(this::isFit)) {
            throw new ChangeRefusedException("the member may have the last good copy of some records: "
                    + describe(next.ids()) + "; wait until the damage is repaired");
        }
        List<String> voters = next.voters();
        for (String id : voters) {
            if (!now.voters().contains(id)) {
                requireFit(id);
            }
        }
        for (Member old : now.members()) {
            if (old.votes()
                    && voters.size() > 1
                    && next.find(old.id())
                            .filter(member -> !member.peerAddress().equals(old.peerAddress()))
                            .isPresent()) {
                Map<String, String> moved = new HashMap<>(unfit);
                moved.put(old.id(), "may not answer at its new address");
                new ChangeSafety(moved, damaged).requireMajority(voters);
            }
        }
        if (voters.size() != now.voters().size()) {
            requireMajority(voters);
        }
    }

    private void requireMajority(List<String> voters) throws ChangeRefusedException {
        if (voters.isEmpty()) {
            throw new ChangeRefusedException("the cluster would lose its last voter; add another member first");
        }
        long fit = voters.stream().filter(this::isFit).count();
        if (fit <= voters.size() / 2) {
            throw new ChangeRefusedException(
                    "the cluster would lose its majority, with " + fit + " of " + voters.size() + " voters healthy: "
                            + describe(voters) + "; first bring back or remove the voters that are not healthy");
        }
    }

    private String describe(List<String> ids) {
        return ids.stream()
                .filter(unfit::containsKey)
                .map(id -> id + " " + unfit.get(id))
                .collect(Collectors.joining(", "));
    }
}
