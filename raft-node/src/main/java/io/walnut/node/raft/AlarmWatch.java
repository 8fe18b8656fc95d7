package io.walnut.node.raft;

import io.walnut.node.raft.health.Alarm;
import io.walnut.node.raft.health.AlarmBoard;
import io.walnut.node.raft.health.AlarmRules;
import io.walnut.node.raft.health.PauseDetector;
import io.walnut.node.raft.health.SyncTimes;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.raft.transport.HealthReport;
import io.walnut.node.raft.transport.MemberReading;
import io.walnut.node.raft.transport.PeerRequests;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.wal.WalObserver;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports this member's health to the leader. At the leader, turns the reports into alarms, sends these to all members, and hands
 * leadership over if its own syncs are slow. Never waits for the disk. One thread calls {@link #look}; any may call the rest.
 */
public final class AlarmWatch {
    private static final Logger LOG = LoggerFactory.getLogger(AlarmWatch.class);
    private static final String REQUEST = "alarms";
    private static final Duration EVERY = Duration.ofMillis(400);
    private static final Duration TRANSFER = Duration.ofSeconds(2);
    private static final Duration BETWEEN_TRANSFERS = Duration.ofSeconds(10);

    private final String nodeId;
    private final AlarmBoard board;
    private final PauseDetector pauses;
    final SyncTimes syncs;
    /** The members to which the alarms are on their way. */
    private final Set<String> sending = ConcurrentHashMap.newKeySet();

    /** What members said when they were last sent the alarms. A disk that hangs can hold up heartbeats, but not that answer. */
    private final Map<String, Integer> told = new ConcurrentHashMap<>();

    private volatile @Nullable RaftGroupNode member;

    private volatile long heapLimitBytes;
    private volatile boolean heapNearlyFull;

    private @Nullable AlarmRules rules;
    private long nextLookNanos = System.nanoTime();
    private long nextTransferNanos = nextLookNanos;

    AlarmWatch(String nodeId, WalObserver observer) {
        this.nodeId = nodeId;
        this.board = new AlarmBoard(nodeId);
        this.pauses = new PauseDetector(nodeId);
        this.syncs = new SyncTimes(observer, System::nanoTime);
    }

    public AlarmBoard board() {
        return board;
    }

    public PauseDetector pauses() {
        return pauses;
    }

    /** Sets what this member reports of its heap. It is not read from the index here, which blocks while a snapshot is loaded. */
    public void reportHeap(long limitBytes, boolean nearlyFull) {
        heapLimitBytes = limitBytes;
        heapNearlyFull = nearlyFull;
    }

    /** Returns 0 until the limit has been reported. */
    long heapLimitBytes() {
        return heapLimitBytes;
    }

    HealthReport vitals() {
        RaftGroupNode self = member;
        return new HealthReport(
                self == null ? 0 : troubles(self),
                syncs.micros(),
                syncs.areSlow(),
                System.currentTimeMillis(),
                board.hash());
    }

    private int troubles(RaftGroupNode self) {
        return (self.storageFull().isPresent() ? Alarm.Kind.NO_SPACE.bit() : 0)
                | (self.hasSecurityWarnings() ? Alarm.Kind.SECURITY.bit() : 0)
                | (heapNearlyFull ? Alarm.Kind.HEAP.bit() : 0)
                | (self.slowDisk().isPresent() ? Alarm.Kind.SLOW_DISK.bit() : 0)
                | (self.lostRanges() > 0 ? Alarm.Kind.LOST_RECORDS.bit() : 0)
                | (self.damagedPlaces() > 0 ? Alarm.Kind.DAMAGE.bit() : 0);
    }

    PeerCall.Interceptor receiver() {
        return PeerRequests.serve(REQUEST, (from, bytes) -> {
            RaftGroupNode self = member;
            if (self != null && self.leader().filter(from::equals).isPresent()) {
                board.adopt(bytes.toByteArray());
            }
            return ByteString.copyFromUtf8(Integer.toString(vitals().troubles()));
        });
    }

    void look(RaftGroupNode self) {
        member = self;
        long now = System.nanoTime();
        if (pauses.look(now)) {
            rules = null; // the pause must not count against the others
        }
        if (now - nextLookNanos < 0) {
            return;
        }
        nextLookNanos = now + EVERY.toNanos();
        try {
            if (self.isReadyLeader()) {
                lead(self, now);
                return;
            }
            rules = null;
            if (self.leader().filter(leader -> !leader.equals(nodeId)).isEmpty()) {
                board.updateOwn(troubles(self), System.currentTimeMillis());
            }
        } catch (RuntimeException e) { // the group is being closed, or its role has just changed
            LOG.debug("cannot update the alarms; retrying", e);
        }
    }

    private void lead(RaftGroupNode self, long nowNanos) {
        long committed = self.division().getRaftLog().getLastCommittedIndex();
        HealthReport vitals = vitals();
        MemberReading own = new MemberReading(
                nodeId, true, true, committed, vitals.heardBetween(vitals.clockMs(), vitals.clockMs()));
        List<MemberReading> followers = FollowerFields.readings(self.division());
        List<MemberReading> all = new ArrayList<>(followers);
        all.add(own);
        if (!self.isReadyLeader()) {
            return; // the followers may be missing
        }
        if (rules == null) {
            rules = new AlarmRules(board);
            told.clear();
        }
        Map<String, Integer> causes = rules.causes(nowNanos, committed, all);
        told.keySet()
                .retainAll(followers.stream()
                        .filter(follower -> !follower.answers())
                        .map(MemberReading::node)
                        .toList());
        told.forEach((node, bits) -> causes.merge(node, bits, (known, said) -> known | said));
        if (self.hasFutureTime()) {
            causes.merge(nodeId, Alarm.Kind.FUTURE_TIME.bit(), (known, future) -> known | future);
        }
        board.update(causes, System.currentTimeMillis());
        for (MemberReading follower : followers) {
            HealthReport heard = follower.health();
            if (!follower.answers() || (heard != null && heard.alarmsHash() != board.hash())) {
                send(self, follower.node());
            }
        }
        List<String> faster = AlarmRules.muchFaster(own, all);
        if (!faster.isEmpty() && nowNanos - nextTransferNanos >= 0) {
            nextTransferNanos = nowNanos + BETWEEN_TRANSFERS.toNanos();
            LOG.warn("node={}: syncs are much slower than on {}; handing leadership over", nodeId, faster);
            Thread.ofPlatform()
                    .daemon()
                    .name("hand-over")
                    .start(() -> self.transferLeadership(TRANSFER, faster::contains));
        }
    }

    private void send(RaftGroupNode self, String to) {
        if (sending.add(to)) {
            var _ = PeerRequests.call(self.division(), to, REQUEST, ByteString.copyFrom(board.encode()))
                    .whenComplete((answer, _) -> {
                        sending.remove(to);
                        told.put(to, answer == null ? 0 : Integer.parseInt(answer.toStringUtf8()));
                    });
        }
    }
}
