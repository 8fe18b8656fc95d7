package io.walnut.wal.internal.engine;

import io.walnut.wal.Durability;
import io.walnut.wal.Gap;
import io.walnut.wal.LsnRange;
import io.walnut.wal.WalClosedException;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalGapException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalRangeException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.WalTrimmedException;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.segment.FrameReader;
import io.walnut.wal.internal.segment.PartialRecord;
import io.walnut.wal.internal.segment.Segment;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads records, in any number of threads. It retains the segment that it reads, and takes the mutex only to wait. Called without
 * the mutex.
 */
final class RecordReader {
    private final EngineState state;
    private final GroupWriter writer;
    private final boolean onlyDurable;

    RecordReader(EngineState state, GroupWriter writer) {
        this.state = state;
        this.writer = writer;
        this.onlyDurable = state.options.durability() instanceof Durability.Sync;
    }

    /** End of the LSNs that cursors read (exclusive). */
    long readableLsn() {
        return onlyDurable ? state.tail.durableLsn() : state.tail.writtenLsn();
    }

    boolean isTrimmed(long lsn) {
        return lsn < state.segments.startLsn();
    }

    /** What was read is part of the log while this value stays the same. */
    int truncations() {
        return state.tail.truncations();
    }

    /** Reads and verifies one record below the end of the log, durable or not. */
    WalRecord read(long lsn) throws WalException {
        Segment segment = retain(lsn);
        try {
            FrameReader frame = new FrameReader();
            enterRecord(frame, segment, lsn);
            return new WalRecord(lsn, frame.tag(), frame.copyOfPayload());
        } finally {
            segment.release();
        }
    }

    /** Like {@link #read}, but may return a view of the mapped file, which is valid until it is released. */
    ByteBuffer borrow(long lsn, Consumer<Runnable> release) throws WalException {
        Segment segment = retain(lsn);
        boolean lent = false;
        try {
            FrameReader frame = new FrameReader();
            enterRecord(frame, segment, lsn);
            if (frame.borrows()) {
                release.accept(segment::release);
                lent = true;
            }
            return frame.payload().slice();
        } finally {
            if (!lent) {
                segment.release();
            }
        }
    }

    /** See {@link io.walnut.wal.Wal#readUnverified}. */
    Optional<ByteBuffer> readUnverified(long lsn, int position, int length) throws WalException {
        Segment segment = retain(lsn);
        try {
            return PartialRecord.read(segment, lsn, position, length);
        } catch (IOException | InvalidBytesException e) {
            return Optional.empty(); // a verified read reports the cause
        } finally {
            segment.release();
        }
    }

    /** Reads the tag of a record without copying its payload. */
    long tag(long lsn) throws WalException {
        Segment segment = retain(lsn);
        try {
            FrameReader frame = new FrameReader();
            enterRecord(frame, segment, lsn);
            return frame.tag();
        } finally {
            segment.release();
        }
    }

    /** See {@link io.walnut.wal.SealedFiles#bytesOf}. */
    long frameBytes(long lsn) throws WalException {
        Segment segment = retain(lsn);
        try {
            return segment.frameBytes(lsn);
        } catch (InvalidBytesException e) {
            throw corrupt(segment, lsn, e);
        } catch (IOException e) {
            throw unreadable(segment, lsn, e);
        } finally {
            segment.release();
        }
    }

    private void enterRecord(FrameReader frame, Segment segment, long lsn) throws WalException {
        enter(frame, segment, lsn);
        if (frame.gap() > 0) {
            // The segment may have been truncated meanwhile; the gap is reported as it was before.
            throw new WalGapException(lsn, gap(frame, frame.lsn(), Math.max(lsn + 1, segment.endLsn())));
        }
    }

    /** Returns the gap at the position of {@code frame}, limited to two LSNs. */
    static Gap gap(FrameReader frame, long fromLsn, long toLsn) {
        return new Gap(new LsnRange(fromLsn, Math.min(toLsn, frame.lsn() + frame.gap())), Gap.Kind.COMPACTED);
    }

    /** Goes to a record of a retained segment, or to the gap in its place. */
    void enter(FrameReader frame, Segment segment, long lsn) throws WalException {
        try {
            frame.enter(segment, lsn);
        } catch (InvalidBytesException e) {
            throw corrupt(segment, lsn, e);
        } catch (IOException e) {
            throw unreadable(segment, lsn, e);
        }
    }

    WalException corrupt(Segment segment, long lsn, InvalidBytesException e) {
        state.options.observer().corrupt(new LsnRange(lsn, lsn + 1));
        return new WalCorruptException(
                "LSN " + lsn + " in " + Segment.name(segment.id()) + " of " + state.storage.describe() + " is corrupt: "
                        + e.getMessage() + ". " + WalCorruptException.ADVICE,
                new LsnRange(lsn, lsn + 1),
                e);
    }

