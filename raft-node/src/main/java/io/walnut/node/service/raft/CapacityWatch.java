package io.walnut.node.service.raft;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.raft.health.VoterDisks;
import io.walnut.node.raft.members.Member;
import io.walnut.node.task.PeriodicTask;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ScheduledExecutorService;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes what the members report about their disks and heaps to the leader's {@link FreeSpaceGuard} and {@link HeapGuard}. If no
 * majority has free disk space, the leader then refuses appends at once and says why, instead of waiting for a majority.
 *
 * <p>Followers report on their disks with each heartbeat, before commits stall. A record that was accepted although no majority
 * has space for it blocks everything after it: a new leader could not commit anything in its term or serve reads, and no trim
 * could free space. If the leader learns of full disks in time, the nodes still have the rest of the current segment and the one
 * that is already prepared.
 */
public final class CapacityWatch implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CapacityWatch.class);

    /** Usually short enough to learn of a full disk before the node's last prepared segment is full. */
    private static final Duration INTERVAL = Duration.ofMillis(250);

    private final RaftMember raft;
    private final RaftLeader leader;
    private final String nodeId;
    private final ScheduledExecutorService timer;

    // Owned by the thread of the timer.
    private boolean refusing;

    public CapacityWatch(RaftMember raft, RaftLeader leader, NodeConfig config) {
        this.raft = raft;
        this.leader = leader;
        this.nodeId = config.nodeId();
        this.timer = raft.environment().newTimer("capacity-watch");
        new PeriodicTask("check for full disks", this::checkDisks).schedule(timer, INTERVAL, INTERVAL);
        new PeriodicTask("check for full heaps", this::checkHeaps).schedule(timer, INTERVAL, INTERVAL);
    }

    /** Reports this node's heap, and learns the limits of the followers. */
    private void checkHeaps() {
        HeapGuard heap = leader.heap();
        raft.reportHeap(heap.ownLimit().bytes(), heap.ownLimit().isNearlyReached(heap.usage()));
        Map<String, Long> limits = new HashMap<>();
        raft.followers().forEach((id, fields) -> {
            if (fields.heapLimitBytes() > 0) {
                limits.put(id, fields.heapLimitBytes());
            }
        });
        // A standby with too small a heap raises its alarm, but does not limit the voters.
        heap.heard(
                limits,
                raft.members().stream()
                        .filter(member -> !member.isStandby())
                        .map(Member::id)
                        .toList());
    }

    private void checkDisks() {
        if (!raft.isReadyLeader()) {
            refuse("");
            return;
        }
        VoterDisks disks = VoterDisks.of(nodeId, raft.storageFull().isPresent(), raft.members(), raft.followers());
        refuse(
                disks.majorityHasSpace()
                        ? ""
                        : "the disks of " + String.join(", ", disks.full()) + " are full, and a record needs space on "
                                + disks.majority()
                                + " of " + disks.voters()
                                + " nodes; free or add space there, or trim or remove logs, which frees space within about a"
                                + " minute. Reads continue, and appends resume as soon as there is space");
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
