package io.walnut.node.raft.bootstrap;

import io.walnut.node.raft.RaftDirectories;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.transport.Peer;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;

/**
 * Adds commands to the log of a stopped node with default settings, which commits and applies them after its next start. Only for
 * benchmarks, and only for the single member of a cluster. Not thread-safe.
 */
public final class OfflineAppender implements AutoCloseable {
    private final ClientId client = ClientId.randomId();
    private final Wal wal;
    private final long term;
    private long index;

    /** @param directory the directory with the node's groups */
    public OfflineAppender(Path directory) throws IOException {
        UUID group = RaftDirectories.in(directory).getFirst();
        var options = RaftOptions.of("n1", group, List.of(new Peer("n1", "localhost", 1)), directory);
        this.wal = Wal.open(directory.resolve(group.toString()).resolve("wal"), options.wal());
        try {
            this.index = wal.endLsn();
            this.term = EntryTag.term(wal.tag(index - 1));
        } catch (IOException | RuntimeException e) {
            try (wal) {
                throw e;
            }
        }
    }

    public void add(Command command) throws IOException {
        LogEntryProto entry = LogEntryProto.newBuilder()
                .setTerm(term)
                .setIndex(index)
                .setStateMachineLogEntry(StateMachineLogEntryProto.newBuilder()
                        .setClientId(client.toByteString())
                        .setCallId(index++)
                        .setLogData(UnsafeByteOperations.unsafeWrap(command.encode())))
                .build();
        long _ = wal.enqueue(Batch.of(EntryTag.of(entry), ByteBuffer.wrap(entry.toByteArray())));
    }

    /** Makes the commands durable. */
    @Override
    public void close() throws IOException {
        try (wal) {
            wal.awaitDurable(index - 1);
        }
    }
}
