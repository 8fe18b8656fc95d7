package io.walnut.node.raft.transport;

import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.LeaderSeam;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;
import org.jspecify.annotations.Nullable;

/**
 * What a follower reports about itself in each answer to a heartbeat, in field numbers that Ratis does not use.
 *
 * @param stateVersion the newest version of the replicated state that it supports
 * @param heapLimitBytes the heap that the state may take on it; 0 if it does not say
 * @param health null if the answer has no such field
 */
public record FollowerFields(
        boolean storageFull,
        int stateVersion,
        long heapLimitBytes,
        @Nullable HealthReport health) {
    private static final int STORAGE_FULL = 7421;
    private static final int STATE_VERSION = 7422;
    /** Repeated: the numbers of {@link HealthReport} in their order. */
    private static final int HEALTH = 7423;

    /** In KiB. */
    private static final int HEAP_LIMIT = 7426;

    /** Repeated: the machine and the zone. */
    private static final int PLACEMENT = 7427;

    /** Present while the follower has readers that wait for commits. */
    private static final int HAS_READERS = 7430;

    /** The number of entries that the follower has applied. Releases up to 0.5.0 do not send it. */
    private static final int APPLIED_END = 7431;

    /** Returns an interceptor that adds the current fields to this member's answers. */
    public static PeerCall.Interceptor from(Supplier<FollowerFields> self) {
        return (call, next) -> call.lane() == Lane.DATA
                ? next.handle(call)
                : next.handle(call)
                        .thenApply(answer -> answer instanceof AppendEntriesReplyProto reply
                                ? self.get().addTo(reply)
                                : answer);
    }

    /** Returns the latest fields of a leader's followers, by id. A follower that no longer answers is included only if its disk was full. */
    public static Map<String, FollowerFields> heardBy(RaftServer.Division division) {
        Map<String, FollowerFields> byId = new TreeMap<>();
        LeaderState leader = LeaderSeam.ready(division);
        for (LogAppender appender : leader == null ? List.<LogAppender>of() : LeaderSeam.appenders(leader)) {
            Heartbeats follower = ((FollowerAppender) appender).heartbeats;
            FollowerFields latest = follower.lastFields();
            if (latest != null && (latest.storageFull || !follower.isFailing())) {
                byId.put(appender.getFollowerId().toString(), latest);
            }
        }
        return byId;
    }

    /** Returns all followers of a leader, whether they answer or not. */
    public static List<MemberReading> readings(RaftServer.Division division) {
        List<MemberReading> readings = new ArrayList<>();
        LeaderState leader = LeaderSeam.ready(division);
        for (LogAppender appender : leader == null ? List.<LogAppender>of() : LeaderSeam.appenders(leader)) {
            Heartbeats follower = ((FollowerAppender) appender).heartbeats;
            FollowerFields latest = follower.isFailing() ? null : follower.lastFields();
            readings.add(new MemberReading(
                    appender.getFollowerId().toString(),
                    division.getRaftConf().getPeer(appender.getFollowerId()) != null,
                    latest != null,
                    appender.getFollower().getMatchIndex(),
                    latest == null ? null : latest.health));
        }
        return readings;
    }

    /** Returns the clocks of a leader's voting followers, or null unless the member is a ready leader. */
    public static ClusterClock.@Nullable Survey clocks(RaftServer.Division division) {
        long term = division.getInfo().getCurrentTerm();
        LeaderState leader = LeaderSeam.ready(division);
        if (leader == null) {
            return null;
        }
        List<ClusterClock.Voter> voters = new ArrayList<>();
        for (LogAppender appender : LeaderSeam.appenders(leader)) {
            if (division.getRaftConf().getPeer(appender.getFollowerId()) != null) {
                Heartbeats follower = ((FollowerAppender) appender).heartbeats;
                voters.add(new ClusterClock.Voter(follower.clock(), follower.isFailing(), follower::trigger));
            }
        }
        // A leader that steps down drops its appenders, and would look like the only voter.
        return leader.equals(LeaderSeam.ready(division)) ? new ClusterClock.Survey(term, voters) : null;
    }

    static ClusterClock.@Nullable Report clockOf(AppendEntriesReplyProto reply, long askedNanos, long answeredNanos) {
        List<Long> parts = reply.getUnknownFields().getField(HEALTH).getVarintList();
        return parts.size() < 5 ? null : new ClusterClock.Report(parts.get(3), askedNanos, answeredNanos);
    }

    private AppendEntriesReplyProto addTo(AppendEntriesReplyProto reply) {
        var fields = UnknownFieldSet.newBuilder()
                .mergeVarintField(STORAGE_FULL, storageFull ? 1 : 0)
                .mergeVarintField(STATE_VERSION, stateVersion)
                .mergeVarintField(HEAP_LIMIT, Math.clamp(heapLimitBytes >> 10, 0, Integer.MAX_VALUE));
        if (health != null) {
            fields.addField(
                    HEALTH,
                    UnknownFieldSet.Field.newBuilder()
                            .addVarint(health.troubles())
                            .addVarint(health.syncMicros())
                            .addVarint(health.slowSyncs() ? 1 : 0)
                            .addVarint(health.clockMs())
                            .addVarint(health.alarmsHash())
                            .build());
            fields.mergeLengthDelimitedField(
                            PLACEMENT,
                            ByteString.copyFromUtf8(health.placement().machine()))
                    .mergeLengthDelimitedField(
                            PLACEMENT,
                            ByteString.copyFromUtf8(health.placement().zone()));
        }
        return reply.toBuilder().mergeUnknownFields(fields.build()).build();
    }

    /** The times are those of the leader's clock. */
    static FollowerFields of(AppendEntriesReplyProto reply, long askedMs, long answeredMs) {
        List<Long> parts = reply.getUnknownFields().getField(HEALTH).getVarintList();
        HealthReport health = parts.size() < 5
                ? null
                : new HealthReport(
                                parts.get(0).intValue(),
                                parts.get(1),
                                parts.get(2) != 0,
                                parts.get(3),
                                parts.get(4).intValue(),
                                placementOf(reply))
                        .heardBetween(askedMs, answeredMs);
        return new FollowerFields(
                field(reply, STORAGE_FULL) != 0,
                field(reply, STATE_VERSION),
                (long) field(reply, HEAP_LIMIT) << 10,
                health);
    }

    private static Placement placementOf(AppendEntriesReplyProto reply) {
        List<ByteString> names = reply.getUnknownFields().getField(PLACEMENT).getLengthDelimitedList();
        return names.size() < 2
                ? Placement.UNKNOWN
                : new Placement(names.get(0).toStringUtf8(), names.get(1).toStringUtf8());
    }

    static AppendEntriesReplyProto withReaders(AppendEntriesReplyProto reply) {
        return reply.toBuilder()
                .mergeUnknownFields(UnknownFieldSet.newBuilder()
                        .mergeVarintField(HAS_READERS, 1)
                        .build())
                .build();
    }

    static AppendEntriesReplyProto withApplied(AppendEntriesReplyProto reply, long appliedIndex) {
        return reply.toBuilder()
                .mergeUnknownFields(UnknownFieldSet.newBuilder()
                        .addField(
                                APPLIED_END,
                                UnknownFieldSet.Field.newBuilder()
                                        .addVarint(appliedIndex + 1)
                                        .build())
                        .build())
                .build();
    }

    /** A follower that does not say what it has applied is assumed to have applied what it has committed. */
    static long appliedIndexOf(AppendEntriesReplyProto reply) {
        List<Long> values = reply.getUnknownFields().getField(APPLIED_END).getVarintList();
        return values.isEmpty() ? reply.getFollowerCommit() : values.getFirst() - 1;
    }

    static boolean hasReaders(AppendEntriesReplyProto reply) {
        return field(reply, HAS_READERS) != 0;
    }

    static int stateVersionOf(AppendEntriesReplyProto reply) {
        return field(reply, STATE_VERSION);
    }

    private static int field(AppendEntriesReplyProto reply, int number) {
        List<Long> values = reply.getUnknownFields().getField(number).getVarintList();
        return values.isEmpty() ? 0 : values.getFirst().intValue();
    }
}
