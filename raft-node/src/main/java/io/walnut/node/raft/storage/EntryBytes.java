package io.walnut.node.raft.storage;

import io.walnut.node.raft.entry.Entry;
import io.walnut.wal.logs.command.ReducedEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;

/** Decodes an entry from the payload of a WAL record, which is the serialized {@code LogEntryProto} alone. */
public final class EntryBytes {
    private EntryBytes() {}

    /** Parses an entry. Its bytes fields may refer to {@code payload}, which must not change afterwards. */
    public static LogEntryProto decode(ByteBuffer payload) throws IOException {
        CodedInputStream in = UnsafeByteOperations.unsafeWrap(payload).newCodedInput();
        in.enableAliasing(true);
        return LogEntryProto.parseFrom(in);
    }

    /**
     * Finds the command in a serialized entry without parsing the rest.
     *
     * @return a slice of {@code entry}, or empty if the entry holds a configuration or a commit index. A {@link ReducedEntry} is
     *     returned whole
     */
    public static Optional<ByteBuffer> command(ByteBuffer entry) {
        return ReducedEntry.isIn(entry) ? Optional.of(entry.slice()) : Entry.commandIn(entry);
    }
}
