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
 * @param unhealthy why the Raft group cannot rely on a member now, by id, as the predicate of a sentence
 * @param damaged members whose log has damaged places; they are also unhealthy
 */
record ChangeSafety(Map<String, String> unhealthy, Set<String> damaged) {
    /**
     * @param behind the members that lack committed entries
     */
    static ChangeSafety of(MemberPoll poll, Set<String> behind) {
        ChangeSafety safety = new ChangeSafety(new TreeMap<>(), new TreeSet<>());
        behind.forEach(id -> safety.unhealthy.put(id, "has not caught up"));
        poll.failures().forEach((id, failure) -> safety.unhealthy.put(id, "does not answer (" + failure + ")"));
        poll.reports().forEach((id, report) -> {
            if (report.damaged()) {
                safety.damaged.add(id);
                safety.unhealthy.put(id, "has a damaged log");
            } else if (!report.problem().isEmpty()) {
                safety.unhealthy.putIfAbsent(id, "is not healthy (" + report.problem() + ")");
            }
        });
        return safety;
    }

    boolean isHealthy(String id) {
        return !unhealthy.containsKey(id);
    }

    void requireHealthy(String id) throws ChangeRefusedException {
        if (!isHealthy(id)) {
            throw new ChangeRefusedException(describe(List.of(id)) + "; it must be healthy and up to date first");
        }
    }

    void requireSafe(MemberList now, MemberList next) throws ChangeRefusedException {
        if (!next.ids().containsAll(now.ids())
                && next.ids().stream().anyMatch(damaged::contains)
                && next.ids().stream().noneMatch(this::isHealthy)) {
            throw new ChangeRefusedException("the member may have the last good copy of some records: "
                    + describe(next.ids()) + "; wait until the damage is repaired");
        }
        List<String> voters = next.voters();
        for (String id : voters) {
            if (!now.voters().contains(id)) {
                requireHealthy(id);
            }
        }
        for (Member old : now.members()) {
            if (old.votes()
                    && voters.size() > 1
                    && next.find(old.id())
                            .filter(member -> !member.peerAddress().equals(old.peerAddress()))
                            .isPresent()) {
                Map<String, String> moved = new HashMap<>(unhealthy);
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
        long healthy = voters.stream().filter(this::isHealthy).count();
        if (healthy <= voters.size() / 2) {
            throw new ChangeRefusedException("the cluster would lose its majority, with " + healthy + " of "
                    + voters.size() + " voters healthy: " + describe(voters)
                    + "; first bring back or remove the voters that are not healthy");
        }
    }

    private String describe(List<String> ids) {
        return ids.stream()
                .filter(unhealthy::containsKey)
                .map(id -> id + " " + unhealthy.get(id))
                .collect(Collectors.joining(", "));
    }
}
