package io.walnut.wal.internal.segment;

import io.walnut.wal.internal.compress.Codec;
import io.walnut.wal.internal.format.Blocks;
import io.walnut.wal.internal.format.FrameFormat;
import io.walnut.wal.internal.format.InvalidBytesException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A reader that moves from record to record and from frame to frame. It verifies each frame once, when it enters it. Where a
 * compaction has removed records, it stops at a {@link #gap}.
 *
 * <p>Frames of a mapped segment are read in place. Frames of other segments are read into a buffer, with read-ahead if they
 * are entered in sequence. Moving on allocates no objects. A reader is for one thread.
 */
public final class FrameReader {
    private static final int READ_AHEAD_BYTES = 256 << 10;
    private static final int TOUCH_AHEAD_BYTES = 64 << 10;
    private static final ByteBuffer EMPTY = ByteBuffer.allocate(0).order(ByteOrder.LITTLE_ENDIAN);

    private final CRC32C crc = new CRC32C();
    private ByteBuffer bytes = EMPTY; // the mapped file, or the buffer own
    private ByteBuffer bytesReadOnly = EMPTY; // a read-only view of bytes
    private byte[] compressed = {};
    private ByteBuffer plain = EMPTY; // decompressed records
    private ByteBuffer plainReadOnly = EMPTY;
    private @Nullable ByteBuffer mapped; // the mapped file of which bytes is a view
    private ByteBuffer own = EMPTY;
    private int limit; // end of the frames that can be read from bytes
    private int touched; // the pages of a mapping below this position are known to be readable
    private int salt;

    // The current frame.
    private boolean entered;
    private int at;
    private int length;
    private long endLsn = -1;
    private int recordsEnd;

    private ByteBuffer records = EMPTY; // bytes or plain
    private ByteBuffer recordsReadOnly = EMPTY;

    // The current record or gap.
    private int record;
    private int nextRecord;
    private int left; // number of records from this one to the end of the frame
    private boolean compacted; // whether the frame may have gaps
    private int gap; // number of records missing here, or 0 on a record

    /** Returns whether the reader is on a record. */
    public boolean isOnRecord() {
        return entered && gap == 0;
    }

    /**
     * Returns the number of records from {@link #lsn} on that a compaction has removed, or 0 if the reader is on a record.
     */
    public int gap() {
        return gap;
    }

    /** Returns the LSN of the current record, or of the first record of the current gap. */
    public long lsn() {
        return endLsn - left;
    }

    /** Returns whether the current record or gap is the last one of the frame. */
    public boolean isLast() {
        return left == Math.max(1, gap);
    }

    /** Returns the codec with which the records of the frame are compressed, or 0. */
    public int codec() {
        return FrameFormat.codec(bytes, at);
    }

    /** Returns the uncompressed length of the records of the frame. */
    public int recordsBytes() {
        return FrameFormat.recordsBytes(bytes, at);
    }

    /** Returns the records of the frame as they are stored, compressed or not. Valid as long as {@link #payload}. */
    public ByteBuffer stored() {
        int from = at + FrameFormat.HEADER_BYTES;
        return bytes.slice(from, at + FrameFormat.usedBytes(bytes, at) - from).asReadOnlyBuffer();
    }

    /**
     * Returns whether the reader uses the mapped file of a segment. The caller must then keep the segment retained until it
     * calls {@link #forget}.
     */
    public boolean borrows() {
        return mapped != null;
    }

    /** Returns the LSN after the last record of the frame. */
    public long endLsn() {
        return endLsn;
    }

    /**
     * Verifies the frame that contains {@code lsn} and moves to that record, or to the gap that contains it. The caller must
     * have retained the segment. If {@link #borrows} returns true afterwards, the segment must stay retained until
     * {@link #forget}.
     */
    public void enter(Segment segment, long lsn) throws IOException, InvalidBytesException {
        boolean follows = entered && lsn == endLsn;
        entered = false;
        try {
            Segment.Place place = segment.place(lsn);
            ByteBuffer file = segment.mappedFile();
            int frame = file != null ? borrow(segment, file, place) : read(segment, place, follows);
            salt = segment.salt();
            verify(frame, lsn, false);
        } catch (InternalError e) { // thrown by the JVM if a page of a mapping cannot be read
            throw new IOException("cannot read LSN " + lsn + " of " + Segment.name(segment.id()) + ": " + e, e);
        }
    }

    /**
     * Moves to the first record of the next frame if that frame is already mapped or buffered.
     *
     * @return false if it is not; use {@link #enter} then
     */
    public boolean follow() throws IOException, InvalidBytesException {
        int next = at + length;
        if (!entered || limit - next < FrameFormat.HEADER_BYTES) {
            return false;
        }
        if (mapped == null && FrameFormat.plausibleLength(bytes, next, limit - next) < 0) {
            return false; // the buffer contains only a part of it
        }
        entered = false;
        try {
            verify(next, endLsn, true);
        } catch (InternalError e) {
            throw new IOException("cannot read the frame of LSN " + endLsn + ": " + e, e);
        }
        return true;
    }

    /** Moves to the next record or gap of the frame, which must exist. */
    public void advance() throws InvalidBytesException {
        try {
            moveTo(nextRecord, left - Math.max(1, gap));
        } catch (InvalidBytesException e) {
            entered = false;
            throw e;
        }
    }

    /** Drops all references to the mapped file, so that the caller may release the segment. */
    public void forget() {
        entered = false;
        bytes = EMPTY;
        bytesReadOnly = EMPTY;
        records = EMPTY;
        recordsReadOnly = EMPTY;
        mapped = null;
    }

    public long tag() {
        return FrameFormat.tag(records, record);
    }

    /**
     * Returns the payload of the current record, read-only and without copying it. The buffer is valid until the reader moves
     * on or {@link #forget} is called; each call returns the same one.
     */
    public ByteBuffer payload() {
        int from = record + FrameFormat.RECORD_HEADER_BYTES;
        return recordsReadOnly.clear().limit(nextRecord).position(from).order(ByteOrder.BIG_ENDIAN);
    }

    /** Returns a copy of the payload of the current record. */
    public ByteBuffer copyOfPayload() {
        int from = record + FrameFormat.RECORD_HEADER_BYTES;
        byte[] copy = new byte[nextRecord - from];
        records.get(from, copy);
        return ByteBuffer.wrap(copy).asReadOnlyBuffer();
    }

    /** Prepares to read the frame in the mapped file, and returns its position there. */
    @SuppressWarnings("ReferenceEquality") // the view belongs to this very mapping
    private int borrow(Segment segment, ByteBuffer file, Segment.Place place) {
        if (mapped != file) {
            bytes = file.duplicate().order(ByteOrder.LITTLE_ENDIAN);
            bytesReadOnly = file.asReadOnlyBuffer();
            mapped = file;
            own = EMPTY;
        }
        limit = (int) segment.endPosition();
        touched = (int) place.position();
        touch((int) place.end());
        return (int) place.position();
    }

    /** Reads the frame into the buffer, and returns its position there. */
    @SuppressWarnings("ReferenceEquality") // checks whether bytes refers to the own buffer
    private int read(Segment segment, Segment.Place place, boolean follows) throws IOException, InvalidBytesException {
        long available = segment.endPosition() - place.position();
        long frame = place.end() - place.position();
        if (segment.sealed() && frame > READ_AHEAD_BYTES) {
            frame = length(segment, place); // the last frame may be followed by bytes that do not belong to the log
        }
        int wanted = Math.toIntExact(follows ? Math.min(available, Math.max(frame, READ_AHEAD_BYTES)) : frame);
        if (own.capacity() < wanted) {
            own = ByteBuffer.allocate(Math.max(wanted, Math.min(2 * own.capacity(), READ_AHEAD_BYTES)))
                    .order(ByteOrder.LITTLE_ENDIAN);
        }
        if (bytes != own) {
            bytes = own;
            bytesReadOnly = own.asReadOnlyBuffer();
            mapped = null;
        }
        own.clear();
        if (segment.copyRecent(place.position(), own.array(), wanted)) {
            limit = wanted;
        } else {
            segment.fileToRead().read(own.limit(wanted), place.position());
            limit = own.position();
            own.clear();
        }
        return 0;
    }

    private static int length(Segment segment, Segment.Place place) throws IOException, InvalidBytesException {
        ByteBuffer header = ByteBuffer.allocate(FrameFormat.HEADER_BYTES + FrameFormat.RAW_LENGTH_BYTES)
                .order(ByteOrder.LITTLE_ENDIAN);
        segment.fileToRead().read(header, place.position());
        int length =
                header.hasRemaining() ? -1 : FrameFormat.plausibleLength(header, 0, place.end() - place.position());
        if (length < 0) {
            throw new InvalidBytesException("implausible frame header");
        }
        return length;
    }

    private void verify(int frame, long lsn, boolean atFirst) throws InvalidBytesException {
        if (mapped != null) {
            touch(frame + FrameFormat.HEADER_BYTES);
            touch(frame + Math.max(0, FrameFormat.plausibleLength(bytes, frame, limit - frame)));
        }
        int verified = FrameFormat.verify(bytes, frame, limit - frame, crc);
        long first = FrameFormat.firstLsn(bytes, frame);
        int count = FrameFormat.count(bytes, frame);
        if (FrameFormat.salt(bytes, frame) != salt
                || lsn < first
                || lsn >= first + count
                || (atFirst && lsn != first)) {
            throw new InvalidBytesException("found the frame of LSNs " + first + " to " + (first + count - 1)
                    + " instead of that of LSN " + lsn);
        }
        at = frame;
        length = verified;
        endLsn = first + count;
        if (FrameFormat.codec(bytes, frame) == 0) {
            records = bytes;
            recordsReadOnly = bytesReadOnly;
            record = frame + FrameFormat.HEADER_BYTES;
            recordsEnd = frame + FrameFormat.usedBytes(bytes, frame);
        } else {
            decompress(frame);
            records = plain;
            recordsReadOnly = plainReadOnly;
            record = 0;
            recordsEnd = FrameFormat.recordsBytes(bytes, frame);
        }
        compacted = FrameFormat.isCompacted(bytes, frame);
        moveTo(record, count);
        while (endLsn - left + Math.max(1, gap) <= lsn) {
            advance();
        }
        entered = true;
    }

    /** Moves to the record or gap at a position, with {@code recordsLeft} records from there to the end of the frame. */
    private void moveTo(int next, int recordsLeft) throws InvalidBytesException {
        gap = compacted ? FrameFormat.gap(records, next, recordsEnd, recordsLeft) : 0;
        nextRecord = gap > 0
                ? next + FrameFormat.GAP_BYTES
                : FrameFormat.recordAfter(records, next, recordsEnd, recordsLeft);
        record = next;
        left = recordsLeft;
    }

    private void decompress(int frame) throws InvalidBytesException {
        int codec = FrameFormat.codec(bytes, frame);
        int length = FrameFormat.recordsBytes(bytes, frame); // within the limit, as verify() has checked
        int from = FrameFormat.HEADER_BYTES + FrameFormat.RAW_LENGTH_BYTES;
        int stored = FrameFormat.usedBytes(bytes, frame) - from;
        if (compressed.length < stored) {
            compressed = new byte[stored];
        }
        if (plain.capacity() < length) {
            plain = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
            plainReadOnly = plain.asReadOnlyBuffer();
        }
        bytes.get(frame + from, compressed, 0, stored);
        if (!Codec.decompress(codec, compressed, stored, plain.array(), length)) {
            throw new InvalidBytesException("cannot decompress " + stored + " bytes with codec " + codec
                    + " to records of " + length + " bytes");
        }
    }

    /**
     * Reads one byte of each page up to {@code to}, so that an unreadable page is reported as an error.
     *
     * <p>If the disk cannot return a page, the JVM throws an {@link InternalError}, but only at the next safepoint, such as a
     * native call. The code that computes the checksum must not be the first to access such a page: it cannot report the
     * error, and the process would end.
     */
    private void touch(int to) {
        if (to <= touched) {
            return;
        }
        int until = Math.min(limit, Math.max(to, touched + TOUCH_AHEAD_BYTES));
        int sum = bytes.get(until - 1);
        for (int page = touched; page < until; page += Blocks.BYTES) {
            sum += bytes.get(page);
        }
        meetSafepoint(sum);
        touched = until;
    }

    /**
     * Makes a native call, which is a safepoint, and uses the sum of the bytes, so that the compiler cannot remove the reads.
     * The condition is never true.
     */
    private void meetSafepoint(int sum) {
        if (Thread.holdsLock(this) || sum == Integer.MIN_VALUE) {
            throw new IllegalStateException("unexpected lock, or sum " + sum);
        }
    }
}
