package io.walnut.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The work of a {@link Worker} on one log under one lease. Any failure that {@link BatchProcessor} throws ends it. That settles
 * unknown outcomes, too: the next lease fences every attempt of this one, and says where the cursor is. Thread-safe.
 */
final class LeasedLog {
    private static final int MAX_BATCH_BYTES = 1 << 20;

    /** How often a log without new records looks whether it has some to deliver again. */
    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Walnut walnut;
    private final CursorLease lease;
    private final Duration duration;
    private final BatchProcessor.Options options;
    private final BatchProcessor processor;
    private final Consumer<Throwable> onFailure;
    private final CountDownLatch ended = new CountDownLatch(1);
    private final CountDownLatch stopped = new CountDownLatch(1);
    private final GroupProgress progress;
    private final FailureReports reports;
    private final Thread thread;
    private volatile @Nullable LogReader reader;

    /** The first offset to deliver again, or -1. Only a hint, because the answer to an extension may be older than the last commit. */
    private volatile long nextRedelivery;

    /** The records below {@code limit} may be processed, unless the topic has a later boundary than {@code lastBoundary}. */
    private long limit = TopicBoundaries.FUTURE;

    private long lastBoundary;

    /** The offset of the redelivery that is under way or has failed, or -1. */
    private long redelivering = -1;

    LeasedLog(
            Walnut walnut,
            AdminCalls.Leased taken,
            Duration duration,
            BatchProcessor.Options options,
            GroupProgress progress,
            FailureReports reports,
            Consumer<Throwable> onFailure) {
        this.walnut = walnut;
        this.lease = taken.lease();
        this.duration = duration;
        this.nextRedelivery = firstRedelivery(taken);
        this.options = options;
        this.progress = progress;
        this.reports = reports;
        this.onFailure = onFailure;
        this.processor = new BatchProcessor(walnut, lease, options, stopped, this::failed);
        this.thread = ClientThreads.light("walnut-worker-" + lease.log(), this::run);
    }

    void start() {
        thread.start();
    }

    private void run() {
        try {
            processor.callListener(listener -> listener.assigned(name(), lease.offset()));
            while (isWorking()) {
                follow();
            }
        } catch (Exception | Error e) {
            failed(e);
        } finally {
            stop();
            boolean unused = Thread.interrupted(); // or the lease could not be released
            reportLost();
            release();
        }
    }

    private void failed(Throwable failure) {
        if (isWorking()) {
            BatchProcessor.Call call = processor.call();
            reports.add(
                    lease,
                    call != null ? call.offset() : redelivering >= 0 ? redelivering : nextOffset(),
                    call == null ? 0 : call.records(),
                    failure.getClass().getSimpleName(),
                    DeadLetter.describe(failure));
        }
        onFailure.accept(failure);
    }

    /** Returns the offset of a record that is held up. The cursor may be at the end of the log, where a failure holds up nothing. */
    private long nextOffset() {
        long redelivery = nextRedelivery;
        return redelivery >= 0 ? redelivery : processor.cursor();
    }

    private static long firstRedelivery(AdminCalls.Leased leased) {
        return leased.redeliveries().isEmpty() ? -1 : leased.redeliveries().get(0);
    }

    private void follow() throws Exception {
        ReadOptions rest = ReadOptions.from(processor.cursor());
        try (LogReader tail = walnut.tail(
                name(),
                progress.readsWholeTopicOf(name())
                        ? rest.asPartOfTopic(() -> progress.mayReadWholeTopicOf(name()))
                        : rest)) {
            reader = tail;
            while (isWorking()) {
                redeliver();
                List<StoredRecord> records = new ArrayList<>();
                try {
                    tail.takeArrived(records, options.maxRecords(), MAX_BATCH_BYTES, IDLE_NANOS);
                } catch (WalnutException.OffsetTrimmed e) {
                    skipGap(tail, records, e.startOffset(), e);
                    return;
                } catch (WalnutException.ChecksumMismatch e) {
                    if (!e.isLossAccepted()) {
                        throw e;
                    }
                    skipGap(tail, records, e.endOffset(), e);
                    return;
                }
                process(tail, records);
                skipTo(tail.nextOffset());
                if (tail.isAtEnd()) {
                    // A sealed log stays leased, or the workers would keep taking it.
                    boolean unused = stopped.await(IDLE_NANOS, TimeUnit.NANOSECONDS);
                }
            }
        }
    }

    private void redeliver() throws Exception {
        while (nextRedelivery >= 0 && isWorking()) {
            List<Long> offsets = renew().redeliveries();
            long finishedEnd = offsets.isEmpty() ? 0 : cancelIfCompacted(offsets.get(0));
            for (long offset : offsets) {
                if (isWorking() && offset >= finishedEnd) {
                    redelivering = offset;
                    finishedEnd = redeliver(offset);
                    redelivering = -1;
                }
            }
        }
    }

