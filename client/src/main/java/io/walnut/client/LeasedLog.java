package io.walnut.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The work of a {@link Worker} on one log under one lease. Any failure ends it. That settles unknown outcomes, too: the next lease
 * fences every attempt of this one, and says where the cursor is. Thread-safe.
 */
final class LeasedLog {
    private static final int MAX_BATCH_BYTES = 1 << 20;

    private final Walnut walnut;
    private final CursorLease lease;
    private final Worker.Handler handler;
    private final int maxRecords;
    private final Consumer<Throwable> onFailure;
    private final CountDownLatch ended = new CountDownLatch(1);
    private final CountDownLatch stopped = new CountDownLatch(1);
    private volatile @Nullable LogReader reader;

    /** Where the cursor is. Used only by the thread that processes the log. */
    private long cursor;

    LeasedLog(Walnut walnut, CursorLease lease, Worker.Handler handler, int maxRecords, Consumer<Throwable> onFailure) {
        this.walnut = walnut;
        this.lease = lease;
        this.handler = handler;
        this.maxRecords = maxRecords;
        this.onFailure = onFailure;
        this.cursor = lease.offset();
    }

    void start() {
        ClientThreads.light("walnut-worker-" + name(), this::run).start();
    }

    private void run() {
        try {
            while (isWorking()) {
                follow();
            }
        } catch (Exception | Error e) {
            onFailure.accept(e);
        } finally {
            stop();
            release();
        }
    }

    private void follow() throws Exception {
        try (LogReader tail = walnut.tail(name(), cursor)) {
            reader = tail;
            while (isWorking()) {
                List<StoredRecord> records = new ArrayList<>();
                try {
                    take(tail, records);
                } catch (WalnutException.OffsetTrimmed e) {
                    process(records);
                    commit(List.of(), e.startOffset());
                    onFailure.accept(e);
                    return;
                }
                process(records);
                if (tail.isAtEnd()) {
                    stopped.await(); // a sealed log stays leased, or the workers would keep taking it
                }
            }
        }
    }

    /** Waits for a record, and adds it and those that have already arrived behind it. */
    private void take(LogReader tail, List<StoredRecord> records) {
        long bytes = 0;
        for (StoredRecord record = tail.next(); record != null; record = tail.poll(Duration.ZERO)) {
            records.add(record);
            bytes += record.record().contentBytes();
            if (records.size() == maxRecords || bytes >= MAX_BATCH_BYTES) {
                return;
            }
        }
    }

    private void process(List<StoredRecord> records) throws Exception {
        if (!records.isEmpty()) {
            long next = records.get(records.size() - 1).offset() + 1;
            commit(
                    joined(Objects.requireNonNull(
                            handler.process(name(), records),
                            "the handler returned null; expected a list, which may be empty")),
                    next);
        }
    }

    private void commit(List<LogAppend> results, long next) {
        walnut.appendAll(
                results, CursorMove.of(name(), lease.cursor(), cursor, next).under(lease));
        cursor = next;
    }

    private static List<LogAppend> joined(List<LogAppend> appends) {
        record Target(String log, AppendCondition condition) {}
        Map<Target, List<Record>> records = new LinkedHashMap<>();
        for (LogAppend append : appends) {
            if (!append.records().isEmpty()) {
                records.computeIfAbsent(new Target(append.log(), append.condition()), target -> new ArrayList<>())
                        .addAll(append.records());
            }
        }
        List<LogAppend> joined = new ArrayList<>();
        records.forEach((target, all) -> joined.add(new LogAppend(target.log(), target.condition(), all)));
        return joined;
    }

    private void release() {
        try {
            walnut.release(lease);
        } catch (RuntimeException | Error e) {
            onFailure.accept(e);
        } finally {
            ended.countDown();
        }
    }

    /** Extends the lease, and stops the work if that fails. */
    CompletableFuture<?> extend(Duration duration) {
        return walnut.extendAsync(lease, duration).exceptionally(failure -> {
            boolean unexpected = isWorking();
            stop();
            if (unexpected) {
                onFailure.accept(Objects.requireNonNullElse(failure.getCause(), failure));
            }
            return lease;
        });
    }

    /** Takes no more records. The lease is released when the results of those already taken are stored. */
    void stop() {
        stopped.countDown();
        LogReader open = reader;
        if (open != null) {
            open.close();
        }
    }

    void awaitEnd(Deadline end) throws InterruptedException {
        boolean unused = ended.await(end.remainingNanos(), TimeUnit.NANOSECONDS);
    }

    String name() {
        return lease.log();
    }

    boolean isWorking() {
        return stopped.getCount() > 0;
    }

    boolean hasEnded() {
        return ended.getCount() == 0;
    }
}
