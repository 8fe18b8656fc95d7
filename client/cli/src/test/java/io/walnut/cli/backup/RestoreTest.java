package io.walnut.cli.backup;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.objects.DirectoryObjectStore;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.snapshot.SnapshotFile;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.transport.Peer;
import io.walnut.node.raft.vote.GroupKind;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.logs.Command;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A replay never passes over an entry. Each entry is in a segment of its own. */
class RestoreTest {
    @ParameterizedTest
    @CsvSource({"trimmed, 0", "cleaned, 1", "lost, 1"})
    void aPointAfterAMissingEntryIsRefused(String how, int missing, @TempDir Path directory) throws Exception {
        RaftOptions options = RaftOptions.of(
                        "n1",
                        GroupKind.newPromotedId(),
                        List.of(new Peer("n1", "127.0.0.1", 1)),
                        directory.resolve("raft"))
                .withMaxEntryBytes(4096)
                .withSegmentBytes(0);
        Archive archive = new Archive(new DirectoryObjectStore(directory), InstantSource.system());
        List<Backup.Stored> files = new ArrayList<>(
                List.of(new Backup.Stored(new SnapshotFile("image", 0, "0".repeat(64)), 0, 0, List.of())));
        try (Wal wal = Wal.open(directory.resolve("wal"), options.wal())) {
            for (int index = 0; index < 4; index++) {
                LogEntryProto entry = LogEntryProto.newBuilder()
                        .setTerm(1)
                        .setIndex(index)
                        .setStateMachineLogEntry(StateMachineLogEntryProto.newBuilder()
                                .setLogData(ByteString.copyFrom(new Command.Create(1, "log" + index).encode())))
                        .build();
                wal.append(
                        how.equals("lost") && index == missing
                                ? Batch.of(0, ByteBuffer.allocate(0))
                                : Batch.of(EntryTag.of(entry), ByteBuffer.wrap(entry.toByteArray())));
                wal.roll();
            }
            if (how.equals("trimmed")) {
                wal.trimBefore(missing + 1);
            } else if (how.equals("cleaned")) {
                wal.compact(4, record -> record.lsn() != missing, _ -> true);
            }
            for (var segment : wal.checkpoint(Files.createDirectory(directory.resolve("links")))
                    .segments()) {
                byte[] bytes = Files.readAllBytes(segment.path());
                archive.location().put(Archive.BLOCKS + "/" + Archive.hash(bytes), bytes);
                files.add(new Backup.Stored(
                        SnapshotFile.of(segment.path()),
                        segment.baseLsn(),
                        segment.endLsn(),
                        List.of(Archive.hash(bytes))));
            }
        }
        BackupId id = new BackupId(Instant.EPOCH, 3);
        archive.location()
                .put(
                        Archive.BACKUPS + "/" + id,
                        new Backup(id.toString(), "test", "", "n1", 0, files, List.of()).encode());

        try (Restore restore = new Restore(archive, archive.ids(), 2, null)) {
            assertThatThrownBy(() -> restore.into(
                            options,
                            directory,
                            new PackCopies(Optional.empty(), options.groupId(), new PrintWriter(new StringWriter()))))
                    .hasMessageContainingAll("needs entry " + missing, "--backup " + id);
        }
    }
}