    static WalException unreadable(Segment segment, long lsn, IOException e) {
        return new WalIoException("cannot read LSN " + lsn + " from " + Segment.name(segment.id()) + ": " + e, e);
    }

    /** Returns the segment that holds a record. The caller must release it. */
    Segment retain(long lsn) throws WalException {
        while (lsn >= state.tail.writtenLsn()) { // again, because the log may have been truncated meanwhile
            state.mutex.lock();
            try {
                if (lsn >= state.tail.endLsn()) {
                    throw new WalRangeException(lsn, state.tail.endLsn());
                }
                writer.await(lsn, false);
            } finally {
                state.mutex.unlock();
            }
        }
        while (true) {
            if (lsn < state.segments.startLsn()) {
                throw new WalTrimmedException(lsn, state.segments.startLsn());
            }
            Segment segment = find(state.segments.all(), lsn);
            if (segment == null) {
                checkAbsent(lsn);
            } else if (segment.retain()) {
                return segment;
            }
            checkClosedForReading();
        }
    }

    private void checkClosedForReading() throws WalException {
        state.mutex.lock();
        try {
            if (state.lifecycle.isClosed()) {
                throw new WalClosedException("the log in " + state.storage.describe() + " is closed");
            }
        } finally {
            state.mutex.unlock();
        }
    }

    /** Throws the reason why there is no record, or returns if there may be one now. */
    private void checkAbsent(long lsn) throws WalException {
        state.mutex.lock();
        try {
            if (lsn >= state.tail.writtenLsn()) {
                throw new WalRangeException(lsn, state.tail.writtenLsn());
            }
            if (lsn < state.segments.startLsn() || find(state.segments.all(), lsn) != null) {
                return;
            }
            throw lost(lsn);
        } finally {
            state.mutex.unlock();
        }
    }

    /** The error for an LSN within the log that no segment has. Called with the mutex. */
    private WalGapException lost(long lsn) {
        long from = state.segments.startLsn();
        long to = state.tail.writtenLsn();
        for (Segment segment : state.segments.all()) {
            if (segment.endLsn() <= lsn) {
                from = Math.max(from, segment.endLsn());
            } else {
                to = Math.min(to, segment.baseLsn());
            }
        }
        return new WalGapException(lsn, new Gap(new LsnRange(from, to), Gap.Kind.LOST));
    }

    private static @Nullable Segment find(List<Segment> all, long lsn) {
        int low = 0;
        int high = all.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (all.get(middle).endLsn() <= lsn) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low < all.size() && all.get(low).baseLsn() <= lsn ? all.get(low) : null;
    }

    /** Returns the LSNs of each segment within a range. Fails like a cursor if any are missing. */
    List<LsnRange> pieces(long fromLsn, long toLsn) throws WalException {
        if (toLsn < fromLsn) {
            throw new IllegalArgumentException("LSNs from " + fromLsn + " to " + toLsn);
        }
        state.mutex.lock(); // so that the ends of the log and its segments belong together
        try {
            if (fromLsn < state.segments.startLsn()) {
                throw new WalTrimmedException(fromLsn, state.segments.startLsn());
            }
            if (toLsn > readableLsn()) {
                throw new WalRangeException(toLsn, readableLsn());
            }
            var pieces = new ArrayList<LsnRange>();
            long next = fromLsn;
            for (Segment segment : state.segments.all()) {
                long to = Math.min(toLsn, segment.endLsn());
                if (next >= segment.baseLsn() && next < to) {
                    pieces.add(new LsnRange(next, to));
                    next = to;
                }
            }
            if (next < toLsn) {
                throw lost(next);
            }
            return pieces;
        } finally {
            state.mutex.unlock();
        }
    }

    long checkFrom(long fromLsn) throws WalException {
        if (fromLsn < state.segments.startLsn()) {
            throw new WalTrimmedException(fromLsn, state.segments.startLsn());
        }
        if (fromLsn > state.endLsn()) {
            throw new WalRangeException(fromLsn, state.endLsn());
        }
        return fromLsn;
    }

    /**
     * Waits until cursors may read {@code lsn}. Returns false after the timeout. Fails if the log is poisoned, because nothing
     * more will come.
     */
    boolean awaitReadable(long lsn, long timeoutNanos) throws WalException, InterruptedException {
        long nanos = timeoutNanos;
        state.mutex.lockInterruptibly();
        try {
            while (readableLsn() <= lsn) {
                state.lifecycle.checkOpen();
                if (nanos <= 0) {
                    return false;
                }
                nanos = state.changed.awaitNanos(nanos);
            }
            return true;
        } finally {
            state.mutex.unlock();
        }
    }
}
