package io.walnut.wal.internal.engine;

import io.walnut.wal.Durability;
import io.walnut.wal.WalException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.io.DurableWrites;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The sync thread, {@code wal-sync}. It writes batches that were only enqueued, retries work that failed on a full disk, and
 * rolls segments by age. This class also has the task of the interval policy's timer. {@link #syncLoop} and {@link
 * #syncByTimer} run without the mutex, and the other methods are called with it.
 */
final class SyncThread {
    private static final Logger LOG = LoggerFactory.getLogger(SyncThread.class);
    private static final long LINGER_NANOS = 1_000_000;
    private static final long RETRY_NANOS = 500_000_000;
    private static final long AGE_CHECK_NANOS = 1_000_000_000;

    /** Seals the active segment if it is still too old when the change runs. */
    @FunctionalInterface
    interface RollByAge {
        void run() throws WalException;
    }

    private final EngineState state;
    private final SegmentFiles files;
    private final WriteGroups groups;
    private final SegmentRoller roller;
    private final DurableNotifier notifier;
    private final GroupWriter writer;
    private final RollByAge rollByAge;
    private final boolean syncsEach;
    private @Nullable Thread thread; // while it runs
    private boolean sleeping; // checks for enqueued batches only when it is woken
    private boolean wroteJustNow;

    SyncThread(
            EngineState state,
            SegmentFiles files,
            WriteGroups groups,
            SegmentRoller roller,
            DurableNotifier notifier,
            GroupWriter writer,
            RollByAge rollByAge) {
        this.state = state;
        this.files = files;
        this.groups = groups;
        this.roller = roller;
        this.notifier = notifier;
        this.writer = writer;
        this.rollByAge = rollByAge;
        this.syncsEach = state.options.durability() instanceof Durability.Sync;
    }

    /** Starts the sync thread. Called without the mutex, before the log is used. */
    void start() throws WalException {
        DurableWrites writes;
        try {
            writes = state.storage.durableWrites(state.options.writesInFlight());
        } catch (IOException e) {
            throw new WalIoException("cannot write to " + state.storage.describe() + ": " + e, e);
        }
        Thread own = Thread.ofPlatform().daemon().name("wal-sync").unstarted(() -> syncLoop(writes));
        thread = own;
        try {
            own.start();
        } catch (Error e) { // the process cannot create another thread
            thread = null;
            close(writes);
            throw e;
        }
    }

    /** Whether the sync thread still runs, and is not the calling one. */
    boolean runsInAnotherThread() {
        return thread != null && !thread.equals(Thread.currentThread());
    }

    private void close(DurableWrites writes) {
        try {
            writes.close();
        } catch (IOException e) {
            LOG.warn("closing the writes to {}: {}", state.storage.describe(), e.getMessage());
        }
    }

    /**
     * Called after an append that no thread waits for. Waking a thread costs more than an append. If the policy is not to sync
     * each append, the thread is left to poll until a group is full.
     */
    void wakeForBatch() {
        if (syncsEach || sleeping || !groups.nextGathers()) {
            state.work.signal();
        }
    }

    private void syncLoop(DurableWrites writes) {
        try {
            loop(new WritePipeline(state, groups, writer, writes));
        } catch (WalException e) {
            LOG.debug("the sync thread ends: {}", e.getMessage());
        } finally {
            close(writes);
            state.mutex.lock();
            try {
                thread = null;
                state.changed.signalAll();
                if (state.lifecycle.failure() != null && !writer.hasThreadsWriting()) {
                    notifier.notifyListeners(); // the thread that poisoned the log left this to the writing one
                }
            } finally {
                state.mutex.unlock();
            }
        }
    }

    private void loop(WritePipeline pipeline) throws WalException {
        state.mutex.lock();
        try {
            writer.use(pipeline);
            while (!state.lifecycle.isClosed() && state.lifecycle.failure() == null) {
                if (!(syncsEach ? pipeline.step() : writeSequentially())) {
                    otherWork();
                }
            }
        } catch (RuntimeException | Error e) {
            throw writer.defect(e);
        } finally {
            state.mutex.unlock();
        }
    }

    /** For policies that do not sync each write. Returns whether there was something to write. */
    private boolean writeSequentially() throws WalException {
        if (writer.mayWrite(false)) {
            if (linger()) {
                writer.writeDue();
                wroteJustNow = true;
            }
        } else if (writer.wantsSync() && writer.mayWrite(true)) {
            writer.write(true);
        } else if (wroteJustNow) {
            wroteJustNow = false;
            awaitWork(LINGER_NANOS); // usually more batches come, which then need no signal
        } else {
            return false;
        }
        return true;
    }

    private void otherWork() throws WalException {
        if (files.isSealingBehind() || files.next().failure() != null) {
            retryLater();
        } else if (roller.ages()) {
            rollIfOld();
        } else {
            sleep(Long.MAX_VALUE);
        }
    }

    /** Waits for more batches, which makes fewer writes. Returns false if they were written meanwhile. */
    private boolean linger() {
        long nanos = LINGER_NANOS;
        while (nanos > 0 && writer.mayLinger() && writer.mayWrite(false) && !state.lifecycle.isClosed()) {
            nanos = awaitWork(nanos);
        }
        return writer.mayWrite(false);
    }

    /** Sleeps until it is woken or the time is over. Returns the nanoseconds that are left. */
    private long sleep(long nanos) {
        sleeping = true;
        try {
            return awaitWork(nanos);
        } finally {
            sleeping = false;
        }
    }

    @SuppressWarnings("WaitNotInLoop") // the callers loop
    private long awaitWork(long nanos) {
        try {
            return state.work.awaitNanos(nanos);
        } catch (InterruptedException e) {
            LOG.debug("unexpected interrupt of the sync thread", e);
            return nanos;
        }
    }

    /** Repeats what failed in the background, usually because of a full disk. */
    private void retryLater() {
        if (sleep(RETRY_NANOS) > 0
                || state.lifecycle.isClosed()
                || state.lifecycle.failure() != null
                || files.isBusy()) {
            return;
        }
        if (files.isSealingBehind()) {
            files.sealFullInBackground();
        }
        files.prepareAhead();
    }

    /** For the timer of the interval policy. */
    void syncByTimer() {
        state.mutex.lock();
        try {
            if (!state.lifecycle.isClosed()
                    && state.lifecycle.failure() == null
                    && state.tail.durableLsn() < state.tail.endLsn()) {
                writer.await(state.tail.endLsn() - 1, true);
            }
        } catch (WalException e) {
            LOG.debug("a sync by time failed: {}", e.getMessage());
        } catch (RuntimeException | Error e) {
            // The executor would cancel the timer in silence, and appends would no longer be synced in time.
            WalException _ = writer.defect(e);
            state.writers().notifyUnlessWriting();
        } finally {
            state.mutex.unlock();
        }
    }

    /** Waits until the active segment is old, and seals it. Returns early if there is other work. */
    private void rollIfOld() {
        long nanos = roller.nanosToLive();
        if (nanos > 0) {
            sleep(Math.min(nanos, AGE_CHECK_NANOS));
            return;
        }
        state.mutex.unlock();
        try {
            rollByAge.run();
        } catch (WalException e) {
            LOG.warn("a roll by age: {}", e.getMessage());
        } finally {
            state.mutex.lock();
        }
        if (roller.isOld()) {
            files.markSealingBehind(); // so that it is tried again, but not at once
        }
    }
}
