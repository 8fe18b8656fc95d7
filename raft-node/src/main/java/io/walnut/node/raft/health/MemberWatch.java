package io.walnut.node.raft.health;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows the status of this member: detects a slow disk, a stall, and a log that no longer follows the leader's. One thread calls
 * {@link #poll} and one {@link #log}; any thread may call the other methods.
 */
public final class MemberWatch {
    private static final Logger LOG = LoggerFactory.getLogger(MemberWatch.class);

    private final LeadershipLog leadership;
    private final SlowDiskDetector disk;
    private final StallDetector stalls;
    private final LeaderContact contact;

    private boolean slowBefore;
    private long lastIndex;
    private volatile boolean idle;

    /** Create this when Ratis has started, so that the time of recovery does not count as time without a leader. */
    public MemberWatch(String nodeId, Duration electionTimeout, SlowDiskDetector disk, StallDetector stalls) {
        long now = System.nanoTime();
        this.leadership = new LeadershipLog(nodeId, electionTimeout, now);
        this.disk = disk;
        this.stalls = stalls;
        this.contact = new LeaderContact(electionTimeout, now);
    }

    void poll(long nowNanos, StallDetector.Observation now) {
        RaftStatus status = now.status();
        stalls.poll(nowNanos, now);
        idle = status.leader().isPresent()
                && status.lastIndex() == lastIndex
                && status.appliedIndex() == lastIndex
                && !stalls.isWaiting();
        lastIndex = status.lastIndex();
        // A leader cannot lag behind itself. Whether it applies its entries is for the StallDetector to judge.
        long committed = status.role() == RaftStatus.Role.LEADER
                ? status.appliedIndex()
                : Collections.max(status.commitIndexes().values());
        contact.poll(nowNanos, status.leader().isPresent(), status.appliedIndex(), committed);
        disk.poll(nowNanos, status.lastIndex(), status.durableIndex(), storedByOthers(status));
    }

    /** Logs the changes of the leader and of the disk's state. */
    void log(long nowNanos, RaftStatus status) {
        leadership.poll(nowNanos, status.term(), status.leaderId());
        Optional<String> problem = disk.problem().or(stalls::problem);
        boolean slow = problem.isPresent();
        if (slow != slowBefore) {
            slowBefore = slow;
            if (slow) {
                LOG.warn("node={} storage=slow: {}", status.nodeId(), problem.orElse(""));
            } else {
                LOG.info("node={} storage=ok: the disk keeps up again", status.nodeId());
            }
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

    /** Whether this member has a leader, has applied all its entries, and received none between the last two polls. */
    public boolean isIdle() {
        return idle;
    }

    /** Whether this member waits for something that the others have done, so that it must not lead. */
    boolean hangs() {
        return disk.hangs() || stalls.isStalled();
    }

    /** Says why the applied state may be stale, as the predicate of a sentence about this node. Empty while it keeps up. */
    public Optional<String> stale() {
        return hangs() ? Optional.of("has a disk that does not answer") : contact.lost();
    }
}
