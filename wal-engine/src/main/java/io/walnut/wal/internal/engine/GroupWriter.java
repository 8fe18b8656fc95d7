package io.walnut.wal.internal.engine;

import io.walnut.wal.Durability;
import io.walnut.wal.WalException;
import io.walnut.wal.WalObserver;
import io.walnut.wal.WalPoisonedException;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.Uninterrupted;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Writes the groups of batches that {@link BatchAppender} gathers (group commit). A thread that waits for its record writes the
 * next group on behalf of all threads whose batches are in it. {@link SyncThread} writes the groups that no thread waits for.
 * Meanwhile more batches gather and, if the next group is large enough, another thread writes it in parallel. Groups may reach
 * the disk in any order, but LSNs become durable in the order of the log.
 *
 * <p>All methods are called with the mutex, held once, unless they say otherwise. It is released while a group is written.
 */
final class GroupWriter implements EngineState.Writers {
    /** A group of this size is written beside others. A smaller one waits and grows, unless {@link WriteOverlap} allows it. */
    private static final long PIPELINED_BYTES = 64 << 10;

    /** In small segments, a smaller group is large enough. */
    private static final int PIPELINED_PART = 8;

    /** Without a sync to wait for, this is large enough for a write. */
    private static final long LINGER_BYTES = 256 << 10;

    private final EngineState state;
    private final Tail tail;
    private final SegmentFiles files;
    private final WriteGroups groups;
    private final SegmentRoller roller;
    private final DurableNotifier notifier;
    private final boolean syncsEach;
    private final WalObserver observer;
    private final long pipelinedBytes;
    final JoinWindow window;
    final WriteOverlap overlap;
    private int threadsWriting;
    private final WaitersToWake toWake;
    private @Nullable WritePipeline pipeline;

    GroupWriter(
            EngineState state, SegmentFiles files, WriteGroups groups, SegmentRoller roller, DurableNotifier notifier) {
        this.state = state;
        this.tail = state.tail;
        this.files = files;
        this.groups = groups;
        this.roller = roller;
        this.notifier = notifier;
        this.window = new JoinWindow(state);
        this.overlap = new WriteOverlap(state.options.writesInFlight());
        this.toWake = new WaitersToWake(state.mutex);
        this.pipelinedBytes = Math.min(PIPELINED_BYTES, state.options.segmentBytes() / PIPELINED_PART);
        this.syncsEach = state.options.durability() instanceof Durability.Sync;
        this.observer = state.options.observer();
    }

    // ---- waiting for a record

    /**
     * Waits for a record. A truncation ends the wait, because it first makes everything durable.
     */
    void await(long lsn, boolean durably) throws WalException {
        try {
            awaitAndUnlock(lsn, durably);
        } finally {
            state.mutex.lock();
        }
    }

    /** Waits until a record is as durable as the policy promises. */
    void awaitAppended(long lsn) throws WalException {
        await(lsn, syncsEach);
    }

