package io.walnut.node.explain;

import io.walnut.client.ClusterStatus;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/** Says what lies ahead of a cluster, from two views of it that are about a second apart. */
public final class Plans {
    private Plans() {}

    /** What the cluster will do by itself, and what it waits for. */
    public static Answer recovery(ClusterView before, ClusterView now) {
        Answer election = Questions.whyNoLeader(now);
        List<String> steps = new ArrayList<>();
        now.silent()
                .forEach((id, why) -> steps.add(
                        "waits for you to start " + id + ", or to correct its network or its certificate if it runs ("
                                + why + "), and then sends it what it has missed; "
                                + ifGone(now, id)));
        // Only a leader sends a member what it lacks.
        now.answers()
                .forEach((id, member) -> steps.addAll(
                        stepsOf(member, Questions.lag(before, now, id).filter(why -> election.ok()))));
        now.ids()
                .forEach(id ->
                        now.restartRisk(id).ifPresent(risk -> steps.add("waits for you to correct files: " + risk)));
        if (!election.ok()) {
            return new Answer(false, "first the cluster needs a leader: " + election.summary(), steps);
        }
        return new Answer(
                steps.isEmpty(),
                (steps.isEmpty() ? "nothing to recover: " : "not all members are well: ") + election.summary(),
                steps);
    }

    private static String ifGone(ClusterView now, String id) {
        List<String> withData = new ArrayList<>(now.voters());
        withData.retainAll(now.answers().keySet());
        withData.removeAll(now.empty());
        if (withData.size() < now.majority()) {
            return "if a majority is gone for good, run 'walnut backup create --allow-stale' and 'walnut restore'";
        }
        return now.voters().contains(id)
                ? "if its machine is gone, run 'walnut cluster replace'"
                : "correct a wrong address with 'walnut cluster add', or run 'walnut cluster remove " + id + "'";
    }

    private static List<String> stepsOf(ClusterStatus member, Optional<String> lag) {
        String id = member.nodeId();
        List<String> steps = new ArrayList<>();
        if (member.storageFull()) {
            steps.add("waits for you to add disk space on " + id
                    + ", or to trim logs; it then continues without a restart");
        }
        if (member.storageSlow()) {
            steps.add("waits for the disk of " + id + " to keep up for 10 s; another member leads meanwhile if it can");
        }
        if (member.damagedPlaces() > 0) {
            steps.add("waits for a member with a good copy, and then repairs the log of " + id
                    + "; 'walnut alarm ls' says if none has one");
        }
        if (steps.isEmpty() && !member.notReady().isEmpty()) {
            steps.add("waits for " + id + " to be ready: " + member.notReady());
        }
        lag.ifPresent(why -> steps.add("sends " + id + " what it lacks; " + why));
        // A drained member is a learner, too. It is never ready, and says so.
        if (member.role().equals("learner") && (member.notReady().isEmpty() || lag.isPresent())) {
            steps.add(
                    "gives " + id
                            + " the vote when it has caught up, if 'walnut cluster members' shows it as joining; otherwise waits for 'walnut cluster promote'");
        }
        return steps;
    }

    /** Builds of the first three releases report the same version, but support different versions of the state. */
    private static String release(ClusterStatus member) {
        return member.version().equals("0.1.0-SNAPSHOT") ? "0." + member.stateVersion() + ".0" : member.version();
    }

    /** What would go wrong if the members were restarted one by one with a program that supports this version of the state. */
    public static Answer upgrade(ClusterView before, ClusterView now, int stateVersion) {
        List<String> problems = new ArrayList<>();
        now.answers().forEach((id, member) -> {
            if (member.stateVersion() > stateVersion) {
                problems.add(id + " supports version " + member.stateVersion()
                        + " of the state, and this program only version " + stateVersion
                        + "; it may refuse the data as newer");
            } else if (member.stateVersion() == 1) {
                problems.add(
                        id
                                + " runs the first release (0.1.0), which cannot talk to this one; stop all nodes, and then start the new ones");
            }
        });
        if (now.majority() == now.voters().size()) {
            problems.add(
                    "appends need every voter, so they pause during each restart; add members, or plan for the pause");
        }
        Answer election = Questions.whyNoLeader(now);
        if (!election.ok()) {
            problems.add(election.summary());
        }
        now.ids().forEach(id -> problems.addAll(Questions.obstacles(before, now, id)));
        now.ids().forEach(id -> now.restartRisk(id).ifPresent(problems::add));
        if (!problems.isEmpty()) {
            return new Answer(false, "no: a rolling upgrade would not go smoothly now", problems);
        }
        String leader = now.leader().orElseThrow().nodeId();
        return new Answer(
                true,
                "yes: restart one member at a time, in this order, and wait for /readyz after each",
                now.ids().stream()
                        .sorted(Comparator.comparing(leader::equals))
                        .map(id -> id + ", which runs "
                                + release(Objects.requireNonNull(now.answers().get(id)))
                                + (id.equals(leader) ? " and leads" : ""))
                        .toList());
    }
}
