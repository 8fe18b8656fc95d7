package io.walnut.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.objects.DirectoryObjectStore;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.snapshot.SnapshotFile;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.transport.Peer;
import io.walnut.node.raft.vote.RaftGroupKind;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.IntStream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A replay never passes over an entry. Each entry is in a segment of its own. */
class RestoreTest {
    @ParameterizedTest
    @CsvSource({"trimmed, 0", "cleaned, 1", "lost, 1"})
    void aPointAfterAMissingEntryIsRefused(String how, int missing, @TempDir Path directory) throws Exception {
        RaftOptions options = options(directory);
        Archive archive = backUp(
                IntStream.range(0, 4)
                        .<Command>mapToObj(n -> new Command.Create(1, "log" + n))
                        .toList(),
                how,
                missing,
                directory);
        BackupId id = archive.ids().getFirst();

        try (Restore restore = new Restore(archive, archive.ids(), 2, null)) {
            assertThatThrownBy(() -> restore.into(
                            options,
                            directory,
                            new PackCopies(Optional.empty(), options.groupId(), new PrintWriter(new StringWriter())),
                            false))
                    .hasMessageContainingAll("needs entry " + missing, "--backup " + id);
        }
    }

    @Test
    void aSingleLogLosesItsOpenTransactionButNotTheRecordsAfterIt(@TempDir Path directory) throws Exception {
        ByteBuffer batch = ByteBuffer.wrap(new byte[] {0x0a, 0}); // one empty record
        Archive archive = backUp(
                List.of(
                        new Command.Upgrade(3),
                        new Command.Create(1, "a"),
                        new Command.InitTransactions(1, "t", 1000, 7, null),
                        new Command.JoinTransaction(1, "t", new ProducerEpoch(7, 0), List.of(1L)),
                        new Command.Append(
                                1,
                                List.of(
                                        new Command.AppendItem(1, 7, 0, 0, 1, 0, batch).inTransaction(),
                                        new Command.AppendItem(1, 0, 0, 0, 1, 0, batch))),
                        new Command.Delete("a", 1)),
                "complete",
                -1,
                directory);

        try (Restore restore = new Restore(archive, archive.ids(), 4, null);
                BackupState restored =
                        restore.stateWith(named("a"), false, directory).state()) {
            RecordPage page =
                    restored.read(restored.state().logs().describe("a").orElseThrow(), 0);
            assertThat(page.runs()).extracting(RecordPage.Run::baseOffset).containsExactly(1L);
            assertThat(page.nextOffset()).isEqualTo(3);
        }
    }

    @Test
    void recordsComeFromTheirEntriesIfNoBackupHasTheirPack(@TempDir Path directory) throws Exception {
        Pack pack = new Pack(new PackId(1, 1), "history", 100, 0);
        Archive archive = backUp(
                List.of(
                        new Command.Upgrade(3),
                        new Command.Configure(
                                1, "a", Command.ANY_LOG, true, Map.of(LogPolicy.Setting.KEEP_LOCAL_MS, 1L)),
                        new Command.Append(
                                1, List.of(new Command.AppendItem(1, 0, 0, 0, 1, 0, ByteBuffer.wrap(new byte[] {0x0a, 0
                                })))),
                        new Command.Archive(
                                pack,
                                List.of(new Extent(
                                        1, pack.id(), 0, 100, 10, 0, new BatchSummary(0, 1, 2, 1, 1, 1, 1)))),
                        new Command.Delete("a", 1)),
                "complete",
                -1,
                directory);

        try (Restore restore = new Restore(archive, archive.ids(), 3, null);
                BackupState restored =
                        restore.stateWith(named("a"), false, directory).state()) {
            assertThat(restored.read(restored.state().logs().describe("a").orElseThrow(), 0)
                            .runs())
                    .hasSize(1);

            RaftOptions options = options(directory);
            var copies = new PackCopies(Optional.empty(), options.groupId(), new PrintWriter(new StringWriter()));
            assertThat(restore.into(options, directory, copies, false)).isEqualTo(3);
            SnapshotStore snapshots = new SnapshotStore(options.groupDirectory());
            snapshots.open();
            assertThat(snapshots.trimFloor()).as("the entry with the record").isEqualTo(2);
        }
    }

