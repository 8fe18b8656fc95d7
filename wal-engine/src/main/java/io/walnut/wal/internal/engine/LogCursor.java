package io.walnut.wal.internal.engine;

import io.walnut.wal.Gap;
import io.walnut.wal.TailCursor;
import io.walnut.wal.WalException;
import io.walnut.wal.WalRangeException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.segment.FrameReader;
import io.walnut.wal.internal.segment.Segment;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The cursor of the log. It retains a sealed segment while it is in one of its frames, and copies frames of other segments. */
final class LogCursor implements TailCursor {
    private final RecordReader log;
    private final long bound;
    private final Consumer<Gap> skipped;
    private final FrameReader frame = new FrameReader();
    private long next;
    private long end; // records of the frame below it may be read
    private int truncations; // valid while the log's counter of cuts has this value
    private @Nullable Segment segment; // that holds the frame
    private boolean retained;
    private boolean closed;

    LogCursor(RecordReader log, long fromLsn) {
        this(log, fromLsn, Long.MAX_VALUE, gap -> {});
    }

    /**
     * A cursor over a part of the log.
     *
     * @param toLsn the cursor ends here
     * @param skipped receives each gap that a compaction left and the cursor has passed. A gap may be reported in parts
     */
    LogCursor(RecordReader log, long fromLsn, long toLsn, Consumer<Gap> skipped) {
        this.log = log;
        this.next = fromLsn;
        this.bound = toLsn;
        this.skipped = skipped;
    }

    @Override
    public boolean next() throws WalException {
        do {
            if (next < end && truncations == log.truncations()) {
                advance();
            } else if (!enter()) {
                return false;
            }
        } while (skipsGap());
        next++;
        return true;
    }

    private boolean skipsGap() {
        if (frame.gap() == 0) {
            return false;
        }
        Gap gap = RecordReader.gap(frame, next, end);
        next = gap.lsns().to();
        skipped.accept(gap);
        return true;
    }

    private void advance() throws WalException {
        try {
            frame.advance();
        } catch (InvalidBytesException e) {
            throw failed(segmentOfFrame(), e);
        }
    }

    /**
     * Goes to the frame of the next record. Reads the readable end between two reads of the truncation counter, and tries again
     * if the counter changed.
     */
    private boolean enter() throws WalException {
        while (true) {
            if (closed) {
                throw new IllegalStateException("the cursor is closed");
            }
            int now = log.truncations();
            long readable = Math.min(bound, log.readableLsn());
            if (next >= readable) {
                return false;
            }
            boolean follows = segment != null && now == truncations && next == frame.endLsn() && !log.isTrimmed(next);
            end = 0;
            try {
                if (!follows || !follow()) {
                    find();
                }
            } catch (WalRangeException e) {
                if (now == log.truncations() && next < log.readableLsn()) {
                    throw e;
                }
                continue; // truncated while we looked for the end
            }
            end = Math.min(readable, Math.min(frame.endLsn(), segmentOfFrame().endLsn()));
            truncations = now;
            if (now == log.truncations() && next < end) { // otherwise the log is being truncated
                return true;
            }
        }
    }

    private boolean follow() throws WalException {
        Segment of = segmentOfFrame();
        if (next >= of.endLsn()) {
            return false;
        }
        try {
            return frame.follow();
        } catch (InvalidBytesException e) {
            throw failed(of, e);
        } catch (IOException e) {
            release();
            throw RecordReader.unreadable(of, next, e);
        }
    }

    private void find() throws WalException {
        Segment found = log.retain(next);
        boolean entered = false;
        try {
            log.enter(frame, found, next);
            entered = true;
        } finally {
            Segment before = retained ? segment : null;
            retained = entered && frame.borrows();
            segment = entered ? found : null;
            if (!retained) {
                found.release();
            }
            if (before != null) {
                before.release();
            }
        }
    }

    private WalException failed(Segment of, InvalidBytesException e) {
        release();
        return log.corrupt(of, next, e);
    }

    private Segment segmentOfFrame() {
        Segment of = segment;
        if (of == null) {
            throw new IllegalStateException("the cursor is on no record: call next() first");
        }
        return of;
    }

    private void release() {
        frame.forget();
        end = 0;
        Segment held = retained ? segment : null;
        segment = null;
        retained = false;
        if (held != null) {
            held.release();
        }
    }

    @Override
    public boolean next(Duration timeout) throws WalException, InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.NANOSECONDS.convert(timeout); // the largest value means no limit
        while (!next()) { // again if the new records were compacted away before they were read
            if (!log.awaitReadable(next, deadline - System.nanoTime())) {
                return false;
            }
        }
        return true;
    }

    @Override
    public long nextLsn() {
        return next;
    }

    @Override
    public WalRecord record() {
        checkOnRecord();
        return new WalRecord(next - 1, frame.tag(), frame.copyOfPayload());
    }

    @Override
    public ByteBuffer payload() {
        checkOnRecord();
        return frame.payload();
    }

    @Override
    public long lsn() {
        checkOnRecord();
        return next - 1;
    }

    @Override
    public long tag() {
        checkOnRecord();
        return frame.tag();
    }

    private void checkOnRecord() {
        if (!frame.isOnRecord()) {
            throw new IllegalStateException("the cursor is on no record: call next() first");
        }
    }

    @Override
    public void close() {
        closed = true;
        release();
    }
}
