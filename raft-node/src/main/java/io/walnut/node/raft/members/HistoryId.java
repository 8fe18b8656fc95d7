package io.walnut.node.raft.members;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.raftlog.LogProtoUtils;

/** Reads the random id that distinguishes a cluster from others with the same {@code cluster.id}. */
public final class HistoryId {
    private HistoryId() {}

    /** Returns the attributes of each peer in the entry at {@code index} that gives a new cluster this id. See {@link MemberList}. */
    public static String attributes(String history, long index) {
        return "history=" + history + ";since=" + index;
    }

    /** Returns the id in a serialized configuration entry, or an empty string if the first release wrote the entry. */
    public static String in(ByteBuffer entry) throws IOException {
        return entry.hasRemaining()
                ? MemberList.of(LogProtoUtils.toRaftConfiguration(LogEntryProto.parseFrom(entry.duplicate())))
                        .history()
                : "";
    }
}