    @Test
    void noRestoreCrossesFromOneHistoryToAnother(@TempDir Path directory) throws Exception {
        Command shared = new Command.Create(1, "a");
        backUp(List.of(shared, new Command.Create(2, "undone")), "complete", -1, directory);
        DurableFiles.deleteTree(directory.resolve("wal"));
        DurableFiles.deleteTree(directory.resolve("links"));
        Archive archive = backUp(
                List.of(shared, new Command.Create(3, "b"), new Command.Create(4, "c"), new Command.Create(9, "d")),
                "complete",
                -1,
                directory);

        try (Restore restore = new Restore(archive, archive.ids(), 0, Instant.ofEpochMilli(5))) {
            assertThatThrownBy(() ->
                            restore.stateWith(named("c"), false, directory).state())
                    .hasMessageContainingAll("does not continue", "at index 1");
        }
    }

    private static LogSearch.Wanted named(String log) {
        return new LogSearch.Wanted(log, false, OptionalLong.empty());
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            # the times at which the logs 1, 2, and again 1 are deleted, the id that is asked for, and the id that is found
            10, 20, 30,  , 1
            10, 20, 30, 2, 2
            10, 20, 20,  ,
            10, 20, 20, 1, 1
            """)
    void ofSeveralDeletedLogsAPointGivesTheOneThatWasCertainlyDeletedLast(
            long firstMs,
            long secondMs,
            long thirdMs,
            @Nullable Long asked,
            @Nullable Long found,
            @TempDir Path directory)
            throws Exception {
        Archive archive = backUp(
                List.of(
                        new Command.Upgrade(StateVersion.SOFT_DELETES),
                        new Command.Create(1, "a"),
                        new Command.SoftDelete(firstMs, new LogSeries("a", 1, 0), Command.ANY_OFFSET),
                        new Command.Create(firstMs, "a"),
                        new Command.SoftDelete(secondMs, new LogSeries("a", 2, 0), Command.ANY_OFFSET),
                        new Command.Undelete(1, "a", false, false),
                        new Command.SoftDelete(thirdMs, new LogSeries("a", 1, 0), Command.ANY_OFFSET),
                        new Command.Create(thirdMs, "other")),
                "complete",
                -1,
                directory);
        var wanted = new LogSearch.Wanted("a", false, asked == null ? OptionalLong.empty() : OptionalLong.of(asked));

        try (Restore restore = new Restore(archive, archive.ids(), 6, null)) {
            if (found == null) {
                assertThatThrownBy(() -> restore.stateWith(wanted, false, directory))
                        .hasMessageContainingAll("choose one with --id", "1 (deleted at", "2 (deleted at");
                return;
            }
            try (LogSearch.Found log = restore.stateWith(wanted, false, directory)) {
                assertThat(log.state().idOf("a")).contains(found);
                assertThat(log.others()).startsWith((3 - found) + " (deleted at");
            }
        }
    }

    private static RaftOptions options(Path directory) {
        return RaftOptions.of(
                        "n1",
                        RaftGroupKind.newPromotedId(),
                        List.of(new Peer("n1", "127.0.0.1", 1)),
                        directory.resolve("raft"))
                .withMaxEntryBytes(4096)
                .withSegmentBytes(0);
    }

    /** Makes a backup that has the entries, but no usable image. */
    private static Archive backUp(List<Command> commands, String how, int missing, Path directory) throws Exception {
        return backUp(
                commands,
                how,
                missing,
                directory,
                Instant.ofEpochSecond(Files.exists(directory.resolve(Archive.BACKUPS)) ? 1 : 0));
    }

    private static Archive backUp(List<Command> commands, String how, int missing, Path directory, Instant time)
            throws Exception {
        return backUp(commands, how, missing, directory, time, 0);
    }

    private static Archive backUp(
            List<Command> commands, String how, int missing, Path directory, Instant time, long completeMs)
            throws Exception {
        Archive archive = new Archive(new DirectoryObjectStore(directory), InstantSource.system());
        List<Backup.Stored> files = new ArrayList<>(
                List.of(new Backup.Stored(new SnapshotFile("image", 0, "0".repeat(64)), 0, 0, List.of())));
        try (Wal wal = Wal.open(directory.resolve("wal"), options(directory).wal())) {
            for (int index = 0; index < commands.size(); index++) {
                LogEntryProto entry = LogEntryProto.newBuilder()
                        .setTerm(1)
                        .setIndex(index)
                        .setStateMachineLogEntry(StateMachineLogEntryProto.newBuilder()
                                .setLogData(
                                        ByteString.copyFrom(commands.get(index).encode())))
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
                wal.compact(commands.size(), record -> record.lsn() != missing, _ -> true);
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
        BackupId id = new BackupId(time, commands.size() - 1, true);
        archive.location()
                .put(
                        Archive.BACKUPS + "/" + id,
                        new Backup(id.toString(), "test", "", "n1", completeMs, files, List.of(), null, null, List.of())
                                .encode());

        return archive;
    }

    @ParameterizedTest
    @CsvSource({"00000000000000000000.seg, 1", "00000000000000000000-00000000000000000009-00000000000000a1.batches, 2"})
    void aBackupOfAnOlderStateHasTheOldestFormatThatHoldsIt(String file, int version) throws IOException {
        var files = List.of(new Backup.Stored(new SnapshotFile(file, 0, "0".repeat(64)), 0, 0, List.of()));
        byte[] description = new Backup("", "test", "", "n1", 0, files, List.of(), null, null, List.of()).encode();
        assertThat(new String(description, StandardCharsets.UTF_8)).startsWith("walnut-backup " + version + " ");
    }

    @Test
    void aPointInTimeHasTheUndeletesAndTheSettingsFromBeforeIt(@TempDir Path directory) throws Exception {
        Files.createDirectory(directory.resolve(Archive.BACKUPS)); // dates the backup after its entries
        var series = new LogSeries("a", 1, 0);
        Archive archive = backUp(
                List.of(
                        new Command.Upgrade(StateVersion.TIMED_SETTINGS),
                        new Command.Create(1, "a"),
                        new Command.SoftDelete(10, series, Command.ANY_OFFSET),
                        new Command.Undelete(1, "a", false, false),
                        new Command.SoftDelete(20, series, Command.ANY_OFFSET),
                        new Command.Undelete(1, "a", false, false, 30, false),
                        new Command.ConfigureSeries(series, Map.of(LogPolicy.Setting.MAX_AGE_MS, 0L), null, 40),
                        new Command.Seal("a", 1),
                        new Command.Undelete(7, "b", false, false),
                        new Command.Create(50, "other")),
                "complete",
                -1,
                directory);
        for (var point : Map.of(15, 3L, 25, 4L, 35, 5L, 45, 6L).entrySet()) {
            Path own = Files.createDirectory(directory.resolve("at" + point.getKey()));
            RaftOptions options = options(own);
            var copies = new PackCopies(Optional.empty(), options.groupId(), new PrintWriter(new StringWriter()));
            try (Restore restore = new Restore(archive, archive.ids(), 0, Instant.ofEpochMilli(point.getKey()))) {
                assertThat(restore.into(options, own, copies, false)).isEqualTo(point.getValue());
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"1", "86400"})
    void aBackupFromAClockThatWasAheadDoesNotEndTheSearchForATime(long nextBackupSeconds, @TempDir Path directory)
            throws Exception {
        List<Command> commands = List.of(
                new Command.Upgrade(3),
                new Command.Create(3_600_000, "ahead"),
                new Command.Rewind(10),
                new Command.Create(20, "wanted"),
                new Command.Create(30, "late"));
        backUp(commands.subList(0, 2), "complete", -1, directory, Instant.ofEpochMilli(3_600_000));
        DurableFiles.deleteTree(directory.resolve("wal"));
        DurableFiles.deleteTree(directory.resolve("links"));
        Archive archive = backUp(commands, "complete", -1, directory, Instant.ofEpochSecond(nextBackupSeconds));

        try (Restore restore = new Restore(archive, archive.ids(), 0, Instant.ofEpochMilli(25))) {
            assertThat(restore.index(directory.resolve("scratch"))).isEqualTo(3);
        }
    }

    @Test
    void aLaterStaleBackupDoesNotHideThatATimeIsReached(@TempDir Path directory) throws Exception {
        List<Command> commands =
                List.of(new Command.Upgrade(3), new Command.Create(20, "wanted"), new Command.Seal("wanted", 1));
        backUp(commands.subList(0, 2), "complete", -1, directory, Instant.ofEpochSecond(1), 1_000);
        DurableFiles.deleteTree(directory.resolve("wal"));
        DurableFiles.deleteTree(directory.resolve("links"));
        Archive archive = backUp(commands, "complete", -1, directory, Instant.ofEpochSecond(2), 0);

        try (Restore restore = new Restore(archive, archive.ids(), 0, Instant.ofEpochMilli(25))) {
            assertThat(restore.index(directory.resolve("scratch"))).isEqualTo(1);
        }
    }
}
