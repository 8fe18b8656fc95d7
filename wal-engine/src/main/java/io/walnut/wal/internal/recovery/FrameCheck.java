package io.walnut.wal.internal.recovery;

import io.walnut.wal.internal.format.Blocks;
import io.walnut.wal.internal.format.FrameFormat;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.NewerVersionException;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.format.SegmentTrailer;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.DirectIo;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.recovery.ScrubFinding;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.Consumer;
import java.util.function.IntConsumer;

/**
 * Reads a sealed segment from the disk and verifies it frame by frame. It bypasses the page cache if the storage can, and does
 * not use the mapping, because that would push out of memory what readers need.
 */
public final class FrameCheck {
    private static final int CHUNK_BYTES = 256 << 10; // small, because an append waits for the disk meanwhile

    private final Segment segment;
    private final Consumer<ScrubFinding> found;
    private final IntConsumer pace;
    private ByteBuffer chunk = DirectIo.buffer(CHUNK_BYTES);
    private long chunkFrom;
    private long chunkTo;

    /**
     * Checks one segment.
     *
     * @param found receives each bad frame
     * @param pace receives the number of bytes of each read. It may block, and ends the check by an exception
     */
    public FrameCheck(Segment segment, Consumer<ScrubFinding> found, IntConsumer pace) {
        this.segment = segment;
        this.found = found;
        this.pace = pace;
    }

    /** The caller has retained the segment. */
    public void run() {
        run(segment.endLsn());
    }

    /** Also verifies the frames that a truncation has left in the file, and reports their damage at the segment's last record. */
    public void runOnWholeFile() {
        run(Long.MAX_VALUE);
    }

    private void run(long endLsn) {
        SegmentTrailer trailer;
        try {
            trailer = trailer();
        } catch (IOException e) {
            report(segment.baseLsn(), segment.endLsn(), segment.endPosition(), true, "its table: " + e);
            return;
        } catch (InvalidBytesException | NewerVersionException e) {
            report(segment.baseLsn(), segment.endLsn(), segment.endPosition(), false, "its table: " + e.getMessage());
            return;
        }
        long[] lsns = trailer.firstLsns();
        long[] positions = trailer.positions();
        for (int i = 0; i < lsns.length && lsns[i] < endLsn; i++) {
            long limit = i + 1 < lsns.length ? positions[i + 1] : trailer.tablePosition();
            long next = i + 1 < lsns.length ? lsns[i + 1] : trailer.endLsn();
            long from = Math.min(lsns[i], segment.endLsn() - 1);
            try {
                check(lsns[i], positions[i], limit, trailer.salt());
            } catch (IOException e) {
                report(from, Math.min(next, segment.endLsn()), positions[i], true, e.toString());
            } catch (InvalidBytesException e) {
                report(from, Math.min(next, segment.endLsn()), positions[i], false, "" + e.getMessage());
            }
        }
    }

    private void report(long fromLsn, long toLsn, long position, boolean unreadable, String detail) {
        found.accept(new ScrubFinding(segment.id(), fromLsn, toLsn, position, unreadable, detail));
    }

    private SegmentTrailer trailer() throws IOException, InvalidBytesException, NewerVersionException {
        StorageFile file = segment.fileToRead();
        ByteBuffer bytes = SealedSegments.trailer(file, file.length());
        pace.accept(bytes.limit() + SegmentHeader.BYTES);
        SegmentHeader header = SealedSegments.header(file);
        SegmentTrailer trailer = SegmentTrailer.read(bytes);
        if (header.salt() != segment.salt()
                || trailer.salt() != segment.salt()
                || header.baseLsn() != segment.baseLsn()
                || trailer.endLsn() < segment.endLsn()) {
            throw new InvalidBytesException("it is not the segment that was opened");
        }
        return trailer;
    }

    private void check(long lsn, long position, long limit, int salt) throws IOException, InvalidBytesException {
        if (position < SegmentHeader.BYTES || limit <= position || limit - position > Integer.MAX_VALUE) {
            throw new InvalidBytesException("the table says that it reaches from byte " + position + " to " + limit);
        }
        if (position < chunkFrom || limit > chunkTo) {
            fill(position, limit);
        }
        int at = (int) (position - chunkFrom);
        FrameFormat.Header frame = FrameFormat.read(chunk, at, limit - position);
        if (frame.salt() != salt || frame.firstLsn() != lsn) {
            throw new InvalidBytesException("frame of LSN " + frame.firstLsn() + " where LSN " + lsn + " belongs");
        }
    }

    private void fill(long position, long limit) throws IOException, InvalidBytesException {
        long from = position & -Blocks.BYTES;
        int bytes = (int) Math.max(CHUNK_BYTES, Blocks.roundUp(limit - from));
        if (bytes > chunk.capacity()) {
            chunk = DirectIo.buffer(bytes + CHUNK_BYTES); // the next frame may be a little larger
        }
        chunkTo = chunkFrom; // nothing is valid if the read fails
        chunk.clear().limit(bytes);
        int read = segment.fileToRead().readPastCache(chunk, from);
        chunk.clear().order(ByteOrder.LITTLE_ENDIAN);
        pace.accept(read);
        chunkFrom = from;
        chunkTo = from + read;
        if (chunkTo < limit) {
            throw new InvalidBytesException("the file ends at byte " + chunkTo);
        }
    }
}
