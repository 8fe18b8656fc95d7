package io.walnut.client;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Appends a stream of records to one log, in order. Obtained from {@link Walnut#appender(String)}.
 *
 * <pre>{@code
 * try (Appender appender = walnut.appender("orders")) {
 *     for (byte[] order : orders) {
 *         appender.add(order);
 *     }
 * } // waits until all records are acknowledged
 * }</pre>
 *
 * <p>An appender gathers records into batches and keeps many batches in flight. It sends a batch when the batch is full, or if
 * nothing is in flight and its linger is over. Adding records blocks while too much is in flight ({@link AppenderOptions}).
 *
 * <p>A record is safe once it is acknowledged, that is, synced to the disks of a majority of the nodes. To wait for that, call
 * {@link #flush} or {@link #close}, or use the future of {@link #addAsync}. Retries never duplicate a record. If a batch fails
 * for good, the appender stops, and all later calls throw that failure. The acknowledged records are then a prefix of those
 * added, without a gap. Later records may have been appended; {@link #resolve} settles whether they were.
 *
 * <p>An appender is thread-safe. Always close it: otherwise records may be lost, and failures go unnoticed.
 *
 * <p>If an appender fails with an unknown outcome and is not resolved, the outcome becomes final when the next appender that the same
 * client opens on that log gets its first acknowledgement. If several appenders have failed, each new one does this for one of them,
 * beginning with the latest.
 */
public final class Appender implements AutoCloseable {
    private static final int SMALLEST_BUFFER_BYTES = 256;

    private final AppendPipeline pipeline;
    private final StateVersionCheck versions;
    private final AppenderOptions options;
    private final Consumer<Appended> onAcknowledged;
    private final Runnable onClose;
    private final ReentrantLock lock = new ReentrantLock();
    private final AtomicLong acknowledgedRecords = new AtomicLong();
    private volatile long nextOffset = -1;

    // Guarded by the lock, which is never held while a thread waits or a caller's function runs.

    /** Threads that wait for capacity. They also wake up when this appender ends. */
    private final WaitQueue waiters = new WaitQueue(lock);

    /** The batch that records are added to. */
    private OpenBatch open = new OpenBatch(SMALLEST_BUFFER_BYTES);

    /** The condition of the next batch that is sent. */
    private AppendCondition condition;

    /** Completes when the batch that was sent last, and thus every batch before it, has ended and its callbacks have run. */
    private CompletableFuture<Appended> lastSent = CompletableFuture.completedFuture(null);

    /** True once a method of this appender has thrown the failure that stopped it. */
    private boolean failureSeen;

    /** True if this appender was aborted with something in flight. */
    private boolean abandoned;

    private boolean closed;

    Appender(
            AppendPipeline pipeline,
            StateVersionCheck versions,
            AppenderOptions options,
            Consumer<Appended> onAcknowledged,
            Runnable onClose) {
        this.pipeline = pipeline;
        this.versions = versions;
        this.options = options;
        this.onAcknowledged = onAcknowledged;
        this.onClose = UnclosedAppender.watch(this, pipeline, onClose);
        this.condition = options.condition();
    }

    /**
     * Adds a record. It is not yet acknowledged when this method returns. Blocks while too much is in flight.
     *
     * <p>If this method throws, the record has not been added. Records added before are not affected.
     *
     * @throws WalnutException the failure that has stopped this appender
     * @throws WalnutException.RecordTooLarge if no cluster accepts a record of this size. The appender remains usable
     * @throws WalnutException.Overloaded if there was no capacity by the deadline of the client. The appender remains usable
     * @throws WalnutException.Interrupted if the thread is interrupted and would have to wait. The appender remains usable
     * @throws IllegalStateException if this appender or its client is closed
     */
    public void add(Record record) {
        versions.checkDueTime(record);
        lockWithCapacity(record.contentBytes());
        try {
            open.encoder.add(record);
            sendIfDue();
        } finally {
            unlock();
        }
    }

    /**
     * Adds a record like {@link #add(Record)}, and returns a future that completes with its offset when it is acknowledged.
     *
     * <p>The future fails if the batch of the record fails, or is never sent because of an earlier failure or {@link #abort}.
     * Functions that depend on the future must not block; see {@link Walnut#appendAsync}.
     *
     * @throws WalnutException as {@link #add(Record)}
     * @throws IllegalStateException if this appender or its client is closed
     */
    public CompletableFuture<Appended> addAsync(Record record) {
        versions.checkDueTime(record);
        lockWithCapacity(record.contentBytes());
        try {
            open.encoder.add(record);
            CompletableFuture<Appended> acknowledged = open.acknowledgementOfLast();
            sendIfDue();
            return acknowledged;
        } finally {
            unlock();
        }
    }

    /** Adds a record with only a value, like {@link #add(Record)}. The bytes are copied. */
    public void add(byte[] value) {
        add(value, 0, value.length);
    }

    /** Adds a record whose value is {@code length} bytes of an array, like {@link #add(Record)}. The bytes are copied. */
    public void add(byte[] source, int from, int length) {
        // First, because a failure while the record is being encoded would leave a part of it in the batch.
        int unused = Objects.checkFromIndexSize(from, length, source.length);
        lockWithCapacity(length);
        try {
            open.encoder.add(source, from, length);
            sendIfDue();
        } finally {
            unlock();
        }
    }

    /**
     * Appends records as one atomic batch of their own, behind all records added before. Blocks while too much is in flight.
     *
     * @param records one or more records; they are encoded before this method returns
     * @return a future that completes when the batch is acknowledged. Functions that depend on it must not block; see
     *     {@link Walnut#appendAsync}
     * @throws WalnutException as {@link #add(Record)}
     * @throws IllegalStateException if this appender or its client is closed
     */
    public CompletableFuture<Appended> append(Record... records) {
        if (records.length == 0) {
            throw ClientErrors.invalid("a batch must have at least one record");
        }
        versions.checkDueTimes(records);
        OpenBatch batch = new OpenBatch(0);
        for (Record record : records) {
            batch.encoder.add(record);
        }
        batch.encoder.checkSize();
        lock.lock();
        try {
            while (true) {
                awaitCapacity(this::check, () -> trySend() && pipeline.takes(batch.encoder.size()));
                CompletableFuture<Appended> future = offer(batch);
                if (future != null) {
                    return future;
                }
                // The pipeline has just stopped; the next round throws the reason.
            }
        } finally {
            unlock();
        }
    }

    /**
     * Waits until all records added before this call are acknowledged.
     *
     * @throws WalnutException the failure that has stopped this appender
     * @throws WalnutException.Interrupted if the thread is interrupted while it waits. The appender remains usable
     * @throws IllegalStateException if this appender or its client is closed
     */
    public void flush() {
        OpenBatch added = locked(() -> open);
        awaitAcknowledged(this::check, () -> open != added || trySend(), true);
    }

    /**
     * Waits until the open batch has been sent, and until everything that was sent has ended.
     *
     * @param check as in {@link #awaitCapacity}
     * @param sent sends the open batch if there is capacity, and returns whether that is done
     * @param failAgain whether to throw the failure of this appender even if a method has already thrown it
     */
    private void awaitAcknowledged(Runnable check, BooleanSupplier sent, boolean failAgain) {
        CompletableFuture<Appended> last;
        lock.lock();
        try {
            awaitCapacity(check, sent);
            last = lastSent;
        } finally {
            unlock();
        }
        pipeline.await(last);
        lock.lock();
        try {
            if (failAgain || !failureSeen) {
                throwFailure();
            }
        } finally {
            unlock();
        }
    }

    /**
     * Returns whether the outcome of every record is known: each one is either acknowledged or certainly not appended. Unlike
     * {@link #flush}, this method does not wait.
     */
    public boolean settled() {
        return locked(() -> {
            WalnutException failure = pipeline.failure();
            return !abandoned
                    && pipeline.isIdle()
                    && (failure != null || open.encoder.count() == 0)
                    && (failure == null || !failure.mayHaveBeenApplied());
        });
    }

    /** Returns how many records earlier appenders of the same producer have appended ({@link Walnut#resume}). */
    public long resumedAt() {
        return pipeline.resumedAt();
    }

    /** Returns the number of records acknowledged so far. */
    public long acknowledgedRecords() {
        return acknowledgedRecords.get();
    }

    /** Returns the offset after the last acknowledged record, or -1 before the first acknowledgement. */
    public long nextOffset() {
        return nextOffset;
    }

    /**
     * Waits until all records are acknowledged, and ends this appender. Has no effect if it is closed already.
     *
     * @throws WalnutException the failure that has stopped this appender, unless a method has already thrown it
     * @throws WalnutException.Interrupted if the thread is interrupted and would have to wait. The appender then ends as by
     *     {@link #abort}
     */
    @Override
    public void close() {
        lock.lock();
        try {
            if (closed) {
                return;
            }
            closed = true;
            // Threads that still wait to add something now fail.
            waiters.changed();
        } finally {
            unlock();
        }
        try {
            awaitAcknowledged(
                    () -> {
                        if (open.encoder.count() > 0 && pipeline.isClosed() && pipeline.failure() == null) {
                            throw ended();
                        }
                    },
                    () -> pipeline.failure() != null || trySend(),
                    false);
        } finally {
            end();
        }
    }

    /** Ends this appender without waiting. The outcome of records in flight is unknown; unsent ones are not appended. */
    public void abort() {
        lock.lock();
        try {
            closed = true;
            abandoned |= !pipeline.isIdle();
            waiters.changed();
        } finally {
            unlock();
        }
        end();
    }

    /**
     * Ends this appender like {@link #abort}, and returns how many of its records were appended. These are the first ones added;
     * the others never will be. Fails like {@link Walnut#resolve}, and may be repeated.
     */
    public long resolve() {
        abort();
        return pipeline.resolve();
    }

    private void end() {
        pipeline.close();
        onClose.run();
        failOpen(ClientErrors.unavailable("the appender was closed before the record was sent", null));
    }

    /** Fails the records of the open batch, which will never be sent. */
    private void failOpen(WalnutException cause) {
        locked(this::replaceOpen).ended(null, cause);
    }

    /** Begins another batch, and returns the one that was open. */
    private OpenBatch replaceOpen() {
        OpenBatch before = open;
        open = new OpenBatch(SMALLEST_BUFFER_BYTES);
        return before;
    }

    private <T> T locked(Supplier<T> action) {
        lock.lock();
        try {
            return action.get();
        } finally {
            lock.unlock();
        }
    }

    private void check() {
        if (closed) {
            throw ended();
        }
        throwFailure();
        if (pipeline.isClosed()) {
            throw ended();
        }
    }

    private static IllegalStateException ended() {
        return new IllegalStateException("this appender is closed");
    }

    private void throwFailure() {
        WalnutException failure = pipeline.failure();
        if (failure != null) {
            failureSeen = true;
            throw failure;
        }
    }

    /**
     * Takes the lock as soon as there is capacity in the open batch for a record of this size. If that fails, nothing has been added.
     *
     * <p>A record that would make the open batch too large goes into the next one. So if the cluster refuses it for its size, the
     * smaller records before it are not refused with it.
     */
    private void lockWithCapacity(long bytes) {
        lock.lock();
        try {
            check();
            if (!waiters.isEmpty() || !open.hasCapacity(bytes, options)) {
                awaitCapacity(this::check, () -> open.hasCapacity(bytes, options) || trySend());
            }
        } catch (RuntimeException | Error e) {
            lock.unlock();
            throw e;
        }
    }

    private void unlock() {
        // If the client was closed with nothing in flight, no answer will end the open batch. Nothing is added to it
        // any more, but it stays in place, so that close() still reports its records.
        OpenBatch unsent = pipeline.isClosed() && pipeline.failure() == null ? open : null;
        lock.unlock();
        pipeline.runCompletions();
        if (unsent != null) {
            unsent.ended(null, ClientErrors.unavailable("the client was closed before the record was sent", null));
        }
    }

    /**
     * Waits until {@code done} returns true, and releases the lock meanwhile. It is evaluated again after each answer of the
     * cluster.
     *
     * @param check called before {@code done}; throws if there is no point in waiting any longer
     */
    private void awaitCapacity(Runnable check, BooleanSupplier done) {
        BooleanSupplier ready = () -> {
            do {
                check.run();
                if (done.getAsBoolean()) {
                    return true;
                }
                // With nothing in flight, no answer would end the wait. Now there is capacity, or check() throws the
                // reason.
            } while (pipeline.isIdle());
            return false;
        };
        pipeline.awaitCapacity(waiters, ready, pipeline.newDeadline());
        waiters.changed();
    }

    /** Sends the open batch if waiting for another record would only delay it. */
    private void sendIfDue() {
        long lingerNanos = open.lingerNanos(options, pipeline.clock());
        if (open.isFull(options) || (lingerNanos <= 0 && pipeline.isIdle())) {
            boolean unused = trySend();
        } else if (lingerNanos > 0) {
            pipeline.setAlarm(lingerNanos, () -> answered(null));
        }
    }

    /** Sends the open batch if there is capacity for it. Returns whether the open batch is then empty. */
    private boolean trySend() {
        OpenBatch full = open;
        int size = full.encoder.size();
        if (full.encoder.count() == 0) {
            return true;
        }
        if (!pipeline.takes(size) || offer(full) == null) {
            return false;
        }
        // A buffer for a full batch would be wasteful if only single records are added, so the last batch is the guide.
        open = new OpenBatch(Math.max(SMALLEST_BUFFER_BYTES, size + size / 8));
        return true;
    }

    /** Hands a batch to the pipeline. Returns null if that does not take it. */
    private @Nullable CompletableFuture<Appended> offer(OpenBatch full) {
        PendingBatch batch = new PendingBatch(full.encoder.finish(), condition, pipeline.newDeadline());
        // Attached before the batch is sent. If the batch had already ended, this function would run here, with the
        // lock held.
        CompletableFuture<Appended> future = batch.future.whenComplete((appended, failure) -> {
            full.ended(appended, failure);
            answered(appended);
        });
        if (!pipeline.offer(batch)) {
            return null;
        }
        lastSent = future;
        condition = condition.after(batch.batch.getCount());
        // A copy, because a caller may complete or cancel it, which must not affect the threads that wait for lastSent.
        return future.copy();
    }

    /** Called without the lock when a batch has ended. The argument is null if it failed, or if a linger is over. */
    private void answered(@Nullable Appended appended) {
        try {
            if (appended != null) {
                nextOffset = appended.nextOffset();
                acknowledgedRecords.addAndGet(appended.count());
                onAcknowledged.accept(appended);
            }
        } catch (RuntimeException | Error e) { // it would fail the future of a batch that was appended
            LoggerFactory.getLogger(Walnut.class)
                    .warn("log={}: the listener for acknowledgements threw an exception", pipeline.log(), e);
        } finally {
            lock.lock();
            try {
                sendIfDue();
                waiters.changed();
            } finally {
                unlock();
            }
            WalnutException failure = pipeline.failure();
            if (failure != null) {
                failOpen(ClientErrors.unavailable("an earlier batch failed: " + failure.getMessage(), failure));
            }
        }
    }
}
