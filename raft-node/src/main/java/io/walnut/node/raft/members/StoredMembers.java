package io.walnut.node.raft.members;

import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.raftlog.LogProtoUtils;

/** Reads the members from the log of a stopped node. */
public final class StoredMembers {
    private StoredMembers() {}

    /** Returns a member as a configuration entry describes it. */
    public static Optional<Member> find(LogEntryProto configuration, String id) {
        return MemberList.of(LogProtoUtils.toRaftConfiguration(configuration)).find(id);
    }
}
