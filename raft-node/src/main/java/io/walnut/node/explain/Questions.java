package io.walnut.node.explain;

import io.walnut.client.ClusterStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Answers questions from the status of the members. A member lags if it has not applied what was already committed in an earlier
 * view. One view cannot tell: under load, every member is a few entries behind at any moment.
 */
public final class Questions {
    private Questions() {}

    public static Answer whyNoLeader(ClusterView now) {
        List<String> reasons = new ArrayList<>();
        now.ids().forEach(id -> reasons.addAll(now.problems(id)));
        long running = now.voters().stream().filter(now.answers()::containsKey).count();
        if (running < now.majority()) {
            reasons.add("start the missing members, or check the network to them");
            return new Answer(
                    false,
                    "a leader needs " + now.majority() + " of " + now.voters().size() + " members, but only " + running
                            + " answered",
                    reasons);
        }
        Optional<ClusterStatus> leader = now.leader();
        if (leader.isPresent()) {
            return new Answer(true, leads(leader.get()), reasons);
        }
        List<String> empty = now.empty();
        if (now.voters().stream().filter(id -> !empty.contains(id)).count() < now.majority()) {
            return new Answer(
                    false,
                    "too few members have their data to elect a leader, because the log is empty on "
                            + String.join(", ", empty)
                            + "; if this lasts, give them their disks back, or run 'walnut backup create --allow-stale' and 'walnut restore'",
                    reasons);
        }
        for (ClusterStatus member : now.answers().values()) {
            if (now.silent().containsKey(member.leaderId())) {
                return new Answer(
                        false,
                        member.nodeId() + " follows " + member.leaderId()
                                + ", which has just failed or cannot be reached from here",
                        reasons);
            }
            if (empty.contains(member.nodeId())) {
                reasons.add(member.nodeId() + " has an empty log; start the members that have data");
            }
        }
        reasons.add("an election takes a few seconds; if this lasts, check that the members reach each other at "
                + now.answers().values().stream()
                        .flatMap(member -> member.members().stream())
                        .map(ClusterStatus.Member::peerAddress)
                        .distinct()
                        .collect(Collectors.joining(", ")));
        return new Answer(false, "a majority is running, but has not elected a leader", reasons);
    }

    private static String leads(ClusterStatus leader) {
        return leader.nodeId() + " is the leader in term " + leader.term();
    }

    public static Answer whyNotLeader(ClusterView before, ClusterView now, String id) {
        Answer cluster = whyNoLeader(now);
        if (!cluster.ok() || now.leader().orElseThrow().nodeId().equals(id)) {
            return cluster;
        }
        List<String> reasons = obstacles(before, now, id);
        if (!now.voters().contains(id)) {
            reasons.add(id + " is a learner; see 'walnut cluster members'");
        }
        if (reasons.isEmpty()) {
            reasons.add("nothing is wrong with " + id
                    + "; a leader stays until it stops, fails or has trouble with its disk");
        }
        return new Answer(false, id + " does not lead: " + cluster.summary(), reasons);
    }

    public static Answer whyLagging(ClusterView before, ClusterView now, List<String> ids) {
        Answer cluster = whyNoLeader(now);
        if (!cluster.ok()) {
            return cluster;
        }
        List<String> behind = ids.stream()
                .filter(id ->
                        now.silent().containsKey(id) || lag(before, now, id).isPresent())
                .toList();
        return new Answer(
                behind.isEmpty(),
                behind.isEmpty() ? "up to date: " + String.join(", ", ids) : "lagging: " + String.join(", ", behind),
                ids.stream().flatMap(id -> obstacles(before, now, id).stream()).toList());
    }

    public static Answer canStop(ClusterView before, ClusterView now, List<String> ids) {
        List<String> reasons = new ArrayList<>();
        int healthy = 0;
        for (String id : now.voters()) {
            if (!ids.contains(id)) {
                List<String> obstacles = obstacles(before, now, id);
                healthy += obstacles.isEmpty() ? 1 : 0;
                reasons.addAll(obstacles);
            }
        }
        boolean ok = healthy >= now.majority();
        List<String> risks =
                ids.stream().flatMap(id -> now.restartRisk(id).stream()).toList();
        if (ok && !risks.isEmpty()) {
            return new Answer(false, "no: a majority would remain, but a member might not start again", risks);
        }
        if (ok) {
            now.leader()
                    .map(ClusterStatus::nodeId)
                    .filter(ids::contains)
                    .ifPresent(id ->
                            reasons.add(id + " is the leader; stop it with SIGTERM, so that it hands over first"));
        }
        if (healthy == now.majority()) {
            reasons.add("no other member may fail meanwhile");
        }
        return new Answer(
                ok,
                (ok ? "yes" : "no") + ": stopping " + String.join(", ", ids) + " leaves " + healthy + " of "
                        + now.voters().size() + " members healthy, and appends need " + now.majority(),
                reasons);
    }

    static List<String> obstacles(ClusterView before, ClusterView now, String id) {
        List<String> obstacles = now.problems(id);
        lag(before, now, id).ifPresent(obstacles::add);
        return obstacles;
    }

    static Optional<String> lag(ClusterView before, ClusterView now, String id) {
        ClusterStatus member = now.answers().get(id);
        if (member == null || member.appliedIndex() >= before.committed()) {
            return Optional.empty();
        }
        long behind = now.committed() - member.appliedIndex();
        ClusterStatus earlier = before.answers().getOrDefault(id, member);
        String cause;
        if (member.leaderId().isEmpty() && !member.storageSlow()) {
            cause =
                    "it hears no leader; check the network to its peer port, and that no member has revoked its certificate";
        } else if (member.walDurableLsn() >= before.committed()) {
            cause = "it has stored them and is still applying them, as after a start or during a snapshot";
        } else if (member.storageFull() || member.storageSlow()) {
            cause = "its disk cannot take them";
        } else if (member.walDurableLsn()
                < now.leader().map(ClusterStatus::walStartLsn).orElse(0L)) {
            cause = "it needs a snapshot from the leader, and shows no progress until all of it has arrived";
        } else if (member.walDurableLsn() == earlier.walDurableLsn()) {
            cause = "it is storing nothing; check its output and the network from the leader";
        } else if (behind < before.committed() - earlier.appliedIndex()) {
            cause = "it is catching up";
        } else {
            cause = "entries are appended faster than it receives them; check its network and its load";
        }
        return Optional.of(id + " is " + behind + " entries behind: " + cause);
    }

    public static Answer disk(ClusterView now) {
        return DiskAnswer.of(now);
    }
}
