package io.walnut.node.raft.health;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Monitors this member: logs leader changes, and detects a slow disk and a log that no longer follows the leader's. If this
 * member leads and its disk is slow, hands leadership to another member.
 *
 * <p>It must work while the disk hangs, so it neither accesses the disk nor waits for a lock that is held during disk access. One
 * thread calls {@link #look}; any thread may call the other methods.
 */
public final class MemberWatch {
    public static final Duration LOOK_EVERY = Duration.ofMillis(50);

    /** The time to wait for a follower to take over before asking another one. An election takes less. */
    private static final Duration BETWEEN_HANDOVERS = Duration.ofSeconds(1);

    private static final Logger LOG = LoggerFactory.getLogger(MemberWatch.class);

    private final Supplier<RaftStatus> member;
    private final Handover handover;
    private final LeadershipLog leadership;
    private final SlowDiskDetector disk;
    private final LeaderContact contact;

    private boolean slowBefore;
    private long lastIndex;
    private volatile boolean idle;
    private long handedOverNanos;
    private int handovers; // attempts since this member has been leading with a slow disk

    public interface Handover {
        /** Asks a follower to take over leadership, and returns at once. */
        void to(String follower, long matchIndex);
    }

    public MemberWatch(String nodeId, Duration electionTimeout, Supplier<RaftStatus> member, Handover handover) {
        long now = System.nanoTime();
        this.member = member;
        this.handover = handover;
        this.leadership = new LeadershipLog(nodeId, electionTimeout, now);
        this.disk = new SlowDiskDetector(nodeId, now);
        this.contact = new LeaderContact(electionTimeout, now);
        this.handedOverNanos = now - BETWEEN_HANDOVERS.toNanos();
    }

    public void look() {
        try {
            RaftStatus status = member.get();
            if (status.healthy()) {
                look(System.nanoTime(), status);
            }
        } catch (RuntimeException e) {
            // The group is being closed, or its role changed while the status was read.
            LOG.debug("cannot read the status of this member; retrying", e);
        }
    }

    void look(long nowNanos, RaftStatus status) {
        idle = status.leader().isPresent() && status.lastIndex() == lastIndex && status.appliedIndex() == lastIndex;
        lastIndex = status.lastIndex();
        leadership.look(nowNanos, status.term(), status.leaderId());
        // A leader cannot lag behind itself. While it takes a long snapshot, appends wait for it and need not fail.
        long committed = status.role() == RaftStatus.Role.LEADER
                ? status.appliedIndex()
                : Collections.max(status.commitIndexes().values());
        contact.look(nowNanos, status.leader().isPresent(), status.appliedIndex(), committed);
        disk.look(nowNanos, status.lastIndex(), status.durableIndex(), storedByOthers(status));
        boolean slow = disk.problem().isPresent();
        if (slow != slowBefore) {
            slowBefore = slow;
            if (slow) {
                LOG.warn(
                        "node={} storage=slow: {}",
                        status.nodeId(),
                        disk.problem().orElse(""));
            } else {
                LOG.info("node={} storage=ok: the disk keeps up again", status.nodeId());
            }
        }
        if (!disk.isBehind() || status.role() != RaftStatus.Role.LEADER) {
            handovers = 0;
        } else if (nowNanos - handedOverNanos >= BETWEEN_HANDOVERS.toNanos()) {
            handedOverNanos = nowNanos;
            handOver(status);
        }
    }

    /** Asks the follower with the most entries first. One that does not take over has a problem too, so the next is asked. */
    private void handOver(RaftStatus status) {
        long needed = storedByOthers(status);
        List<Map.Entry<String, Long>> able = status.matchIndexes().entrySet().stream()
                .filter(member -> member.getValue() >= needed)
                .sorted(Map.Entry.<String, Long>comparingByValue().reversed())
                .toList();
        if (!able.isEmpty()) {
            Map.Entry<String, Long> next = able.get(handovers++ % able.size());
            handover.to(next.getKey(), next.getValue());
        }
    }

    /** Returns the index up to which the others could commit, or have committed, without this member. -1 if they cannot. */
    static long storedByOthers(RaftStatus status) {
        if (status.role() != RaftStatus.Role.LEADER) {
            return status.commitIndexes().entrySet().stream()
                    .filter(member -> !member.getKey().equals(status.nodeId()))
                    .mapToLong(Map.Entry::getValue)
                    .max()
                    .orElse(-1);
        }
        List<Long> others = new ArrayList<>(status.matchIndexes().values());
        others.sort(Comparator.reverseOrder());
        int majority = (others.size() + 1) / 2 + 1;
        return others.size() < majority ? -1 : others.get(majority - 1);
    }

    /** Whether this member has a leader, has applied all its entries, and got none between the last two checks. */
    public boolean isIdle() {
        return idle;
    }

    /** Describes the problem with this member's disk. Empty while there is none. */
    public Optional<String> slowDisk() {
        return disk.problem();
    }

    /** Says why the applied state may be stale, as the predicate of a sentence about this node. Empty while it keeps up. */
    public Optional<String> stale() {
        return disk.hangs() ? Optional.of("has a disk that does not answer") : contact.lost();
    }
}
