package io.walnut.node.raft.health;

import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.raft.transport.HealthReport;
import io.walnut.node.raft.transport.LaterTerms;
import io.walnut.node.raft.transport.MemberReading;
import io.walnut.node.raft.transport.PeerRequests;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the {@link AlarmBoard} up to date. A leader turns the health reports of all members into alarms, and sends the alarms to
 * them. A member without a leader updates only its own alarms. Never waits for the disk. One thread calls {@link #poll}.
 */
public final class AlarmWatch {
    private static final Logger LOG = LoggerFactory.getLogger(AlarmWatch.class);
    private static final String REQUEST = "alarms";
    private static final Duration UPDATE_INTERVAL = Duration.ofMillis(400);

    private final String nodeId;
    private final RaftServer.Division division;
    private final MemberHealth health;
    private final AlarmBoard board;
    private final BooleanSupplier hasFutureTime;

    /** The members to which the alarms are being sent. */
    private final Set<String> sending = ConcurrentHashMap.newKeySet();

    /** The troubles in each member's last answer to the alarms. A hanging disk can hold up heartbeats, but not that answer. */
    private final Map<String, Integer> answered = new ConcurrentHashMap<>();

    private @Nullable AlarmRules rules;
    private long nextUpdateNanos = System.nanoTime();

    /** @param hasFutureTime whether this member leads, and the time of the logs is far ahead of the time of the cluster */
    public AlarmWatch(RaftServer.Division division, MemberHealth health, BooleanSupplier hasFutureTime) {
        this.nodeId = division.getId().toString();
        this.division = division;
        this.health = health;
        this.board = health.alarms();
        this.hasFutureTime = hasFutureTime;
    }

    /**
     * Returns the interceptor that receives the alarms from the leader, and answers with this member's troubles.
     *
     * @param isLeader whether a peer id is that of the leader that this member knows
     */
    public static PeerCall.Interceptor receiver(MemberHealth health, Predicate<String> isLeader) {
        return PeerRequests.serve(REQUEST, (from, bytes) -> {
            if (isLeader.test(from)) {
                health.alarms().adopt(bytes.toByteArray());
            }
            return ByteString.copyFromUtf8(Integer.toString(health.troubles()));
        });
    }

    void poll(long nowNanos) {
        if (health.pauses().poll(nowNanos)) {
            rules = null; // the others must not be blamed for a pause of this process
        }
        if (nowNanos - nextUpdateNanos < 0) {
            return;
        }
        nextUpdateNanos = nowNanos + UPDATE_INTERVAL.toNanos();
        try {
            if (division.getInfo().isLeaderReady() && !LaterTerms.haveDeposed(division)) {
                updateAsLeader(nowNanos);
                return;
            }
            rules = null;
            String leader = TermAndRole.leaderId(division.getInfo());
            if (leader == null || leader.equals(nodeId)) {
                board.updateOwn(health.troubles(), health.clock.millis());
            }
        } catch (RuntimeException e) { // the Raft group is being closed, or its role has just changed
            LOG.debug("cannot update the alarms; retrying", e);
        }
    }

    private void updateAsLeader(long nowNanos) {
        long committed = division.getRaftLog().getLastCommittedIndex();
        MemberReading own = health.asLeader(nodeId, committed);
        List<MemberReading> followers = FollowerFields.readings(division);
        List<MemberReading> all = new ArrayList<>(followers);
        all.add(own);
        if (!division.getInfo().isLeaderReady()) {
            return; // the list of followers may be incomplete
        }
        if (rules == null) {
            rules = new AlarmRules(board);
            answered.clear();
        }
        Map<String, Integer> causes = rules.causes(nowNanos, committed, all);
        answered.keySet()
                .retainAll(followers.stream()
                        .filter(follower -> !follower.answers())
                        .map(MemberReading::node)
                        .toList());
        answered.forEach((node, bits) -> causes.merge(node, bits, (known, reported) -> known | reported));
        if (hasFutureTime.getAsBoolean()) {
            causes.merge(nodeId, Alarm.Kind.FUTURE_TIME.bit(), (known, future) -> known | future);
        }
        board.update(causes, health.clock.millis());
        for (MemberReading follower : followers) {
            HealthReport report = follower.health();
            if (!follower.answers() || (report != null && report.alarmsHash() != board.hash())) {
                send(follower.node());
            }
        }
    }

    private void send(String to) {
        if (sending.add(to)) {
            var _ = PeerRequests.call(division, to, REQUEST, ByteString.copyFrom(board.encode()))
                    .whenComplete((answer, _) -> {
                        sending.remove(to);
                        answered.put(to, answer == null ? 0 : Integer.parseInt(answer.toStringUtf8()));
                    });
        }
    }
}
