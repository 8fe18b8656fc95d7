package io.walnut.wal.internal.segment;

import io.walnut.wal.internal.format.FrameFormat;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.SegmentTrailer;
import io.walnut.wal.io.StorageFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * The offset table of a sealed segment, which says where each frame starts. It is searched in the file, so nothing is kept on
 * the heap. A mapped table is thread-safe. An unmapped one is for one lookup, and reads a few rows at a time.
 *
 * <p>The table's checksum is not verified here. A damaged row leads to a place without the expected frame, and the reader detects
 * that.
 */
final class OffsetTable {
    private static final int POSITION = Integer.BYTES;
    private static final int ROWS_PER_READ = 128;

    /** The table begins at {@code position} of the file, and has a row for each frame. */
    record Shape(long position, int frames, long baseLsn, long endLsn) {}

    private final Shape shape;
    private final @Nullable StorageFile file; // null if all rows are mapped
    private final ByteBuffer rows;
    private int firstRow; // the row at the beginning of the buffer

    private OffsetTable(Shape shape, @Nullable StorageFile file, ByteBuffer rows) {
        this.shape = shape;
        this.file = file;
        this.rows = rows.order(ByteOrder.LITTLE_ENDIAN);
    }

    static OffsetTable mapped(ByteBuffer wholeFile, Shape shape) {
        return new OffsetTable(
                shape, null, wholeFile.slice((int) shape.position, shape.frames * SegmentTrailer.ROW_BYTES));
    }

    static OffsetTable unmapped(StorageFile file, Shape shape) {
        return new OffsetTable(
                shape,
                file,
                ByteBuffer.allocate(ROWS_PER_READ * SegmentTrailer.ROW_BYTES).limit(0));
    }

    /**
     * Returns the ordinal of the last frame that starts at or below {@code lsn}, or -1. The search starts where the frame would be
     * if all had the same number of records, and widens from there, so that it usually touches one page of the table.
     */
    int ordinal(long lsn) throws IOException, InvalidBytesException {
        long wanted = lsn - shape.baseLsn;
        int frames = shape.frames;
        int guess = Math.clamp(wanted * frames / Math.max(1, shape.endLsn - shape.baseLsn), 0, frames - 1);
        // Invariant: rows below low start at or below the LSN, and rows from high on start above it.
        int low = 0;
        int high = frames;
        for (int row = guess, step = 1; row >= low && row < high; step *= 2) {
            if (field(row, 0) <= wanted) {
                low = row + 1;
                row += step;
            } else {
                high = row;
                row -= step;
            }
        }
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (field(middle, 0) <= wanted) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low - 1;
    }

    /** Returns the position of a frame, or of the table if {@code ordinal} is the number of frames. */
    long position(int ordinal) throws IOException, InvalidBytesException {
        return ordinal == shape.frames ? shape.position : field(ordinal, POSITION) * FrameFormat.ALIGNMENT;
    }

    private long field(int row, int offset) throws IOException, InvalidBytesException {
        if (file != null && !isBuffered(row)) {
            firstRow = Math.max(0, row - ROWS_PER_READ / 2);
            file.read(rows.clear(), shape.position + (long) firstRow * SegmentTrailer.ROW_BYTES);
            rows.flip();
            if (!isBuffered(row)) {
                throw new InvalidBytesException("the file ends within the offset table, before row " + row);
            }
        }
        return Integer.toUnsignedLong(rows.getInt((row - firstRow) * SegmentTrailer.ROW_BYTES + offset));
    }

    private boolean isBuffered(int row) {
        return row >= firstRow && row - firstRow < rows.limit() / SegmentTrailer.ROW_BYTES;
    }
}
