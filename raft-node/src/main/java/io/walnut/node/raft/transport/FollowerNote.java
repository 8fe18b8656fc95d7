package io.walnut.node.raft.transport;

import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.LeaderSeam;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;

/**
 * What a follower says of itself in each answer to a heartbeat, in field numbers that Ratis does not use.
 *
 * @param stateVersion the newest version of the replicated state that it supports
 */
public record FollowerNote(boolean storageFull, int stateVersion) {
    private static final int STORAGE_FULL = 7421;
    private static final int STATE_VERSION = 7422;

    /** Returns an interceptor that adds the current note to this member's answers. */
    public static PeerCall.Interceptor from(Supplier<FollowerNote> self) {
        return (call, next) -> call.lane() == Lane.DATA
                ? next.handle(call)
                : next.handle(call)
                        .thenApply(answer -> answer instanceof AppendEntriesReplyProto reply
                                ? self.get().addTo(reply)
                                : answer);
    }

    /** Returns the last notes of a leader's followers, by id. One that no longer answers is included only if its disk was full. */
    public static Map<String, FollowerNote> heardBy(RaftServer.Division division) {
        Map<String, FollowerNote> notes = new TreeMap<>();
        LeaderState leader = LeaderSeam.ready(division);
        for (LogAppender appender : leader == null ? List.<LogAppender>of() : LeaderSeam.appenders(leader)) {
            Heartbeats follower = ((FollowerAppender) appender).heartbeats;
            FollowerNote note = follower.note();
            if (note != null && (note.storageFull || !follower.isFailing())) {
                notes.put(appender.getFollowerId().toString(), note);
            }
        }
        return notes;
    }

    private AppendEntriesReplyProto addTo(AppendEntriesReplyProto reply) {
        return reply.toBuilder()
                .setUnknownFields(UnknownFieldSet.newBuilder()
                        .mergeVarintField(STORAGE_FULL, storageFull ? 1 : 0)
                        .mergeVarintField(STATE_VERSION, stateVersion)
                        .build())
                .build();
    }

    static FollowerNote of(AppendEntriesReplyProto reply) {
        return new FollowerNote(field(reply, STORAGE_FULL) != 0, field(reply, STATE_VERSION));
    }

    private static int field(AppendEntriesReplyProto reply, int number) {
        List<Long> values = reply.getUnknownFields().getField(number).getVarintList();
        return values.isEmpty() ? 0 : values.getFirst().intValue();
    }
}
