package io.walnut.wal.internal.engine;

import io.walnut.wal.WalException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.internal.segment.OpenSegments;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.Storage;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.LoggerFactory;

/**
 * The state that the parts of an open log share, and the mutex that guards it.
 *
 * <p>Three kinds of owners may release the mutex while they do I/O. A thread that has taken a group of batches owns the group's
 * bytes and its place in the segment until it is written. A thread with {@link ExclusiveAccess} owns the tail, and no write is in
 * flight meanwhile. The background thread, while it has tasks, owns the manifest and the full segments that are not sealed yet. A
 * change of the segments waits for all of them.
 *
 * <pre>
 *  state               means                            set by                          waited for by
 *  ------------------  -------------------------------  ------------------------------  --------------------------------
 *  ExclusiveAccess     one thread owns the tail         a thread that only syncs; a     threads that want to write, sync
 *  .isExclusive                                         running change                  or change; the sync thread
 *  ExclusiveAccess     changes wait or run              each change, until its end      appends; further notifications
 *  .changeWaits                                                                         of listeners
 *  SegmentFiles        the background owns full         each task, until its end        a change
 *  .isBusy             segments and the manifest
 *  NextSegment         a background task is preparing   that task                       an append that needs a new
 *  .isPreparing        the next segment file                                            segment
 *  SegmentFiles        full segments are not sealed,    the background if the disk is   no thread: the sync thread and
 *  .isSealingBehind    or sealed and not listed         full; a change until it lists   the next preparation try again
 *  Lifecycle           the log is being closed          the first close                 no thread; see isReleased
 *  .isClosing
 *  Lifecycle.isClosed  no further appends or changes    the last change                 readers that wait for records
 *  Lifecycle           the directory is unlocked        the end of a close              a second close
 *  .isReleased
 * </pre>
 *
 * The sync thread waits on {@link #work}, and all other threads on {@link #changed}.
 */
final class EngineState {
    /** The operations of {@link GroupWriter} that are needed when the log is poisoned. */
    interface Writers {
        Writers NONE = new Writers() {
            @Override
            public void wakeAll() {}

            @Override
            public void notifyUnlessWriting() {}
        };

        /** Wakes all threads that wait for their records, so that they see the failure. */
        void wakeAll();

        /** Notifies listeners, unless a thread is writing and will do so afterwards. */
        void notifyUnlessWriting();
    }

    final Storage storage;
    final WalOptions options;
    final UUID log;
    final ReentrantLock mutex = new ReentrantLock();
    final Condition changed = mutex.newCondition();
    final Condition work = mutex.newCondition();
    final Lifecycle lifecycle;
    final Tail tail;
    final SegmentList segments;
    final OpenSegments openSegments;
    final ExclusiveAccess access = new ExclusiveAccess();
    final Counters counters = new Counters();
    private Writers writers = Writers.NONE;

    EngineState(
            Storage storage,
            WalOptions options,
            UUID log,
            long startLsn,
            long endLsn,
            List<Segment> segments,
            OpenSegments openSegments) {
        this.openSegments = openSegments;
        this.storage = storage;
        this.options = options;
        this.log = log;
        this.lifecycle = new Lifecycle(storage);
        this.tail = new Tail(endLsn);
        this.segments = new SegmentList(startLsn, segments);
    }

    /** To be called before the log is used. */
    void attach(Writers writers) {
        this.writers = writers;
    }

    Writers writers() {
        return writers;
    }

    /**
     * Stops all writing permanently, because it is not known what is on the disk. Called with the mutex. The caller notifies
     * the listeners afterwards, when it no longer has exclusive access.
     */
    void poison(WalException error) {
        boolean first = lifecycle.fail(error);
        changed.signalAll();
        work.signalAll();
        writers.wakeAll();
        if (first) {
            try {
                options.observer().poisoned(error);
            } catch (RuntimeException | Error e) { // the caller must still fail the appends that wait
                LoggerFactory.getLogger(EngineState.class).error("the observer of a poisoned log failed", e);
            }
        }
    }

    /** The next LSN to be assigned. Called without the mutex. */
    long endLsn() {
        mutex.lock();
        try {
            return tail.endLsn();
        } finally {
            mutex.unlock();
        }
    }
}