    /** The setting may have changed since the request. Returns the offset below which the redeliveries are cancelled. */
    private long cancelIfCompacted(long first) {
        if (!walnut.details(name()).settings().compactByKey()) {
            return 0;
        }
        WalnutException reason = ClientErrors.refused("log '" + name()
                + "' is now compacted by key, so its redeliveries are cancelled; seek back to offset " + first
                + " instead");
        return skipRedeliveries(first, processor.cursor(), reason);
    }

    /** Returns the offset after the record, or after the gap in which it lies. */
    private long redeliver(long offset) throws Exception {
        StoredRecord record;
        try (LogReader one = walnut.read(name(), ReadOptions.from(offset).max(1))) {
            record = one.next();
        } catch (WalnutException.OffsetTrimmed e) {
            return skipRedeliveries(offset, e.startOffset(), e);
        } catch (WalnutException.ChecksumMismatch e) {
            if (!e.isLossAccepted()) {
                throw e;
            }
            return skipRedeliveries(offset, e.endOffset(), e);
        }
        if (record != null && record.offset() == offset) {
            processor.redeliver(record);
        } else {
            processor.skipRedeliveries(offset, offset + 1); // a compaction has removed it
        }
        return offset + 1;
    }

    private long skipRedeliveries(long offset, long endOffset, WalnutException reason) {
        processor.skipRedeliveries(offset, endOffset);
        onFailure.accept(reason);
        return endOffset;
    }

    private AdminCalls.Leased renew() {
        AdminCalls.Leased renewed = walnut.admin.lease(
                name(), lease.cursor(), lease.owner(), duration, lease.epoch(), progress.readsWholeTopicOf(name()));
        nextRedelivery = firstRedelivery(renewed);
        return renewed;
    }

    /** Processes the records, and waits for the rest of the group at each boundary. */
    private void process(LogReader tail, List<StoredRecord> records) throws Exception {
        for (List<StoredRecord> rest = records; !rest.isEmpty() && isWorking(); ) {
            long offset = rest.get(0).offset();
            if (offset >= limit || tail.lastBoundary() > lastBoundary) {
                skipTo(offset);
                limit = progress.awaitTurn(name(), offset, stopped, onFailure);
                lastBoundary = tail.lastBoundary();
            }
            List<StoredRecord> part = TopicBoundaries.below(limit, rest);
            processor.process(part);
            rest = rest.subList(part.size(), rest.size());
        }
    }

    /** Moves the cursor past compacted and aborted records, because other partitions may wait for it to reach a boundary. */
    private void skipTo(long offset) {
        if (isWorking() && offset > processor.cursor()) {
            processor.skipTo(offset);
        }
    }

    /** Processes the records before a gap, and continues behind it. */
    private void skipGap(LogReader tail, List<StoredRecord> before, long endOffset, WalnutException gap)
            throws Exception {
        process(tail, before);
        if (isWorking()) {
            processor.skipTo(endOffset);
            onFailure.accept(gap);
        }
    }

    private void reportLost() {
        try {
            processor.callListener(listener -> listener.lost(name()));
        } catch (Exception | Error e) {
            onFailure.accept(e);
        }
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

    /** Reports a call of the handler or the listener that has not returned within a time. */
    void reportIfSlowerThan(Duration time) {
        BatchProcessor.Call call = processor.call();
        Duration running = call == null ? Duration.ZERO : Duration.ofNanos(System.nanoTime() - call.beganNanos());
        if (call != null && processor.isCalling() && running.compareTo(time) > 0) {
            reports.add(
                    lease,
                    call.offset(),
                    call.records(),
                    "SlowHandler",
                    "the handler has not finished after " + running.toSeconds() + " s");
        }
        Duration listening = processor.listening();
        if (listening.compareTo(time) > 0) {
            reports.add(
                    lease,
                    nextOffset(),
                    0,
                    "SlowHandler",
                    "the listener has not finished after " + listening.toSeconds() + " s");
        }
    }

    /**
     * Extends the lease, stores the progress of a running handler, and stops the work if either fails. A handler keeps the lease even after
     * a stop, or another worker would get its record while it runs.
     */
    CompletableFuture<?> extend() {
        if (!isWorking() && !processor.isCalling()) {
            return CompletableFuture.completedFuture(null);
        }
        Runnable extend = () -> {
            AdminCalls.Leased unused = renew();
            processor.storeFinishedBesideCall();
        };
        return walnut.async.run(extend).exceptionally(failure -> {
            boolean unexpected = isWorking();
            stop();
            if (unexpected) {
                onFailure.accept(Objects.requireNonNullElse(failure.getCause(), failure));
            }
            return null;
        });
    }

    /** Takes no more records. The lease is released when the results of a running handler are stored. */
    void stop() {
        stopped.countDown();
        LogReader open = reader;
        if (open != null) {
            open.close();
        }
    }

    /** Interrupts the handler, unless it is the caller. */
    void interrupt() {
        if (!thread.equals(Thread.currentThread())) {
            thread.interrupt();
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
