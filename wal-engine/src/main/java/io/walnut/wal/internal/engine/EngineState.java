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
 * What the parts of an open log share: one lock, and the owners of the state that it guards.
 *
 * <p>A thread that has taken a group of batches owns its bytes, and its place in the segment, until it is written. A thread that
 * has taken an exclusive turn ({@link ExclusiveAccess}) owns the tail while nothing is in flight. Both may release the mutex meanwhile. The
 * background owns full segments that are not sealed yet, and the manifest, while it has tasks; a change of the segments waits for
 * both.
 *
 * <pre>
 *  state                    means                            set by                           waited for by
 *  -----------------------  -------------------------------  -------------------------------  ---------------------------------
 *  Turns.isExclusive        one thread owns the tail         a thread that only syncs; a      threads that want to write, sync
 *                                                            change that has its turn         or change; the log's own thread
 *  Turns.changeWaits        changes wait or run              each change, until its end       appends, and further news for
 *                                                                                             listeners
 *  SegmentFiles.isBusy      the background owns full         each task, until its end         a change
 *                           segments and the manifest
 *  NextSegment.isPreparing  the next segment file is being   the task that prepares it        an append that needs a new segment
 *                           prepared, one of the tasks
 *  SegmentFiles             full segments are not sealed,    the background if there was no   nobody: the log's own thread and
 *  .isSealingBehind         or sealed and not listed         room; a change until it lists    the next preparation try again
 *  Life.isClosing           the log is being closed          the first close                  nobody; see released
 *  Life.isClosed            no further appends or changes    the last change                  readers that wait for records
 *  Life.isReleased          the directory is free            the end of a close               a second close
 * </pre>
 *
 * Threads wait on {@link #changed}, the log's own thread on {@link #work}.
 */
final class EngineState {
    /** The threads that append, as seen from here. */
    interface Appenders {
        Appenders NONE = new Appenders() {
            @Override
            public void wakeAll() {}

            @Override
            public void tellUnlessWriting() {}
        };

        /** Wakes all that wait for their records, to find that the log has failed. */
        void wakeAll();

        /** Tells listeners what is new, unless a thread is writing, which will do so. */
        void tellUnlessWriting();
    }

    final Storage storage;
    final WalOptions options;
    final UUID log;
    final ReentrantLock mutex = new ReentrantLock();
    final Condition changed = mutex.newCondition();
    final Condition work = mutex.newCondition();
    final Lifecycle life;
    final Tail tail;
    final SegmentList segments;
    final OpenSegments openSegments;
    final ExclusiveAccess turns = new ExclusiveAccess();
    final Counters counters = new Counters();
    private Appenders appenders = Appenders.NONE;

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
        this.life = new Lifecycle(storage);
        this.tail = new Tail(endLsn);
        this.segments = new SegmentList(startLsn, segments);
    }

    /** To be called before the log is used. */
    void attach(Appenders threads) {
        appenders = threads;
    }

    Appenders appenders() {
        return appenders;
    }

    /**
     * Stops all writing for good, because it is not known what is on the disk. Called with the mutex. The caller tells the
     * listeners afterwards, when it holds no turn.
     */
    void poison(WalException error) {
        boolean first = life.fail(error);
        changed.signalAll();
        work.signalAll();
        appenders.wakeAll();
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
