package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class RecordTimeSearchTest {
    private static final long SEED = Long.getLong("walnut.seed", 20_261_227);

    private final Random random = new Random(SEED);

    private static AppendItem item(long logId, RecordTimes times) {
        return new AppendItem(logId, 0, 0, 0, 2, 0, ByteBuffer.allocate(1)).withRecordTimes(times);
    }

    private RecordTimes randomTimes(long nowMs) {
        return switch (random.nextInt(4000)) {
            case 0 -> RecordTimes.UNKNOWN;
            case 1 -> new RecordTimes(random.nextLong(), false);
            default ->
                random.nextInt(9) == 0
                        ? RecordTimes.APPEND_TIME
                        : new RecordTimes(nowMs + random.nextInt(-900, 50), random.nextInt(9) == 0);
        };
    }

    @Test
    void searchesAgreeWithAScanAfterRemovalsARewindAndARestart() throws Exception {
        var logs = new IndexWithFiles(3_000);
        logs.apply(new Command.CreateSeries(0, "t", 4, Map.of(LogPolicy.Setting.COMPACT_BY_KEY, 1L), ""));
        Map<Long, List<RecordTimes>> sent = new TreeMap<>();
        for (long nowMs = 0; nowMs < 32_000; nowMs += 100) {
            List<AppendItem> items = new ArrayList<>();
            for (int i = 0; i < 100; i++) {
                items.add(item(1L + random.nextInt(1 + random.nextInt(4)), randomTimes(nowMs)));
            }
            items.forEach(item ->
                    sent.computeIfAbsent(item.logId(), _ -> new ArrayList<>()).add(item.recordTimes()));
            logs.apply(new Command.Append(nowMs, items));
            logs.maintain();
        }
        logs.apply(new Command.Trim("t/0", 1, 7_001));
        var gaps = new OffsetRanges.Builder().add(901, 5_001).add(9_000, 9_500).build();
        logs.apply(new Command.Compact(2, 0, new Compaction(gaps, 0, 0, Compaction.NEVER)));
        logs.apply(new Command.Rewind(20_000));
        logs.restart();

        sent.forEach((logId, times) -> compare(logs.state, logId, times));
        IndexPage page = IndexPage.read(logs.state, new IndexPage.Request(0, 50, IndexPage.Position.START));
        assertThat(IndexPage.decode(page.encode())).as("a page for a rebuild").isEqualTo(page);
    }

    private void compare(LogStateMachine state, long logId, List<RecordTimes> sent) {
        Batches.Span span = state.batches().span(logId, 0, Integer.MAX_VALUE).orElseThrow();
        NavigableMap<Long, Long> bounds = new TreeMap<>();
        for (BatchLocation batch : span.batches()) {
            RecordTimes times = sent.get((int) batch.baseOffset() / 2);
            long boundMs =
                    times.usesAppendTime() ? Math.max(times.highestMs(), batch.timestampMs()) : times.highestMs();
            LongStream.range(Math.max(span.log().startOffset(), batch.baseOffset()), batch.endOffset())
                    .filter(offset -> span.compaction().removed().skip(offset) == offset)
                    .forEach(offset -> bounds.put(offset, boundMs));
        }
        for (int i = 0; i < 100; i++) {
            long to = i % 2 == 0
                    ? span.log().endOffset()
                    : random.nextLong(span.log().endOffset());
            long from = random.nextLong(to + 1);
            long timeMs = random.nextLong(33_000);
            assertThat(state.batches().skipToRecordTime(logId, from, to, timeMs))
                    .as("seed %d", SEED)
                    .contains(bounds.subMap(from, to).entrySet().stream()
                            .filter(each -> each.getValue() >= timeMs)
                            .map(Map.Entry::getKey)
                            .findFirst()
                            .orElse(to));
            assertThat(state.batches().highestRecordTime(logId, to))
                    .as("seed %d", SEED)
                    .contains(bounds.headMap(to).values().stream()
                            .filter(boundMs -> boundMs != Long.MAX_VALUE)
                            .reduce(Long.MIN_VALUE, Math::max));
        }
    }

    @Test
    void aSearchReadsFewBlocksEvenAfterARecordFromTheFutureWasTrimmed() throws Exception {
        var logs = new IndexWithFiles(1);
        logs.apply(new Command.Create(0, "a"));
        logs.apply(new Command.Append(
                0,
                LongStream.range(0, 80_000)
                        .mapToObj(i -> item(1, new RecordTimes(i == 0 ? 1L << 60 : i, false)))
                        .toList()));
        logs.maintain();
        logs.apply(new Command.Trim("a", 1, 2));
        assertThat(logs.state.index.files().list.getFirst().blocks).isGreaterThan(160);
        var reads = new AtomicLong();
        logs.storage.refuse((_, _, _) -> reads.incrementAndGet());

        assertThat(logs.state.batches().skipToRecordTime(1, 0, 160_000, 60_000)).contains(120_000L);
        assertThat(logs.state.batches().highestRecordTime(1, 160_000)).contains(79_999L);
        assertThat(reads.get()).isBetween(1L, 12L);
    }
}
