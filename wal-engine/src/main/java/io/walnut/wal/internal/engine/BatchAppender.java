package io.walnut.wal.internal.engine;

import io.walnut.wal.BatchTooLargeException;
import io.walnut.wal.Durability;
import io.walnut.wal.WalException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalObserver;
import io.walnut.wal.WalStorageFullException;
import io.walnut.wal.internal.format.BatchRecords;
import io.walnut.wal.io.StorageFullException;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * Accepts batches: compresses them, waits for space, assigns their LSNs and puts them into a group, which {@link GroupWriter}
 * writes. Its methods that are not private are called without the mutex.
 */
final class BatchAppender {
    private final EngineState state;
    private final SegmentFiles files;
    private final WriteGroups groups;
    private final SegmentRoller roller;
    private final DurableNotifier notifier;
    private final GroupWriter writer;
    private final SyncThread syncThread;
    private final BatchCompressor compressor;
    private final boolean syncsEach;
    private final WalObserver observer;
    private final boolean observed;

    BatchAppender(
            EngineState state,
            SegmentFiles files,
            WriteGroups groups,
            SegmentRoller roller,
            DurableNotifier notifier,
            GroupWriter writer,
            SyncThread syncThread) {
        this.state = state;
        this.files = files;
        this.groups = groups;
        this.roller = roller;
        this.notifier = notifier;
        this.writer = writer;
        this.syncThread = syncThread;
        this.compressor = new BatchCompressor(state.options);
        this.syncsEach = state.options.durability() instanceof Durability.Sync;
        this.observer = state.options.observer();
        this.observed = !observer.equals(WalObserver.NONE);
    }

    /** Appends and waits as long as the policy promises. Returns the first LSN. */
    long append(BatchRecords batch) throws WalException {
        return append(batch, syncsEach);
    }

    /** Appends and waits until the batch is durable, or only written. */
    long append(BatchRecords batch, boolean durably) throws WalException {
        long start = observed ? System.nanoTime() : 0;
        long lsn = takeAndLock(batch);
        long encoded = observed ? System.nanoTime() : 0;
        int records = batch.count();
        long bytes = batch.encodedBytes();
        writer.awaitAndUnlock(lsn + records - 1, durably);
        if (observed) {
            observer.appended(records, bytes, encoded - start, System.nanoTime() - start);
        }
        return lsn;
    }

    /** Appends without waiting. The sync thread writes the batch. */
    long enqueue(BatchRecords batch) throws WalException {
        long lsn = takeAndLock(batch);
        try {
            syncThread.wakeForBatch();
            return lsn;
        } finally {
            state.mutex.unlock();
        }
    }

    /** Appends without waiting. The caller writes the batch later. */
    long stage(BatchRecords batch) throws WalException {
        long lsn = takeAndLock(batch);
        writer.window.staged();
        state.mutex.unlock();
        return lsn;
    }

    /** Appends without waiting. The future completes when the batch is durable, or only written. */
    CompletableFuture<Long> enqueue(BatchRecords batch, boolean durably) throws WalException {
        long lsn = takeAndLock(batch);
        try {
            CompletableFuture<Long> future = notifier.pending().add(lsn, lsn + batch.count(), durably);
            state.work.signal();
            return future;
        } finally {
            state.mutex.unlock();
        }
    }

    /** Called when the log is closed. */
    void close() {
        compressor.close();
    }

    /** The mutex is held on return, unless this fails. */
    private long takeAndLock(BatchRecords batch) throws WalException {
        BatchCompressor.Work compressed = compressor.begin(batch);
        if (!state.mutex.tryLock()) {
            state.mutex.lock();
            state.counters.contended();
        }
        try {
            return gather(batch);
        } catch (WalException | RuntimeException | Error e) {
            state.mutex.unlock();
            throw e;
        } finally {
            if (compressed != null) {
                compressor.end(batch, compressed);
            }
        }
    }

    /** Puts a batch into a group and assigns its LSNs. Waits for space in memory and in the segments. */
    private long gather(BatchRecords batch) throws WalException {
        if (batch.count() == 0) {
            throw new IllegalArgumentException("an empty batch cannot be appended");
        }
        if (batch.encodedBytes() > state.options.maxBatchBytes()) {
            throw new BatchTooLargeException(batch.encodedBytes(), state.options.maxBatchBytes());
        }
        state.lifecycle.checkOpen();
        WriteGroup group;
        long heldBackSince = 0;
        while (notifier.blocksAppends()
                || !hasSpace(batch.storedBytes())
                || (group = groups.forBatch(batch.storedBytes())) == null) {
            state.counters.heldBack();
            if (observed && heldBackSince == 0) {
                heldBackSince = System.nanoTime();
            }
            if (!notifier.blocksAppends() && writer.mayWrite(false)) {
                writer.writeDue();
            } else if (!writer.endOwnWrite()) {
                state.changed.awaitUninterruptibly();
            }
            state.lifecycle.checkOpen();
        }
        if (batch.count() > Long.MAX_VALUE - state.tail.endLsn()) {
            throw new IllegalStateException("the log in " + state.storage.describe() + " ends at LSN "
                    + state.tail.endLsn() + " and has none left for " + batch.count() + " records");
        }
        long now = observed ? System.nanoTime() : 0;
        if (heldBackSince != 0) {
            observer.heldBack(now - heldBackSince);
        }
        group.add(batch, state.tail.endLsn(), now); // may fail in an encoder
        long lsn = state.tail.assign(batch.count());
        writer.joined(group);
        state.counters.appended(batch.count());
        return lsn;
    }

    /**
     * Whether there is space for another batch: in the active segment, after everything that waits, or in a prepared one. Checking
     * here and not when writing means that a full disk refuses a batch before it has an LSN.
     */
    private boolean hasSpace(long encodedBytes) throws WalException {
        boolean tried = false;
        while (true) {
            // Computed again after every wait, because other batches may have come.
            if (state.tail.active() != null
                    && state.tail.position() + groups.waitingBytesWith(encodedBytes) <= state.options.segmentBytes()) {
                return true;
            }
            if (!groups.nextGathers()) {
                return false; // queued groups are written first
            }
            if (files.next().prepared() != null) {
                return groups.oneGroupWith(encodedBytes); // it begins that segment
            }
            if (observed) {
                roller.waitBegins();
            }
            if (files.next().isPreparing()) {
                state.changed.awaitUninterruptibly();
            } else if (!tried || files.next().failure() == null) {
                // An earlier attempt may have failed long ago, and another write may have used a segment that was
                // prepared.
                tried = true;
                state.counters.waitedForSegment();
                files.prepareAhead();
            } else {
                throw cannotPrepare();
            }
            state.lifecycle.checkOpen();
            if (notifier.blocksAppends()) {
                return false;
            }
        }
    }

    private WalException cannotPrepare() {
        IOException cause = Objects.requireNonNull(files.next().failure());
        return cause instanceof StorageFullException
                ? new WalStorageFullException(
                        "no disk space for the next segment of " + state.options.segmentBytes() + " bytes in "
                                + state.storage.describe()
                                + "; the batch was not appended: free space and append again",
                        cause)
                : new WalIoException(
                        "cannot prepare a segment in " + state.storage.describe() + ": " + cause
                                + "; the batch was not appended",
                        cause);
    }
}
