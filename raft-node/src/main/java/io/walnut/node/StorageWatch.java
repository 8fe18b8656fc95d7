package io.walnut.node;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.health.VoterDisks;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.service.group.GroupLeader;
import io.walnut.node.service.group.HeapGuard;
import io.walnut.node.task.PeriodicTask;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a leader react to full disks, its own and those of the other nodes. While a majority has room, the cluster continues, and
 * a leader without room hands leadership to a node that has some. If no majority has room, the leader refuses appends at once and
 * says why, instead of waiting in vain for a majority.
 *
 * <p>Followers report on their disks with each heartbeat, before commits stall. A record that was accepted although no majority
 * has room for it blocks everything after it: a new leader could not commit anything in its term or serve reads, and no trim
 * could free space. If the leader learns of full disks in time, the nodes still have the rest of the current segment and the one
 * that is already prepared.
 */
final class StorageWatch implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(StorageWatch.class);

    /** Usually short enough to learn of a full disk before the node's last prepared segment is full. */
    private static final Duration EVERY = Duration.ofMillis(250);

    private final RaftGroupNode group;
    private final GroupLeader leader;
    private final LogMaintenance maintenance;
    private final StateUpgrade upgrade;
    private final String nodeId;
    private final ScheduledExecutorService timer;

    // Owned by decide(), which runs in one thread at a time.
    private boolean refusing;

    StorageWatch(RaftGroupNode group, GroupLeader leader, LogMaintenance maintenance, NodeConfig config) {
        this.group = group;
        this.leader = leader;
        this.maintenance = maintenance;
        this.upgrade = new StateUpgrade(maintenance);
        this.nodeId = config.nodeId();
        this.timer = Executors.newSingleThreadScheduledExecutor(
                Thread.ofPlatform().daemon().name("storage-watch").factory());
        new PeriodicTask("check for full disks", this::decide).schedule(timer, EVERY, EVERY);
        new PeriodicTask("check for full heaps", this::watchHeaps).schedule(timer, EVERY, EVERY);
    }

    /** Reports this node's heap, and learns the limits of the followers. */
    private void watchHeaps() {
        HeapGuard heap = leader.heap();
        group.alarms().reportHeap(heap.ownLimit().bytes(), heap.ownLimit().isNearlyReached(heap.usage()));
        Map<String, Long> limits = new HashMap<>();
        group.followers().forEach((id, note) -> {
            if (note.heapLimitBytes() > 0) {
                limits.put(id, note.heapLimitBytes());
            }
        });
        heap.heard(limits, group.members().stream().map(Member::id).toList());
    }

    private void decide() {
        if (!group.isReadyLeader()) {
            refuse("");
            return;
        }
        Map<String, FollowerFields> followers = group.followers();
        followers.forEach((id, note) -> upgrade.heard(id, note.stateVersion()));
        upgrade.decide(
                group.members().stream()
                        .map(Member::id)
                        .filter(id -> !id.equals(nodeId))
                        .toList(),
                followers.keySet());
        maintenance.correctTime();
        VoterDisks disks = VoterDisks.of(nodeId, group.storageFull().isPresent(), group.members(), followers);
        refuse(
                disks.majorityHasSpace()
                        ? ""
                        : "the disks of " + String.join(", ", disks.full()) + " are full, and a record needs space on "
                                + disks.majority()
                                + " of " + disks.voters()
                                + " nodes; free or add space there, or trim or remove logs, which frees whole segments within about ten"
                                + " seconds. Reads continue, and appends resume as soon as there is space");
    }

    private void refuse(String why) {
        if (refusing != !why.isEmpty()) {
            refusing = !why.isEmpty();
            LOG.info(
                    "{}", refusing ? "refusing appends: " + why : "accepting appends again: a majority has free space");
        }
        leader.freeSpace().groupFull(why);
    }

    @Override
    public void close() {
        timer.shutdownNow();
    }
}
