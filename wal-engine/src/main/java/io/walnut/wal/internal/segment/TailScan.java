package io.walnut.wal.internal.segment;

import io.walnut.wal.internal.format.Blocks;
import io.walnut.wal.internal.format.FrameFormat;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.format.SegmentTrailer;
import io.walnut.wal.io.StorageFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The good frames of a segment that is not sealed, from its header on.
 *
 * @param endPosition end of the last good frame in the file
 * @param knownDurableLsn first LSN of a frame; a good frame records that everything below this LSN was durable
 * @param stopped why the frame after them is not good; empty at the end of the file
 */
public record TailScan(FrameIndex index, long endLsn, long endPosition, long knownDurableLsn, String stopped) {
    private static final Logger LOG = LoggerFactory.getLogger(TailScan.class);
    /** Small, because the JVM compares with vector instructions only after some hundred calls. */
    private static final int ZEROS_BYTES = 16 << 10;

    /**
     * Returns the contents of a file for the life of the arena. The file is mapped if the storage can do that, because nothing is
     * copied then. Each page is read once here, so that an unreadable page is an error of this method. Otherwise the file is
     * read.
     */
    public static ByteBuffer load(StorageFile file, Arena arena) throws IOException {
        long length = file.length();
        if (length > Integer.MAX_VALUE) {
            throw new IOException(file + " has " + length + " bytes, which no segment has");
        }
        if (length == 0) {
            return ByteBuffer.allocate(0).order(ByteOrder.LITTLE_ENDIAN);
        }
        MemorySegment bytes;
        try {
            bytes = file.map(arena, 0, length);
        } catch (IOException | OutOfMemoryError e) { // the limit of mappings is reached
            LOG.debug("{} cannot be mapped and is read", file, e);
            return read(file, arena, length);
        }
        if (bytes.isMapped()) {
            try {
                bytes.load(); // reads everything at once
            } catch (InternalError e) { // thrown by the JVM if a page of a mapping cannot be read
                throw new IOException(file + " cannot be read: " + e, e);
            }
        }
        return bytes.asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
    }

    private static ByteBuffer read(StorageFile file, Arena arena, long length) throws IOException {
        ByteBuffer bytes = arena.allocate(length, Blocks.BYTES).asByteBuffer();
        file.read(bytes, 0);
        return bytes.flip().order(ByteOrder.LITTLE_ENDIAN);
    }

    public static TailScan of(ByteBuffer bytes, SegmentHeader header) {
        return of(bytes, header.salt(), header.baseLsn());
    }

    public static TailScan of(ByteBuffer bytes, int salt, long baseLsn) {
        FrameIndex index = FrameIndex.EMPTY;
        long lsn = baseLsn;
        long durable = baseLsn;
        int at = SegmentHeader.BYTES;
        String stopped = "";
        while (at < bytes.limit()) {
            try {
                FrameFormat.Header frame = FrameFormat.read(bytes, at, bytes.limit() - at);
                if (frame.salt() != salt || frame.firstLsn() != lsn) {
                    stopped = "frame of LSN " + frame.firstLsn() + " at byte " + at + ", expected LSN " + lsn;
                    break;
                }
                index = index.with(lsn, at);
                durable = Math.max(durable, Math.min(frame.durableLsn(), lsn));
                lsn = frame.endLsn();
                at += frame.length();
            } catch (InvalidBytesException e) {
                stopped = "at byte " + at + ": " + e.getMessage();
                break;
            }
        }
        return new TailScan(
                index, lsn, at, durable == baseLsn ? baseLsn : index.firstLsn(index.ordinal(durable)), stopped);
    }

    public static TailScan empty(long lsn) {
        return new TailScan(FrameIndex.EMPTY, lsn, SegmentHeader.BYTES, lsn, "");
    }

    /** Whether the frames of a trailer are the first of these. */
    public boolean reaches(SegmentTrailer trailer) {
        int count = trailer.firstLsns().length;
        return count <= index.count()
                && Arrays.equals(trailer.firstLsns(), 0, count, index.firstLsns(), 0, count)
                && Arrays.equals(trailer.positions(), 0, count, index.positions(), 0, count)
                && trailer.endLsn() == (count == index.count() ? endLsn : index.firstLsn(count));
    }

    /** Returns the frames from one of them on. */
    public TailScan from(long lsn) {
        return new TailScan(index.from(lsn), endLsn, endPosition, lsn, stopped);
    }

    /**
     * What follows the good frames.
     *
     * @param provenLsn first LSN of a good frame that proves that the missing one was durable; or -1
     * @param ofSegment whether any good frame of the segment follows
     */
    public record Remainder(long provenLsn, boolean ofSegment) {}

