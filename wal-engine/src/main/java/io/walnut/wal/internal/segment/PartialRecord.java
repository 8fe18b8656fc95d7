package io.walnut.wal.internal.segment;

import io.walnut.wal.internal.format.FrameFormat;
import io.walnut.wal.internal.format.InvalidBytesException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Optional;

/** Reads a part of a record without reading the rest of its frame, and therefore without verifying it. */
public final class PartialRecord {
    /** Each record in front of the wanted one costs a system call. */
    private static final int MAX_SKIPPED_RECORDS = 32;

    private PartialRecord() {}

    /** See {@link io.walnut.wal.Wal#readUnverified}. The caller must have retained the segment. */
    public static Optional<ByteBuffer> read(Segment segment, long lsn, int position, int length)
            throws IOException, InvalidBytesException {
        Segment.Place frame = segment.place(lsn);
        ByteBuffer header = bytes(segment, frame, 0, FrameFormat.HEADER_BYTES);
        long skipped = lsn - FrameFormat.firstLsn(header, 0);
        if (FrameFormat.codec(header, 0) != 0 || FrameFormat.isCompacted(header, 0) || skipped > MAX_SKIPPED_RECORDS) {
            return Optional.empty();
        }
        long record = FrameFormat.HEADER_BYTES;
        for (; skipped > 0; skipped--) {
            record += FrameFormat.RECORD_HEADER_BYTES
                    + Integer.toUnsignedLong(
                            bytes(segment, frame, record, Integer.BYTES).getInt());
        }
        return Optional.of(bytes(segment, frame, record + FrameFormat.RECORD_HEADER_BYTES + position, length)
                .slice());
    }

    private static ByteBuffer bytes(Segment segment, Segment.Place frame, long position, int length)
            throws IOException, InvalidBytesException {
        if (position < 0 || frame.position() + position + length > frame.end()) {
            throw new InvalidBytesException("a record exceeds its frame");
        }
        ByteBuffer bytes = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
        segment.fileToRead().read(bytes, frame.position() + position);
        if (bytes.hasRemaining()) {
            throw new InvalidBytesException("a frame exceeds its file");
        }
        return bytes.flip();
    }
}
