package io.walnut.node.raft.health;

import io.walnut.node.raft.members.Membership;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.raft.transport.MemberReading;
import io.walnut.node.raft.transport.Successors;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.apache.ratis.server.RaftServer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The periodic tasks that watch this member. {@link #poll} updates its health and applies the {@link LeadershipPolicy}. It must work while
 * the disk hangs, so it neither accesses the disk nor waits for a lock that is held during disk access. It does not even log, because the
 * output may be a file on that disk. {@link #report} logs, and updates the alarms.
 */
public final class HealthMonitor {
    public static final Duration POLL_INTERVAL = Duration.ofMillis(50);

    /** Shorter calls to the disk do not explain a wait. */
    private static final Duration SLOW_CALL = Duration.ofMillis(500);

    private static final Logger LOG = LoggerFactory.getLogger(HealthMonitor.class);

    private final RaftServer.Division division;
    private final Supplier<RaftStatus> status;
    private final Membership membership;
    private final MemberHealth health;
    private final MemberWatch watch;
    private final LeadershipPolicy policy;
    private final AlarmWatch alarms;
    private final WaitingCalls calls;

    /** A leader that decides whether to skip an entry holds it back on purpose, so it has not stalled. */
    private final BooleanSupplier skipsEntries;

    private volatile @Nullable RaftStatus latest;

    public HealthMonitor(
            RaftServer.Division division,
            Supplier<RaftStatus> status,
            Membership membership,
            MemberHealth health,
            MemberWatch watch,
            LeadershipPolicy policy,
            AlarmWatch alarms,
            WaitingCalls calls,
            BooleanSupplier skipsEntries) {
        this.division = division;
        this.status = status;
        this.membership = membership;
        this.health = health;
        this.watch = watch;
        this.policy = policy;
        this.alarms = alarms;
        this.calls = calls;
        this.skipsEntries = skipsEntries;
        Successors.refuseLeadershipWhile(division, watch::hangs);
    }

    /** Call this from one thread, every {@link #POLL_INTERVAL} unless the member is idle. */
    public void poll() {
        try {
            RaftStatus now = status.get();
            latest = now;
            if (now.healthy()) {
                long nowNanos = System.nanoTime();
                watch.poll(nowNanos, observation(now));
                policy.poll(nowNanos, situation(now));
                calls.endIfStalled();
            }
        } catch (RuntimeException e) {
            // The Raft group is being closed, or its role changed while the status was read.
            LOG.debug("cannot read the status of this member; retrying", e);
        }
    }

    /** Call this as often as {@link #poll}, from another thread. */
    public void report() {
        RaftStatus now = latest;
        if (now != null && now.healthy()) {
            watch.log(System.nanoTime(), now);
        }
        alarms.poll(System.nanoTime());
    }

    private StallDetector.Observation observation(RaftStatus now) {
        return new StallDetector.Observation(
                now,
                division.getInfo().isLeader() && !skipsEntries.getAsBoolean(),
                division.getInfo().isLeaderReady(),
                calls.isSubmitting(),
                ((WalRaftLog) division.getRaftLog()).diskCalls().anyRunsFor(SLOW_CALL),
                Successors.of(division));
    }

    private LeadershipPolicy.Situation situation(RaftStatus now) {
        VoterDisks disks = VoterDisks.of(
                now.nodeId(), health.storageFull().isPresent(), membership.members(), FollowerFields.heardBy(division));
        MemberReading own = health.asLeader(now.nodeId(), now.commitIndex());
        List<MemberReading> members = new ArrayList<>(FollowerFields.readings(division));
        members.add(own);
        boolean behind = health.disk().isBehind() || health.stalls().isStalled();
        return new LeadershipPolicy.Situation(now, behind, disks, own, members);
    }
}
