package io.walnut.client;

import io.walnut.client.ProducerSession.AfterFailure;
import io.walnut.protocol.v1.AppendStreamResponse;
import io.walnut.protocol.v1.ProducerStamp;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Takes batches for one log from any thread, bounds how many are in flight, and completes their futures. A
 * {@link ProducerSession} sends them and decides how each of them ends.
 *
 * <p>Thread-safe. One lock guards the pipeline and its session; it is never held while a future completes.
 */
final class AppendPipeline implements AppendCall.Listener {
    private final String log;
    private final ClusterAccess cluster;
    private final AppenderOptions options;
    private final ScheduledExecutorService timer;
    private final AtomicReference<@Nullable Runnable> alarm = new AtomicReference<>();
    private final ReentrantLock lock = new ReentrantLock();

    // Guarded by the lock.
    private final PendingBatches pending;
    private final WaitingLine waitingForRoom = new WaitingLine(lock);
    private final Completions completions = new Completions(lock);
    private final ProducerSession session;

    /** Written under the lock, but read without it for every record. */
    private volatile boolean closed;

    AppendPipeline(
            String log,
            ClusterAccess cluster,
            ScheduledExecutorService timer,
            AppenderOptions options,
            AfterFailure afterFailure,
            AbandonedProducers abandoned,
            PendingBatches pending) {
        this.log = log;
        this.cluster = cluster;
        this.options = options;
        this.timer = timer;
        this.pending = pending;
        this.session = new ProducerSession(
                log, cluster, timer, afterFailure, abandoned, this, pending, completions, waitingForRoom);
    }

    /**
     * Takes a batch. Blocks until there is room for it in flight.
     *
     * @param batch its deadline includes the wait for room, and may be earlier than that of a batch before it
     * @return false if the pipeline has been closed
     * @throws WalnutException the failure that has stopped this pipeline; Overloaded if there was no room by the deadline;
     *     Interrupted if the thread was interrupted while it waited
     */
    boolean submit(PendingBatch batch) {
        lock.lock();
        try {
            int bytes = batch.bytes();
            if (!waitingForRoom.isEmpty() || !needsNoWait(bytes)) {
                awaitRoom(waitingForRoom, () -> needsNoWait(bytes), batch.deadline);
            }
            if (closed) {
                return false;
            }
            WalnutException failed = session.failure();
            if (failed != null) {
                throw failed;
            }
            session.add(batch);
            return true;
        } finally {
            if (needsNoWait(0)) {
                waitingForRoom.changed();
            }
            lock.unlock();
            completions.run();
        }
    }

    private boolean needsNoWait(int bytes) {
        return session.failure() != null || closed || hasRoom(bytes);
    }

    /**
     * Takes a batch if there is room for it now. Neither blocks nor completes any future, so the caller may hold a lock. After
     * releasing it, the caller must call {@link #runCompletions}.
     *
     * @return false if there is no room, or if this pipeline takes no more batches
     */
    boolean offer(PendingBatch batch) {
        lock.lock();
        try {
            if (!takes(batch.bytes())) {
                return false;
            }
            batch.trace(cluster.tracer(), log, true);
            session.add(batch);
            return true;
        } finally {
            lock.unlock();
        }
    }

    /** Returns whether {@link #offer} would take a batch of this size now. */
    boolean takes(int bytes) {
        lock.lock();
        try {
            return session.failure() == null && !closed && hasRoom(bytes);
        } finally {
            lock.unlock();
        }
    }

    /** Completes the futures of the batches that have ended. */
    void runCompletions() {
        completions.run();
    }

    private boolean hasRoom(int bytes) {
        int size = pending.size();
        return size == 0
                || (size < options.maxBatchesInFlight() && pending.bytes() + bytes <= options.maxBytesInFlight());
    }

    /**
     * Waits in a line until it is this thread's turn and {@code ready} returns true. The caller must hold the lock of the line.
     *
     * @throws WalnutException Overloaded at the deadline; Interrupted if the thread is interrupted
     */
    void awaitRoom(WaitingLine line, BooleanSupplier ready, Deadline end) {
        try {
            if (!line.await(ready, end)) {
                throw noRoom();
            }
        } catch (InterruptedException e) {
            throw Errors.interrupted("log '" + log + "': waiting for room in flight", false, e);
        }
    }

