package io.walnut.node.raft.health;

import io.walnut.node.raft.members.Membership;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.raft.transport.MemberReading;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.apache.ratis.server.RaftServer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The periodic task that updates the health of this member, applies the {@link LeadershipPolicy} and updates the alarms. It must work
 * while the disk hangs, so it neither accesses the disk nor waits for a lock that is held during disk access.
 */
public final class HealthMonitor {
    public static final Duration POLL_INTERVAL = Duration.ofMillis(50);

    private static final Logger LOG = LoggerFactory.getLogger(HealthMonitor.class);

    private final RaftServer.Division division;
    private final Supplier<RaftStatus> status;
    private final Membership membership;
    private final MemberHealth health;
    private final MemberWatch watch;
    private final LeadershipPolicy policy;
    private final AlarmWatch alarms;

    public HealthMonitor(
            RaftServer.Division division,
            Supplier<RaftStatus> status,
            Membership membership,
            MemberHealth health,
            MemberWatch watch,
            LeadershipPolicy policy,
            AlarmWatch alarms) {
        this.division = division;
        this.status = status;
        this.membership = membership;
        this.health = health;
        this.watch = watch;
        this.policy = policy;
        this.alarms = alarms;
    }

    /** Call this from one thread, every {@link #POLL_INTERVAL} unless the member is idle. */
    public void poll() {
        try {
            RaftStatus now = status.get();
            if (now.healthy()) {
                long nowNanos = System.nanoTime();
                watch.poll(nowNanos, now);
                policy.poll(nowNanos, situation(now));
            }
        } catch (RuntimeException e) {
            // The group is being closed, or its role changed while the status was read.
            LOG.debug("cannot read the status of this member; retrying", e);
        }
        alarms.poll(System.nanoTime());
    }

    private LeadershipPolicy.Situation situation(RaftStatus now) {
        VoterDisks disks = VoterDisks.of(
                now.nodeId(), health.storageFull().isPresent(), membership.members(), FollowerFields.heardBy(division));
        MemberReading own = health.asLeader(now.nodeId(), now.commitIndex());
        List<MemberReading> members = new ArrayList<>(FollowerFields.readings(division));
        members.add(own);
        return new LeadershipPolicy.Situation(now, health.disk().isBehind(), disks, own, members);
    }
}
