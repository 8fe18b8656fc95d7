package io.walnut.node.lag;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.metrics.Exposition;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.metrics.NodeMetrics.Sample;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.logs.machine.IndexMaintenance;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LagMonitorTest {
    private final LogStateMachine state = new LogStateMachine();
    private long lsn;
    private long nowMs = 1_000_000;
    private boolean stale;
    private final LagMonitor monitor = monitor(1_000);

    @BeforeEach
    void upgrade() {
        apply(new Command.Upgrade(StateVersion.latest()));
    }

    @Test
    void quietTimeBeforeARecordIsNeitherLagNorStall() {
        long log = create("log");
        append(log, 2);
        move(log, 2);
        assertThat(readingAfter(50_000)).isEqualTo(reading(2, 0, 0, 0));
        append(log, 3);
        assertThat(readingAfter(700)).isEqualTo(reading(2, 3, 700, 700));
    }

    @Test
    void onlyANewOffsetEndsAStall() {
        long log = create("log");
        append(log, 5);
        move(log, 1);
        assertThat(readingAfter(1_000)).isEqualTo(reading(1, 4, 1_000, 1_000));
        move(log, 1);
        assertThat(readingAfter(1_000)).isEqualTo(reading(1, 4, 2_000, 2_000));
        move(log, 2);
        assertThat(readingAfter(1_000)).isEqualTo(reading(2, 3, 3_000, 1_000));
    }

    @Test
    void retentionShortensTheLagButNotTheStall() {
        long log = create("log");
        append(log, 5);
        move(log, 1);
        nowMs += 60_000;
        append(log, 2);
        apply(new Command.Trim("log", log, 5));
        assertThat(readingAfter(1_000)).isEqualTo(reading(1, 2, 1_000, 61_000));
    }

    @Test
    void openTransactionIsNoStallAndAbortedRecordsAreNoLag() {
        long log = create("log");
        move(log, 0);
        apply(new Command.InitTransactions(nowMs, "id", 60_000, 7, null));
        ProducerEpoch producer = state.transactions().find("id").orElseThrow().producer();
        apply(new Command.JoinTransaction(nowMs, "id", producer, List.of(log)));
        apply(new Command.Append(
                nowMs,
                List.of(new Command.AppendItem(log, 7, producer.epoch(), 0, 3, 0, ByteBuffer.allocate(10))
                        .inTransaction())));
        assertThat(readingAfter(1_000)).isEqualTo(reading(0, 3, 1_000, 0));
        apply(new Command.EndTransaction(nowMs, "id", producer, false));
        assertThat(readingAfter(1_000)).isEqualTo(reading(0, 0, 0, 0));
        append(log, 1);
        assertThat(readingAfter(5)).isEqualTo(reading(0, 1, 5, 5));
    }

    @Test
    void aJobIsNoLagUntilTheDelayOfItsQueueIsOver() {
        long log = queue(10_000);
        append(log, 2);
        assertQueueAfter(9_000, 0, 0, 2);
        append(log, 3);
        assertQueueAfter(1_500, 2, 500, 3);
        assertQueueAfter(8_500, 5, 9_000, 0);
    }

    @Test
    void recordsThatRetentionKeepsForAQueueAreCounted() {
        long log = create("log");
        useQueue(new QueueRequest.Configure(log, "reader", new QueueSettings(30_000, 5, 1_000, 0, "", false, true), 0));
        apply(new Command.Configure(nowMs, "log", log, false, Map.of(Setting.MAX_AGE_MS, 10_000L)));
        append(log, 3);
        assertThat(readingAfter(9_000).keptRecords()).isZero();
        append(log, 2);
        assertThat(readingAfter(2_000).keptRecords()).isEqualTo(3);
        takeAndSettle(log, Settlement.Outcome.ACK, 0);
        assertThat(readingAfter(0).keptRecords()).isEqualTo(2);
    }

    @Test
    void aJobIsNoLagDuringThePauseAfterAnAttempt() {
        long log = queue(0);
        append(log, 1);
        takeAndSettle(log, Settlement.Outcome.RELEASE, 10_000);
        assertQueueAfter(9_000, 0, 0, 1);
        assertQueueAfter(1_700, 1, 700, 0);
    }

    @Test
    void aJobThatPausesHidesNoLaterOne() {
        long log = queue(0);
        append(log, 1);
        takeAndSettle(log, Settlement.Outcome.RELEASE, 10_000);
        nowMs += 1_000;
        append(log, 4);
        assertQueueAfter(2_000, 4, 2_000, 1);
    }

    @Test
    void aJobThatIsReturnedWithoutAnAttemptStaysLag() {
        long log = queue(0);
        append(log, 1);
        nowMs += 5_000;
        takeAndSettle(log, Settlement.Outcome.UNDO, 10_000);
        assertQueueAfter(1_000, 1, 6_000, 0);
    }

    private long queue(long delayMs) {
        long log = create("log");
        useQueue(new QueueRequest.Configure(log, "reader", new QueueSettings(30_000, 5, 1_000, delayMs, ""), 0));
        return log;
    }

    private void takeAndSettle(long log, Settlement.Outcome outcome, long pauseMs) {
        useQueue(new QueueRequest.Take(log, "reader", 0, 7, 1, 30_000, Long.MAX_VALUE));
        useQueue(new QueueRequest.Settle(List.of(new Settlement(log, "reader", 0, 1, 7, outcome, pauseMs, ""))));
    }

    private void useQueue(QueueRequest request) {
        apply(new Command.UseQueues(nowMs, List.of(request)));
    }

    private void assertQueueAfter(long ms, long due, long lagMs, long delayed) {
        LagReading reading = readingAfter(ms);
        assertThat(List.of(reading.records(), reading.lagMs(), reading.stalledMs()))
                .containsExactly(due, lagMs, lagMs);
        assertThat(monitor.series(QueueMeasure.DELAYED, _ -> true))
                .containsExactly(Sample.of(delayed, "reader", "log"));
    }

    @Test
    void timeOfAnArchivedRecordIsEstimatedFromItsExtent() {
        long log = create("log");
        apply(new Command.Configure(nowMs, "log", log, false, Map.of(LogPolicy.Setting.KEEP_LOCAL_BYTES, 1L)));
        long firstMs = nowMs;
        for (int waitMs : List.of(0, 1_000, 9_000, 5_000)) {
            nowMs += waitMs;
            append(log, 1);
        }
        PackId id = new PackId(1, 1);
        var batches = new BatchSummary(0, 3, 30, firstMs, firstMs + 10_000, Long.MAX_VALUE, Long.MIN_VALUE);
        apply(new Command.Archive(
                new Pack(id, "history", 100, 0), List.of(new Extent(log, id, 0, 100, 10, 0, batches))));

        assertThat(LongStream.range(0, 4).map(offset -> {
                    move(log, offset);
                    return readingAfter(0).lagMs();
                }))
                .containsExactly(15_000L, 10_000L, 5_000L, 0L);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 3, 1_000})
    void limitKeepsTheWorstOfEachMeasureAndTheHighestValueOfTheRest(int limit) {
        Random random = new Random(limit);
        int logs = 5_000;
        for (int i = 0; i < logs; i++) {
            nowMs++;
            append(create("log-" + i), 1 + random.nextInt(100_000));
        }
        List<Long> ids = new ArrayList<>(state.logs().ids());
        Collections.shuffle(ids, random);
        for (long id : ids) {
            nowMs++;
            move(id, 0);
        }
        LagMonitor unlimited = monitor(logs);
        LagMonitor limited = monitor(limit);
        unlimited.measure();
        limited.measure();

        assertThat(unlimited.latest().orElseThrow().complete()).isTrue();
        assertThat(limited.latest().orElseThrow().complete()).isFalse();
        for (LagMeasure measure : LagMeasure.values()) {
            List<Sample> all = new ArrayList<>(unlimited.series(measure, _ -> true));
            all.sort(Comparator.comparingDouble(Sample::value).reversed());
            List<Sample> series = limited.series(measure, _ -> true);
            assertThat(series).hasSize(limit + 1);
            assertThat(all.subList(0, limit / 3)).allMatch(series::contains);
            all.removeAll(Set.copyOf(series));
            assertThat(series.getLast()).isEqualTo(Sample.of(all.getFirst().value(), "", ""));
        }
    }

    @Test
    void externalCursorThatHasJustGotARealOneIsListedOnce() {
        long log = create("log");
        append(log, 5);
        move(log, 2);
        monitor.include(
                () -> List.of(new ExternalCursor(log, "reader", 1, 0), new ExternalCursor(log + 1, "deleted", 0, 0)));
        assertThat(readingAfter(1).cursor()).isEqualTo("reader");
    }

    @Test
    void nodeThatIsCutOffReportsNoGrowingLagAndThenNone() {
        long log = create("log");
        append(log, 1);
        move(log, 0);
        LagReading last = readingAfter(10);
        stale = true;
        assertThat(readingAfter(60_000)).isEqualTo(last);
        nowMs++;
        monitor.measure();
        assertThat(monitor.series(LagMeasure.TIME, _ -> true)).isEmpty();
    }

    @Test
    void scrapeDoesNotWaitForAMeasurementThatHangs() {
        long log = create("log");
        append(log, 7);
        move(log, 0);
        monitor.measure();
        var hanging = new CompletableFuture<Boolean>();
        var released = new CompletableFuture<List<ExternalCursor>>();
        monitor.include(() -> {
            hanging.complete(true);
            return released.join();
        });
        NodeMetrics metrics = new NodeMetrics();
        try (monitor) {
            monitor.start(metrics);
            assertThat(hanging).succeedsWithin(Duration.ofMinutes(1));
            assertThat(Exposition.of(metrics, Map.of()).scrape())
                    .filteredOn(metric -> metric.getMetadata().getName().equals("walnut_cursor_lag_records"))
                    .singleElement()
                    .satisfies(metric -> assertThat(metric.getDataPoints()).hasSize(2));
        } finally {
            released.complete(List.of());
        }
    }

    /** Prints the cost for {@code -Dwalnut.logs=N}, with one cursor and with a lagging cursor in each log. */
    @Test
    void timesComeFromIndexFiles(@TempDir Path directory) throws IOException {
        int logs = Integer.getInteger("walnut.logs", 2_000);
        long beganMs = nowMs;
        try (var files = new IndexMaintenance(state, FileChannelStorage.at(directory), null, logs, () -> {})) {
            for (int i = 0; i < logs; i++) {
                long log = create("log-" + i);
                append(log, 1);
                nowMs++;
                append(log, 1);
            }
            while (files.step(Long.MAX_VALUE)) {
                /* until all batches are in files */
            }
            assertThat(state.batches().inHeap()).isZero();
            for (int cursors : List.of(1, logs)) {
                LongStream.rangeClosed(1, cursors).forEach(log -> move(log, 1));
                long beganNanos = ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
                monitor.measure();
                System.out.printf(
                        "%,d logs, %,d cursors: %,d ms of processor time%n",
                        logs,
                        cursors,
                        (ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime() - beganNanos) / 1_000_000);
                assertThat(monitor.latest().orElseThrow().worst().getFirst())
                        .isEqualTo(new LagReading("log-0", "reader", 1, 1, nowMs - beganMs - 1, 0, null));
            }
        }
    }

    private LagMonitor monitor(int limit) {
        return new LagMonitor(() -> state.backlogs(), () -> stale, () -> Instant.ofEpochMilli(nowMs), limit);
    }

    private LagReading readingAfter(long ms) {
        nowMs += ms;
        monitor.measure();
        List<LagReading> worst = monitor.latest().orElseThrow().worst();
        assertThat(worst).hasSize(1);
        return worst.getFirst();
    }

    private static LagReading reading(long offset, long records, long lagMs, long stalledMs) {
        return new LagReading("log", "reader", offset, records, lagMs, stalledMs, null);
    }

    private long create(String name) {
        apply(new Command.Create(nowMs, name));
        return state.logs().describe(name).orElseThrow().id();
    }

    private void append(long log, int records) {
        apply(new Command.Append(
                nowMs, List.of(new Command.AppendItem(log, 0, 0, 0, records, 0, ByteBuffer.allocate(10)))));
    }

    private void move(long log, long offset) {
        apply(new Command.AtomicAppend(
                nowMs,
                List.of(),
                List.of(new Command.CursorMove(log, "reader", Command.ANY_OFFSET, offset, Command.NO_EPOCH))));
    }

    private void apply(Command command) {
        assertThat(state.apply(lsn++, command.encode())).isNotInstanceOf(Result.Rejected.class);
    }
}