    /** Returns without the mutex, so that a thread whose record is done need not take it again. */
    void awaitAndUnlock(long lsn, boolean durably) throws WalException {
        int truncations = tail.truncations();
        boolean locked = true;
        boolean interrupted = false;
        WriteGroup parked = null;
        try {
            while (!reached(lsn, durably, truncations)) {
                if (!locked) {
                    state.mutex.lock();
                    locked = true;
                    if (parked != null) {
                        parked.stopWaiting();
                    }
                    continue;
                }
                state.lifecycle.checkOpen();
                WriteGroup own = groups.of(lsn);
                if (mayWrite(durably)) {
                    write(durably || isSyncDue());
                } else if (own == null && !endOwnWrite()) {
                    state.changed.awaitUninterruptibly();
                } else if (own != null && !endOwnWrite()) {
                    long nanos = own.equals(groups.next()) && mayBegin() && hasRoomBeside(own)
                            ? overlap.nanosLeft()
                            : WriteOverlap.NEVER;
                    int since = own.addWaiter();
                    state.mutex.unlock();
                    locked = false;
                    interrupted |= own.park(since, nanos);
                    parked = own;
                }
            }
        } finally {
            if (locked) {
                state.mutex.unlock();
            }
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /**
     * Completes one write in flight if the caller is the sync thread. A listener that waits in that thread must do this,
     * because no other thread can. Returns whether there was such a write.
     */
    boolean endOwnWrite() throws WalException {
        return pipeline != null && pipeline.endOwn();
    }

    /** When a listener in the sync thread closes a log that has failed, nothing may be written afterwards. */
    void abandonOwnWrites() {
        WritePipeline own = pipeline;
        if (own != null) {
            own.abandonOwn();
        }
    }

    /** Registers the pipeline of the sync thread, before that thread begins any write. */
    void use(WritePipeline writes) {
        pipeline = writes;
    }

    private boolean reached(long lsn, boolean durably, int truncations) {
        return (durably ? tail.durableLsn() : tail.writtenLsn()) > lsn || truncations != tail.truncations();
    }

    // ---- who writes, and when

    /**
     * Whether the calling thread may write the next group.
     *
     * @param evenNothing whether it would also only sync
     */
    boolean mayWrite(boolean evenNothing) {
        if (!mayBegin()) {
            return false;
        }
        WriteGroup next = groups.next();
        int inFlight = groups.inFlight();
        if (inFlight == 0) {
            return next != null || evenNothing;
        }
        return next != null && hasRoomBeside(next) && (next.padded() >= pipelinedBytes || overlap.nanosLeft() == 0);
    }

    private boolean mayBegin() {
        return !state.access.isExclusive() && !window.isOpen() && state.lifecycle.failure() == null;
    }

    private boolean hasRoomBeside(WriteGroup next) {
        return syncsEach
                && groups.inFlight() < state.options.writesInFlight()
                && !roller.needsSegment(next.padded()); // a header proves that everything before it is durable
    }

    /** Whether groups are being written. */
    boolean isWriting() {
        return groups.inFlight() > 0;
    }

    /** Whether threads are writing or syncing. After a failure, what they write may still reach the disk. */
    boolean hasThreadsWriting() {
        return threadsWriting > 0;
    }

    private boolean isSyncDue() {
        return wantsSync()
                || switch (state.options.durability()) {
                    case Durability.Sync() -> true;
                    case Durability.Interval(Duration _, long bytes) ->
                        tail.unsyncedBytes() + groups.waitingBytes() >= bytes;
                    case Durability.Os() -> false;
                };
    }

    /** Whether a future is completed by the next sync. */
    boolean wantsSync() {
        return notifier.pending().wantSync(tail.durableLsn());
    }

    /** Whether the next group may wait a little for more batches. */
    boolean mayLinger() {
        return !syncsEach
                && notifier.pending().isEmpty()
                && groups.nextGathers()
                && groups.waitingBytes() < LINGER_BYTES;
    }

    /** Waits a moment for more batches if that makes fewer writes. */
    void awaitMoreBatches() {
        if (syncsEach && !isWriting()) {
            window.await(groups);
        }
    }

    /** A batch was added to {@code group}. */
    void joined(WriteGroup group) {
        window.joined(group, group.padded() >= pipelinedBytes);
    }

    // ---- writing

    /** Writes the next group, with a sync if the policy wants one. The caller has checked {@link #mayWrite}. */
    void writeDue() throws WalException {
        write(isSyncDue());
    }

    /** Writes the next group, or only syncs if there is none. The caller has checked {@link #mayWrite}. */
    void write(boolean sync) throws WalException {
        try {
            awaitMoreBatches();
            state.lifecycle.checkOpen(); // the background may have poisoned the log, and the directory may be free
            WriteGroup group = groups.next();
            if (group == null) {
                syncActive();
            } else {
                begin(group, sync || isSyncDue());
                end(group, runUnlocked(Objects.requireNonNull(group.segment), group));
            }
        } catch (RuntimeException | Error e) {
            throw defect(e);
        } finally {
            afterWrite();
        }
    }

    /** Makes durable what was written without a sync. */
    private void syncActive() throws WalException {
        Segment segment = tail.active();
        if (segment == null) {
            return; // nothing was ever written
        }
        long written = tail.writtenLsn();
        state.access.takeExclusive();
        try {
            long nanos = runUnlocked(segment, segment.file()::sync);
            state.counters.synced(nanos);
            observer.synced(nanos);
        } finally {
            state.access.endExclusive();
        }
        tail.synced(written);
    }

    /** Claims the next group for the calling thread and assigns its place in a segment. */
    void begin(WriteGroup group, boolean durably) {
        Segment full = null;
        // Checked again, because time has passed. If other groups are in flight, there is room for this one, however
        // old the segment is.
        if (!isWriting() && roller.needsSegment(group.padded())) {
            full = tail.active();
            group.header = roller.begin();
            group.afterFull = full != null;
        }
        groups.takeNext();
        Segment active = Objects.requireNonNull(tail.active());
        group.segment = active;
        group.unsynced = tail.durableLsn() < tail.writtenLsn() ? full : null;
        group.position = tail.position();
        group.recent = active.recentFrom(tail.position(), state.options.segmentBytes());
        group.durableLsn = tail.durableLsn();
        // If not every write is synced, earlier bytes of the file may need the sync as well.
        group.sync =
                !durably ? WriteGroup.Sync.NONE : syncsEach ? WriteGroup.Sync.OWN_BYTES : WriteGroup.Sync.WHOLE_FILE;
        group.writeNanos = System.nanoTime();
        overlap.began(group.writeNanos);
        tail.advance(group.padded());
    }

    /** Records that the group was written, and synced if it had to be, in {@code nanos}. */
    void end(WriteGroup group, long nanos) {
        boolean durably = group.sync != WriteGroup.Sync.NONE;
        observer.wrote(group.batches(), group.padded(), group.writeNanos - group.begunNanos(), nanos, durably);
        state.counters.wrote(group.padded(), nanos, durably);
        if (durably) {
            window.wrote(nanos);
            overlap.wrote(nanos);
        }
        if (group.unsynced != null) {
            tail.synced(Objects.requireNonNull(group.segment).baseLsn());
        }
        boolean begins = group.header != null;
        boolean afterFull = group.afterFull;
        group.written = true;
        publishWritten();
        if (afterFull) {
            files.sealFullInBackground();
        }
        if (begins) {
            files.prepareAhead();
        }
    }

    /** Publishes written groups in log order, up to the first gap. */
    private void publishWritten() {
        for (WriteGroup group = groups.oldest(); group != null && group.written; group = groups.oldest()) {
            Segment segment = Objects.requireNonNull(group.segment);
            segment.publish(group.index(segment.index()), group.endLsn(), group.position + group.padded());
            tail.written(group.endLsn(), group.padded());
            if (group.sync != WriteGroup.Sync.NONE) {
                tail.synced(group.endLsn());
            }
            window.served(group.batches());
            toWake.add(group);
            groups.retireOldest();
        }
    }

    /** Runs I/O without the mutex and returns how long it took. If it fails, the log is poisoned. */
    long runUnlocked(Segment segment, Uninterrupted.Io io) throws WalException {
        Throwable failure = null;
        threadsWriting++;
        state.mutex.unlock();
        // An interrupt would break the I/O for all threads that share the file.
        boolean interrupted = Thread.interrupted();
        long start = System.nanoTime();
        long nanos;
        try {
            io.run();
        } catch (IOException | RuntimeException | Error e) {
            failure = e;
        } finally {
            nanos = System.nanoTime() - start;
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
            state.mutex.lock();
            threadsWriting--;
        }
        if (failure == null) {
            return nanos;
        }
        throw poison(segment, failure);
    }

    // ---- afterwards

    /** After a write, successful or not: wakes the next writer and the threads that waited for the group, and notifies listeners. */
    void afterWrite() {
        handOver();
        toWake.wake();
        notifier.notifyListeners();
    }

    /** Lets another thread write what is next. */
    void handOver() {
        state.changed.signalAll();
        WriteGroup next = groups.next();
        if (next != null && mayWrite(false) && !next.wakeNextWriter()) {
            state.work.signal();
        }
    }

    @Override
    public void wakeAll() {
        groups.each(WriteGroup::wakeWaiters);
    }

    @Override
    public void notifyUnlessWriting() {
        if (!isWriting()) {
            notifier.notifyListeners();
        }
    }

    // ---- failures

    /** A defect of this code or of an observer. The log is poisoned, so that no thread waits for ever. */
    WalException defect(Throwable failure) {
        return poison("writing in " + state.storage.describe(), failure);
    }

    /** A write failed, and it is not known what of it is on the disk. */
    WalException poison(Segment segment, Throwable failure) {
        return poison("writing " + Segment.name(segment.id()) + " in " + state.storage.describe(), failure);
    }

    private WalException poison(String what, Throwable failure) {
        WalException error =
                new WalPoisonedException(what + " failed: " + failure + "; close the log and open it again", failure);
        state.poison(error);
        if (failure instanceof Error e) {
            throw e;
        }
        return error;
    }
}
