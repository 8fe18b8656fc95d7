package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.ProducerState;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Compares the estimates with the real heap, and prints both for the sizing rules. */
@Tag("full")
class HeapUsageTest {
    private static final long NOW = 1_800_000_000_000L;
    private static final int ITEMS = 50_000;

    private final LogStateMachine state = new LogStateMachine();
    private long lsn = 1_000_000;

    @BeforeEach
    void upgrade() {
        apply(new Command.Upgrade(StateVersion.latest()));
    }

    @Test
    void logs() {
        measure("empty log with a name of 16 characters", ITEMS, this::create);
        measure("its first batch and producer", ITEMS, i -> append(i, 7, 0, 1));
        assertThat(state.heapUsage().bytes() / ITEMS * 1_000_000)
                .as("a million such logs must fit into the default limit")
                .isLessThan((512L << 20) * 60 / 100);
        measure(
                "its settings",
                ITEMS,
                i -> apply(new Command.Configure(
                        NOW, name(i), i, false, Map.of(Setting.COMPACT_BY_KEY, 1L, Setting.MAX_AGE_MS, 5L))));
    }

    @Test
    void cursors() {
        createLogs(100);
        measure(
                "cursor with a name of 16 characters",
                ITEMS,
                i -> apply(new Command.CommitCursor(name(1 + i % 100), 0, name(i), 0)));
        measure(
                "its owner of 16 characters",
                ITEMS,
                i -> apply(new Command.Lease(NOW, 1 + i % 100, name(i), name(i), 1000, 0)));
    }

    @Test
    void jobs() {
        create(1);
        append(1, 0, 0, ITEMS);
        use(new QueueRequest.Configure(1, "q", QueueSettings.DEFAULT, 0));
        String error = "\u20ac".repeat(JobRange.MAX_ERROR_LENGTH);
        measure("released job with the longest error", ITEMS, i -> {
            use(new QueueRequest.Take(1, "q", 0, i, 1, 1000, Long.MAX_VALUE));
            use(new QueueRequest.Settle(
                    List.of(new Settlement(1, "q", i - 1, i, i, Settlement.Outcome.RELEASE, 1000, error))));
        });
    }

    private void use(QueueRequest request) {
        apply(new Command.UseQueues(NOW, List.of(request)));
    }

    @Test
    void producers() {
        createLogs(10);
        int count = 20_000;
        measure("producer with one batch", count, i -> append(1 + i % 10, 1000 + i, 0, 1));
        measure("its next 31 batches", count, i -> {
            for (int sequence = 1; sequence < ProducerState.WINDOW; sequence++) {
                append(1 + i % 10, 1000 + i, sequence, 1);
            }
        });
    }

    @Test
    void compactedRanges() {
        apply(new Command.Configure(NOW, "a", 0, true, Map.of(Setting.COMPACT_BY_KEY, 1L)));
        append(1, 0, 0, 1_000_000);
        measure("1,000 compacted ranges", 400, i -> {
            var ranges = new OffsetRanges.Builder();
            for (long from = 2_000L * i; from < 2_000L * (i + 1); from += 2) {
                ranges.add(from, from + 1);
            }
            apply(new Command.Compact(1, 0, new Compaction(ranges.build(), 0, NOW, Compaction.NEVER)));
        });
    }

    @Test
    void transactions() {
        createLogs(1_000);
        measure(
                "transactional id of 16 characters",
                ITEMS,
                i -> apply(new Command.InitTransactions(NOW, name(i), 1, 1000L + i, null)));
        measure("its open transaction and producer in one log", ITEMS, i -> {
            long log = 1L + i % 1_000;
            apply(new Command.JoinTransaction(NOW, name(i), new ProducerEpoch(1000L + i, 0), List.of(log)));
            apply(new Command.Append(
                    NOW, List.of(new AppendItem(log, 1000L + i, 0, 0, 1, 0, ByteBuffer.allocate(1)).inTransaction())));
        });
    }

    private void measure(String what, int count, IntConsumer add) {
        long usedBefore = LogStateMachineSizeTest.usedBytes();
        long estimatedBefore = state.heapUsage().bytes();
        for (int i = 1; i <= count; i++) {
            add.accept(i);
        }
        double used = (double) (LogStateMachineSizeTest.usedBytes() - usedBefore) / count;
        double estimated = (double) (state.heapUsage().bytes() - estimatedBefore) / count;
        System.out.printf("%s: %.0f bytes, estimated %.0f%n", what, used, estimated);
        assertThat(estimated / used).as(what).isBetween(0.9, 1.3);
    }

    private static String name(int i) {
        return "name-" + (10_000_000_000L + i);
    }

    private void createLogs(int count) {
        for (int i = 1; i <= count; i++) {
            create(i);
        }
    }

    private void create(int i) {
        apply(new Command.Create(NOW, name(i)));
    }

    private void append(long log, long producer, long sequence, int records) {
        apply(new Command.Append(
                NOW, List.of(new AppendItem(log, producer, 1, sequence, records, 0, ByteBuffer.allocate(200)))));
    }

    private void apply(Command command) {
        assertThat(state.apply(lsn++, command.encode()) instanceof Result.Rejected)
                .isFalse();
    }
}
