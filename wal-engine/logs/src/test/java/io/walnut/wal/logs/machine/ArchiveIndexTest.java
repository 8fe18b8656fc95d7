package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class ArchiveIndexTest {
    private final IndexWithFiles logs = new IndexWithFiles(7);
    private long packs;

    ArchiveIndexTest() throws IOException {
        logs.apply(new Command.Configure(1, "a", 0, true, Map.of(LogPolicy.Setting.KEEP_LOCAL_BYTES, 1L)));
    }

    @Test
    void archivingReleasesTheWalAndKeepsTheOffsets() throws Exception {
        append(20);
        archive(0, 20);
        logs.maintain();
        assertThat(logs.state.batches().neededLsn()).isEqualTo(LogStateMachine.NEEDS_NONE);
        logs.restart(new Command.Trim("a", 1, 20));
        assertThat(log().startOffset()).isZero();
        assertThat(logs.state.logs().details("a").orElseThrow().bytes()).isEqualTo(200);
        assertThat(archive().neededPacks()).hasSize(1);
        assertThat(logs.state.logs().policy(1).keepLocalBytes()).isEqualTo(1);
    }

    @Test
    void extentThatLeavesAHoleOrSplitsAnotherIsSkipped() throws Exception {
        append(20);
        Extent first = archive(0, 10);
        archive(11, 15);
        archive(5, 15);
        archive(0, 5);
        archive(10, 21);
        configure(LogPolicy.Setting.KEEP_LOCAL_BYTES, 0);
        archive(10, 20);
        assertThat(archive().extents(1).inHeap()).containsExactly(first);
        assertThat(archive().packsWithDeadBytes()).hasSize(5).allMatch(PackUsage::isUnused);
    }

    @Test
    void barredPackIsNeverAdded() throws Exception {
        append(5);
        var late = new PackId(1, 1);
        assertThat(archive().mayDelete(late)).isFalse();
        logs.apply(new Command.SweepPacks(1, 1, new PackId(2, 0)));
        logs.apply(new Command.SweepPacks(1, 1, PackId.NONE));
        logs.restart();
        assertThat(archive(0, 5).pack()).isEqualTo(late);
        assertThat(archive().extents(1).inHeap()).isEmpty();
        assertThat(archive().mayDelete(late)).isTrue();
    }

    @Test
    void delayBeginsWhenASweepFindsThePackUnused() throws Exception {
        append(5);
        PackId pack = archive(0, 5).pack();
        logs.apply(new Command.Trim("a", 1, 4));
        logs.apply(new Command.SweepPacks(1_000, 100, PackId.NONE));
        logs.apply(new Command.SweepPacks(2_000, 100, PackId.NONE));
        logs.apply(new Command.Delete("a", 1));
        logs.apply(new Command.SweepPacks(3_000, 100, PackId.NONE));
        logs.restart();
        logs.apply(new Command.SweepPacks(3_099, 100, PackId.NONE));
        assertThat(archive().mayDelete(pack)).isFalse();
        logs.apply(new Command.SweepPacks(3_100, 100, PackId.NONE));
        assertThat(archive().mayDelete(pack)).isTrue();
        assertThat(archive().packBytes()).isZero();
    }

    @Test
    void deletedLogKeepsItsRecordsUnseenAndReleasesItsName() throws Exception {
        deleteHalfArchivedLog();
        assertThat(logs.state.logs().describe(1)).isEmpty();
        assertThat(logs.state.logs().ids()).isEmpty();
        assertThat(logs.state.logs().size()).isZero();
        assertThat(archive().backlogs(1_000)).isEmpty();
        assertThat(archive().neededPacks()).isEmpty();
        for (long logId = 2; logId < 40; logId++) { // so that files are merged, and layers written
            assertThat(logs.refusal(new Command.Create(200, logId == 2 ? "a" : "b" + logId)))
                    .isNull();
            var item = new Command.AppendItem(logId, 0, 0, 0, 1, 0, ByteBuffer.allocate(10));
            logs.apply(new Command.Append(200, Collections.nCopies(7, item)));
            logs.apply(
                    new Command.Append(200, List.of(new Command.AppendItem(1, 0, 0, 0, 1, 0, ByteBuffer.allocate(1)))));
            logs.maintain();
            logs.restart(new Command.ForgetDeletedLogs());
        }
        List<Long> live = new ArrayList<>();
        logs.state.batches().eachBatch(0, Long.MAX_VALUE, (log, _) -> live.add(log.id()));
        assertThat(Collections.frequency(live, 1L)).as("what the cleaner keeps").isEqualTo(10);

        logs.state.deletedLogs().reveal("a", 1);

        assertThat(logs.state.logs().describe("a").orElseThrow().endOffset()).isEqualTo(20);
        assertThat(archive().extents(1).endOffset()).isEqualTo(10);
        assertThat(logs.state.batches().locate(1, 0, 100)).hasSize(10);
    }

    @Test
    void deletedLogIsForgottenTogetherWithItsPack() throws Exception {
        PackId pack = deleteHalfArchivedLog();
        logs.restart();
        logs.apply(new Command.SweepPacks(3_000, 100, PackId.NONE));
        logs.restart();
        logs.apply(new Command.SweepPacks(3_099, 100, PackId.NONE));
        assertThat(logs.state.batches().neededLsn()).isNotEqualTo(LogStateMachine.NEEDS_NONE);

        logs.apply(new Command.SweepPacks(3_100, 100, PackId.NONE));

        logs.maintain();
        assertThat(logs.state.batches().neededLsn()).isEqualTo(LogStateMachine.NEEDS_NONE);
        assertThat(logs.state.heapUsage().logs().bytes()).isZero();
        assertThat(archive().mayDelete(pack)).isTrue();
        logs.restart();
        assertThat(logs.state.deletedLogs().size()).isZero();
    }

    @Test
    void deletedLogLosesItsOpenTransaction() throws Exception {
        append(1);
        archive(0, 1);
        var producer = new ProducerEpoch(7, 0);
        logs.apply(new Command.InitTransactions(1, "t", 1000, 7, null));
        logs.apply(new Command.JoinTransaction(1, "t", producer, List.of(1L)));
        logs.apply(new Command.Append(
                1, List.of(new Command.AppendItem(1, 7, 0, 0, 1, 0, ByteBuffer.allocate(1)).inTransaction())));

        logs.apply(new Command.Delete("a", 1));
        logs.apply(new Command.EndTransaction(1, "t", producer, false));
        logs.restart();

        logs.state.deletedLogs().reveal("a", 1);
        assertThat(logs.state.transactions().stableOffset(1)).hasValue(3);
        assertThat(logs.state.batches().locate(1, 0, 100)).isEmpty();
    }

    @Test
    void version3KeepsNoDeletedLog() {
        logs.state = new LogStateMachine();
        logs.apply(new Command.Upgrade(3));
        logs.apply(new Command.Configure(1, "a", 0, true, Map.of(LogPolicy.Setting.KEEP_LOCAL_BYTES, 1L)));
        logs.apply(new Command.Append(100, List.of(new Command.AppendItem(1, 0, 0, 0, 1, 0, ByteBuffer.allocate(10)))));
        archive(0, 1);
        assertThat(archive().neededPacks()).hasSize(1);

        logs.apply(new Command.Delete("a", 1));

        assertThat(logs.state.deletedLogs().size()).isZero();
    }

    private PackId deleteHalfArchivedLog() throws IOException {
        append(20);
        PackId pack = archive(0, 10).pack();
        logs.apply(new Command.Delete("a", 1));
        return pack;
    }

    @Test
    void archivedLogCannotBeCompacted() throws Exception {
        assertThat(configure(LogPolicy.Setting.COMPACT_BY_KEY, 1)).isEqualTo(Result.Reason.SETTINGS_CONFLICT);
        append(5);
        archive(0, 5);
        configure(LogPolicy.Setting.KEEP_LOCAL_BYTES, 0);
        assertThat(configure(LogPolicy.Setting.COMPACT_BY_KEY, 1)).isEqualTo(Result.Reason.SETTINGS_CONFLICT);
        logs.apply(new Command.Trim("a", 1, 5));
        assertThat(configure(LogPolicy.Setting.COMPACT_BY_KEY, 1)).isNull();
    }

    @Test
    void retentionRemovesOnlyExtentsThatHaveExpiredCompletely() throws Exception {
        append(40);
        archive(0, 10);
        archive(10, 20);
        archive(20, 30);
        configure(LogPolicy.Setting.MAX_AGE_MS, 100);
        assertThat(startAfterRetention(209)).isZero();
        assertThat(startAfterRetention(210)).isEqualTo(10);
        configure(LogPolicy.Setting.MAX_BYTES, 201);
        assertThat(startAfterRetention(210)).isEqualTo(10);
        configure(LogPolicy.Setting.MAX_BYTES, 200);
        assertThat(startAfterRetention(210)).isEqualTo(20);
        configure(LogPolicy.Setting.MAX_BYTES, 50);
        assertThat(startAfterRetention(210)).isEqualTo(35);
    }

    @Test
    void eachOffsetIsArchivedOrLocalAfterAnyCommands() throws Exception {
        long seed = System.nanoTime();
        System.out.println("seed " + seed);
        var random = new Random(seed);
        long start = 0;
        for (int step = 0; step < 1_500; step++) {
            List<Extent> old = archive().extents(1).inHeap();
            long local = Math.max(start, archive().extents(1).endOffset());
            switch (random.nextInt(7)) {
                case 0, 1 -> append(random.nextInt(5));
                case 2, 3 -> archive(local, local + 1 + random.nextInt(3));
                case 4 -> {
                    long from = old.isEmpty()
                            ? 0
                            : old.get(random.nextInt(old.size())).fromOffset();
                    archive(from, from + 1 + random.nextInt(8));
                }
                case 5 -> {
                    start = Math.min(log().endOffset(), start + random.nextInt(8));
                    logs.apply(new Command.Trim("a", 1, start));
                }
                default -> logs.restart(new Command.Delete("a", 1));
            }
            Extents extents = archive().extents(1);
            assertThat(log().startOffset()).isEqualTo(start);
            assertThat(logs.state.batches().locate(1, 0, 10_000).stream()
                            .mapToLong(BatchLocation::baseOffset)
                            .toArray())
                    .isEqualTo(LongStream.range(Math.max(start, extents.endOffset()), log().endOffset())
                            .toArray());
            assertThat(logs.state.logs().details("a").orElseThrow().bytes())
                    .isEqualTo(10 * (log().endOffset() - start));
            assertThat(archive().neededPacks().stream().map(Pack::id).toList())
                    .isEqualTo(
                            extents.inHeap().stream().map(Extent::pack).sorted().toList());
            logs.apply(new Command.SweepPacks(step + 1, 5, PackId.NONE));
        }
    }

    private long startAfterRetention(long nowMs) {
        logs.state.retention().expiry(nowMs, 10).forEach(logs::apply);
        return log().startOffset();
    }

    private Result.@Nullable Reason configure(LogPolicy.Setting setting, long value) {
        return logs.refusal(new Command.Configure(1, "a", 1, false, Map.of(setting, value)));
    }

    /** Each batch has one record of ten bytes, and the time 100 plus its offset. */
    private void append(int batches) throws IOException {
        for (int i = 0; i < batches; i++) {
            logs.apply(new Command.Append(
                    100 + log().endOffset(),
                    List.of(new Command.AppendItem(1, 0, 0, 0, 1, 0, ByteBuffer.allocate(10)))));
        }
        logs.maintain();
    }

    private Extent archive(long from, long to) {
        var pack = new Pack(new PackId(1, ++packs), "h", 1_000, 0);
        var extent = new Extent(
                1, pack.id(), 0, 1_000, 1, 0, new BatchSummary(from, to, 10 * (to - from), 100 + from, 99 + to, 0, 0));
        logs.apply(new Command.Archive(pack, List.of(extent)));
        return extent;
    }

    private ArchiveIndex archive() {
        return logs.state.archive();
    }

    private LogInfo log() {
        return logs.state.logs().describe(1).orElseThrow();
    }
}
