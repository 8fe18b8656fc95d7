package io.walnut.node.service.group;

import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.service.ServiceException;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.StateVersion;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Switches the replicated state to a newer version, which allows new kinds of commands. The leader does so when that version is needed
 * and every other member has reported that it supports it. A member that did not would skip the new commands, and its logs would
 * differ from then on. The switch is an entry of the log, so later leaders need not ask again. Thread-safe.
 */
final class StateUpgrade {
    private static final Logger LOG = LoggerFactory.getLogger(StateUpgrade.class);

    /** Long enough for a new leader to hear from all members that are up. */
    private static final Duration TIMEOUT = Duration.ofSeconds(3);

    private static final Duration POLL_INTERVAL = Duration.ofMillis(10);
    private static final Duration WARNING_INTERVAL = Duration.ofMinutes(1);

    private final RaftGroupNode group;
    private final GroupLeader leader;
    private final String nodeId;

    /** The newest version that each other member supports, as it last reported. */
    private final Map<String, Integer> versions = new HashMap<>();

    private CompletableFuture<?> upgrade = CompletableFuture.completedFuture(null);
    private long nextWarningNanos = System.nanoTime();

    StateUpgrade(RaftGroupNode group, GroupLeader leader, String nodeId) {
        this.group = group;
        this.leader = leader;
        this.nodeId = nodeId;
    }

    /** See {@link GroupLeader#requireStateVersion}. */
    void require(int version) throws ServiceException {
        long deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
        while (group.logs().version() < version) {
            leader.requireLeader();
            String needs = "this request needs version " + version + " of the replicated state, but ";
            Map<String, FollowerFields> answering = group.followers();
            String delay = "no majority has confirmed the switch in time; try again";
            for (String id : others()) {
                FollowerFields fields = answering.get(id);
                if (fields == null) {
                    delay = "node " + id
                            + " has not reported that it supports this version; start, upgrade or remove that node";
                } else if (fields.stateVersion() < version) {
                    throw ServiceException.refused(needs + "node " + id + " runs an older release; upgrade all nodes");
                }
            }
            if (System.nanoTime() - deadlineNanos > 0) {
                throw ServiceException.unavailable(needs + delay);
            }
            poll(version);
            try {
                Thread.sleep(POLL_INTERVAL);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw ServiceException.unavailable("this node is stopping");
            }
        }
    }

    private List<String> others() {
        return group.members().stream()
                .map(Member::id)
                .filter(id -> !id.equals(nodeId))
                .toList();
    }

    /** Proposes the highest version up to this one that all members support. Does not wait for the result. */
    synchronized void poll(int neededVersion) {
        Map<String, FollowerFields> answering = group.followers();
        answering.forEach((id, fields) -> versions.put(id, fields.stateVersion()));
        List<String> others = others();
        versions.keySet().retainAll(others);
        int version = neededVersion;
        for (String id : others) {
            // A node that is down may be going back to the previous release, which supports only the settings.
            int reported = versions.getOrDefault(id, 0);
            version =
                    Math.min(version, answering.containsKey(id) ? reported : Math.min(reported, StateVersion.SETTINGS));
        }
        if (group.logs().version() < neededVersion && System.nanoTime() - nextWarningNanos >= 0) {
            warnOfStandbys(neededVersion, answering);
        }
        if (group.logs().version() < version && upgrade.isDone()) {
            LOG.info("all nodes support version {} of the state; switching to it", version);
            upgrade = leader.submit(new Command.Upgrade(version));
        }
    }

    private void warnOfStandbys(int version, Map<String, FollowerFields> answering) {
        for (Member member : group.members()) {
            FollowerFields fields = answering.get(member.id());
            if (member.isStandby() && (fields == null || fields.stateVersion() < version)) {
                LOG.warn(
                        "node={}: the switch to version {} of the state waits for standby {}; if this lasts, start, upgrade or remove that node",
                        nodeId,
                        version,
                        member.id());
                nextWarningNanos = System.nanoTime() + WARNING_INTERVAL.toNanos();
            }
        }
    }
}
