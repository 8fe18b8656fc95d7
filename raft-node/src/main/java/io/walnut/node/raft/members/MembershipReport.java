package io.walnut.node.raft.members;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/**
 * What a node answers when another one asks about the members. Readers ignore bytes after the last field they know.
 *
 * @param bootstrapped whether it knows of a committed entry
 * @param damaged whether its log has damaged places
 * @param problem why the Raft group should not rely on it, or empty
 */
record MembershipReport(RaftConfiguration configuration, boolean bootstrapped, boolean damaged, String problem) {
    static final String REQUEST = "members";

    ByteString encode() throws IOException {
        ByteString.Output bytes = ByteString.newOutput();
        DataOutputStream out = new DataOutputStream(bytes);
        // Ratis cannot read an entry with the index -1.
        LogProtoUtils.toLogEntryProto(configuration, null, Math.max(0, configuration.getLogEntryIndex()))
                .writeDelimitedTo(out);
        out.writeBoolean(bootstrapped);
        out.writeBoolean(damaged);
        out.writeUTF(problem);
        return bytes.toByteString();
    }

    static MembershipReport decode(ByteString bytes) throws IOException {
        DataInputStream in = new DataInputStream(bytes.newInput());
        return new MembershipReport(
                LogProtoUtils.toRaftConfiguration(LogEntryProto.parseDelimitedFrom(in)),
                in.readBoolean(),
                in.readBoolean(),
                in.readUTF());
    }
}