    /**
     * Searches the bytes after a bad place for a good frame that proves that {@code lsn}, the one expected there, was durable.
     * Payloads may contain frames, even of this log, so a frame counts only if
     * <ul>
     *   <li>it has the salt of the segment. If the header is lost, the first frame may show the salt, because no payload can
     *       precede it. Otherwise only frames at the beginning of a block, where writes begin, are considered, by their LSNs
     *       alone;
     *   <li>its LSNs make sense: {@code lsn < durable LSN <= first LSN};
     *   <li>it is not inside the records of the bad frame, as far as that frame's header is credible.
     * </ul>
     *
     * <p>A copy of a frame of this segment in a later payload proves as much as the frame itself.
     *
     * @param wasDurable whether {@code lsn} is known to have been durable, in which case any later frame counts
     */
    public static Remainder scanRemainder(
            ByteBuffer bytes, int from, long lsn, @Nullable SegmentHeader header, boolean wasDurable) {
        boolean ofSegment = false;
        Integer salt = header != null ? Integer.valueOf(header.salt()) : saltOfFirstFrame(bytes, lsn);
        int last = bytes.limit() - FrameFormat.HEADER_BYTES; // a truncated file may end between two multiples of 8
        int step = salt == null ? Blocks.BYTES : FrameFormat.ALIGNMENT;
        int at = from + plausibleBytes(bytes, from, lsn, salt);
        if (salt == null) {
            at = (int) Blocks.roundUp(at);
        }
        ByteBuffer zeros = ByteBuffer.allocateDirect(ZEROS_BYTES);
        while (at <= last) {
            if (at % Blocks.BYTES == 0 && bytes.getLong(at) == 0) {
                int zero = zeros(bytes, at, zeros) & -Blocks.BYTES;
                if (zero > 0) {
                    at += zero;
                    continue;
                }
            }
            if (salt != null
                    && FrameFormat.salt(bytes, at) != salt) { // the usual case in a recycled file, so it must be fast
                at += FrameFormat.ALIGNMENT;
                continue;
            }
            FrameFormat.Header frame = candidate(bytes, at, salt);
            if (frame != null) {
                if (lsn < (wasDurable ? frame.firstLsn() : frame.durableLsn())
                        && frame.durableLsn() <= frame.firstLsn()) {
                    return new Remainder(frame.firstLsn(), true);
                }
                ofSegment = true;
            }
            int next = at + (frame == null ? step : frame.length());
            at = salt == null ? (int) Blocks.roundUp(next) : next;
        }
        return new Remainder(-1, ofSegment);
    }

    /** Number of zero bytes from {@code at} on, limited by the size of {@code zeros}. */
    private static int zeros(ByteBuffer bytes, int at, ByteBuffer zeros) {
        int length = Math.min(zeros.capacity(), bytes.limit() - at);
        int differs = bytes.slice(at, length).mismatch(zeros.slice(0, length));
        return differs < 0 ? length : differs;
    }

    public static FrameFormat.@Nullable Header candidate(ByteBuffer bytes, int at, @Nullable Integer salt) {
        int available = bytes.limit() - at;
        if (FrameFormat.plausibleLength(bytes, at, available) < 0
                || (salt == null ? at % Blocks.BYTES != 0 : FrameFormat.salt(bytes, at) != salt)) {
            return null;
        }
        try {
            return FrameFormat.read(bytes, at, available);
        } catch (InvalidBytesException e) {
            return null;
        }
    }

    public static @Nullable Integer saltOfFirstFrame(ByteBuffer bytes, long lsn) {
        FrameFormat.Header first =
                SegmentHeader.BYTES < bytes.limit() ? candidate(bytes, SegmentHeader.BYTES, null) : null;
        return first != null && first.firstLsn() == lsn ? Integer.valueOf(first.salt()) : null;
    }

    /**
     * Returns the number of bytes up to the end of the records of the bad frame at {@code at} if its header is credible,
     * otherwise 0. A flipped bit in the length is noticed, because the length must match the records or the block.
     */
    public static int plausibleBytes(ByteBuffer bytes, int at, long lsn, @Nullable Integer salt) {
        int length = FrameFormat.plausibleLength(bytes, at, bytes.limit() - at);
        if (length < 0
                || FrameFormat.firstLsn(bytes, at) != lsn
                || (salt != null && FrameFormat.salt(bytes, at) != salt)) {
            return 0;
        }
        int used = FrameFormat.usedBytes(bytes, at);
        boolean tight = length - used < FrameFormat.ALIGNMENT;
        boolean padded = (at + length) % Blocks.BYTES == 0 && length - used < Blocks.BYTES;
        return tight || padded ? used & -FrameFormat.ALIGNMENT : 0;
    }

    /** Whether the frames end at the end of a write, and are followed only by zeros or by old contents of a recycled file. */
    public boolean endsHere(ByteBuffer bytes, int salt) {
        int at = (int) endPosition;
        return at % Blocks.BYTES == 0
                && (bytes.limit() - at < FrameFormat.HEADER_BYTES
                        || (FrameFormat.salt(bytes, at) != salt && FrameFormat.firstLsn(bytes, at) != endLsn));
    }

    /** Whether all bytes are zero. */
    public static boolean isZero(ByteBuffer bytes) {
        ByteBuffer zeros = ByteBuffer.allocateDirect(ZEROS_BYTES);
        int at = 0;
        while (at < bytes.limit()) {
            int zero = zeros(bytes, at, zeros);
            if (zero < Math.min(ZEROS_BYTES, bytes.limit() - at)) {
                return false;
            }
            at += zero;
        }
        return true;
    }

    /** Whether the block at {@code at}, or what there is of it, is zero. */
    public static boolean isZero(ByteBuffer bytes, int at) {
        int length = Math.min(Blocks.BYTES, bytes.limit() - at);
        return bytes.slice(at, length).mismatch(ByteBuffer.allocate(length)) < 0;
    }
}