    private WalnutException noRoom() {
        lock.lock();
        try {
            return Errors.overloaded("log '" + log + "': " + pending.size() + " batches with " + pending.bytes()
                    + " bytes are in flight; no room within the deadline");
        } finally {
            lock.unlock();
        }
    }

    ClientClock clock() {
        return cluster.clock();
    }

    /** Returns the deadline of a batch that is added now. */
    Deadline newDeadline() {
        return cluster.newDeadline();
    }

    /** Returns the number of records that the producer appended before it was opened. */
    long resumedAt() {
        return pending.resumedAt();
    }

    /** Returns how many records of an appender were appended. The caller has closed this pipeline, so it no longer changes. */
    long resolve() {
        ProducerStamp failed = pending.firstFailed();
        if (failed == null || !pending.isUnsettled()) {
            return pending.acknowledgedRecords();
        }
        return pending.acknowledgedRecords() + new Attempts(log, failed).resolve(cluster, newDeadline());
    }

    String log() {
        return log;
    }

    /** Returns whether nothing is in flight. Futures of batches that have ended may not be complete yet. */
    boolean isIdle() {
        return pending.isEmpty();
    }

    /** Returns the failure that has stopped this pipeline, or null. */
    @Nullable
    WalnutException failure() {
        return session.failure();
    }

    /** Returns whether this pipeline was closed, by its appender or together with the client. */
    boolean isClosed() {
        return closed;
    }

    /** Waits until the batch has ended. Does not throw its failure; see {@link #failure}. */
    void await(CompletableFuture<Appended> batch) {
        try {
            clock().get(batch);
        } catch (InterruptedException e) {
            throw Errors.interrupted("log '" + log + "': waiting for what is in flight", true, e);
        } catch (ExecutionException e) {
            // The batch has ended, which is all that matters here.
        }
    }

    /** Closes this pipeline without waiting for what is in flight: batches that were sent have an unknown outcome. */
    void close() {
        locked(() -> {
            closed = true;
            session.close();
            waitingForRoom.changed();
        });
        ring();
    }

    /** Runs an action after a time, or when this pipeline is closed. Has no effect while an earlier alarm is set. */
    void setAlarm(long nanos, Runnable action) {
        if (!closed && alarm.compareAndSet(null, action)) {
            try {
                ScheduledFuture<?> unused = timer.schedule(this::ring, nanos, TimeUnit.NANOSECONDS);
            } catch (RejectedExecutionException e) {
                // The client is being closed, and this pipeline with it.
            }
        }
    }

    boolean hasAlarm() {
        return alarm.get() != null;
    }

    private void ring() {
        Runnable action = alarm.getAndSet(null);
        if (action != null) {
            action.run();
        }
    }

    /**
     * Closes this pipeline if it has been idle for the given time, and returns whether it did. A pipeline with an unknown outcome
     * stays open, because the next append of the same producer settles it.
     *
     * @param onClosed runs before any other thread can find this pipeline closed
     */
    boolean closeIfIdle(long idleNanos, Consumer<PendingBatches> onClosed) {
        lock.lock();
        try {
            if (pending.isUnsettled() || pending.emptyForNanos() < idleNanos || !waitingForRoom.isEmpty()) {
                return false;
            }
            onClosed.accept(pending);
            closed = true;
            session.hangUp();
            return true;
        } finally {
            lock.unlock();
        }
    }

    /** Enforces the deadlines of the batches and the time limit of a silent stream. To be called every few milliseconds. */
    void tick() {
        locked(session::checkTimeouts);
    }

    /** Fails everything in flight, as the end of a stream for good does. */
    void fail(WalnutException cause) {
        locked(() -> session.failAll(cause));
    }

    /** Continues after the pause that follows a broken stream. */
    void pauseEnded() {
        locked(session::pauseEnded);
    }

    @Override
    public void answered(AppendCall from, AppendStreamResponse response) {
        locked(() -> session.answered(from, response));
    }

    @Override
    public void ended(AppendCall from, WalnutException failed, String leaderAddress) {
        locked(() -> session.ended(from, failed, leaderAddress));
    }

    /** Runs the action with the lock held, and then, without it, completes the futures of the batches that have ended. */
    private void locked(Runnable action) {
        lock.lock();
        try {
            action.run();
        } finally {
            lock.unlock();
            completions.run();
        }
    }
}
