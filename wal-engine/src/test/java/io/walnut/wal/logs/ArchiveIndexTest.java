package io.walnut.wal.logs;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import java.io.IOException;
import java.nio.ByteBuffer;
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
        assertThat(logs.index.neededLsn()).isEqualTo(LogIndex.NEEDS_NONE);
        logs.restart(new Command.Trim("a", 1, 20));
        assertThat(log().startOffset()).isZero();
        assertThat(logs.index.details("a").orElseThrow().bytes()).isEqualTo(200);
        assertThat(archive().neededPacks()).hasSize(1);
        assertThat(logs.index.policy(1).keepLocalBytes()).isEqualTo(1);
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
        assertThat(archive().extents(1).list()).containsExactly(first);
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
        assertThat(archive().extents(1).list()).isEmpty();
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
            List<Extent> old = archive().extents(1).list();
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
            assertThat(logs.index.locate(1, 0, 10_000).stream()
                            .mapToLong(BatchLocation::baseOffset)
                            .toArray())
                    .isEqualTo(LongStream.range(Math.max(start, extents.endOffset()), log().endOffset())
                            .toArray());
            assertThat(logs.index.details("a").orElseThrow().bytes()).isEqualTo(10 * (log().endOffset() - start));
            assertThat(archive().neededPacks().stream().map(Pack::id).toList())
                    .isEqualTo(
                            extents.list().stream().map(Extent::pack).sorted().toList());
            logs.apply(new Command.SweepPacks(step + 1, 5, PackId.NONE));
        }
    }

    private long startAfterRetention(long nowMs) {
        logs.index.expiry(nowMs, 10).forEach(logs::apply);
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
        return logs.index.archive();
    }

    private LogInfo log() {
        return logs.index.describe(1).orElseThrow();
    }
}
