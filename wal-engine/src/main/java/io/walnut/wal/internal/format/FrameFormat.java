package io.walnut.wal.internal.format;

import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * The layout of a frame, which holds one batch on disk. Little endian; a frame starts at a multiple of 8 bytes.
 *
 * <pre>
 *  0       4       8               16              24      28      32      36      40
 *  +-------+-------+---------------+---------------+-------+-------+-------+-------+----------------+---------+
 *  | crc   | length| first LSN     | durable LSN   | salt  | bytes | count | flags | records        | padding |
 *  +-------+-------+---------------+---------------+-------+-------+-------+-------+----------------+---------+
 *   crc     CRC32C of everything from length to the end of the padding
 *   length  of the whole frame with header and padding, a multiple of 8
 *   durable every LSN below this one was durable when the frame was written
 *   salt    of the segment
 *   bytes   length of the records as they are stored; the padding after them is zero
 *   flags   0: not compressed; 1: an LZ4 block; 2: a Zstandard frame; plus 256 if a compaction may have left gaps.
 *           Compressed records are stored as their uncompressed length, u32, followed by the compressed bytes;
 *           bytes is the length of both
 *
 *  0       4               12
 *  +-------+---------------+------------------+
 *  | length| tag           | payload (length) |   a record; the next one follows immediately
 *  +-------+---------------+------------------+
 *
 *  0          4       8
 *  +----------+-------+
 *  | ffffffff | count |   a gap, only if the flags allow it: a compaction removed this many records here
 *  +----------+-------+
 * </pre>
 */
public final class FrameFormat {
    /** Length of the header in front of the payload of a record. */
    public static final int RECORD_HEADER_BYTES = 12;

    /** Maximum length of the records in a frame. */
    public static final int MAX_RECORDS_BYTES = 256 << 20;

    /** Length of the field that stores the uncompressed length, in front of compressed records. */
    public static final int RAW_LENGTH_BYTES = 4;

    /** Length of a gap; shorter than any record. */
    public static final int GAP_BYTES = 8;

    public static final int HEADER_BYTES = 40;
    public static final int ALIGNMENT = 8;

    static final int CRC = 0;
    static final int LENGTH = 4;
    static final int FIRST_LSN = 8;
    static final int DURABLE_LSN = 16;
    static final int SALT = 24;
    static final int PAYLOAD_BYTES = 28;
    static final int COUNT = 32;
    static final int FLAGS = 36;

    private static final int MAX_CODEC = 2;
    private static final int CODEC_MASK = 0xFF;
    private static final int COMPACTED = 0x100;
    private static final int GAP_MARK = 0xFFFF_FFFF;

    private FrameFormat() {}

    /**
     * Returns the maximum space that a batch of this many encoded bytes takes on disk, with header and padding to the block.
     */
    public static long paddedBytes(long payloadBytes) {
        return Blocks.roundUp(HEADER_BYTES + payloadBytes);
    }

    /** Returns the length of a frame with this many bytes of records, without padding to the block. */
    public static long frameBytes(long payloadBytes) {
        return (HEADER_BYTES + payloadBytes + ALIGNMENT - 1) & -ALIGNMENT;
    }

    /** Writes the header of a record at the position of the buffer. The caller then writes the payload. */
    public static void putRecordHeader(ByteBuffer target, int lengthBytes, long tag) {
        target.putInt(lengthBytes);
        target.putLong(tag);
    }

    /** The header of a frame. */
    public record Header(int length, int payloadBytes, long firstLsn, long durableLsn, int salt, int count) {
        /** Returns the LSN after the last record. */
        public long endLsn() {
            return firstLsn + count;
        }
    }

    /** Writes the fields that are known when a batch is accepted. {@link #finish} writes the others. */
    public static void begin(ByteBuffer target, int at, int length, int payloadBytes, long firstLsn, int count) {
        target.putInt(at + LENGTH, length);
        target.putLong(at + FIRST_LSN, firstLsn);
        target.putInt(at + PAYLOAD_BYTES, payloadBytes);
        target.putInt(at + COUNT, count);
        target.putInt(at + FLAGS, 0);
    }

    public static int length(ByteBuffer source, int at) {
        return source.getInt(at + LENGTH);
    }

    public static long firstLsn(ByteBuffer source, int at) {
        return source.getLong(at + FIRST_LSN);
    }

    public static int salt(ByteBuffer source, int at) {
        return source.getInt(at + SALT);
    }

    /** Returns the length of header and records, without the padding. */
    public static int usedBytes(ByteBuffer source, int at) {
        return HEADER_BYTES + source.getInt(at + PAYLOAD_BYTES);
    }

    public static int count(ByteBuffer source, int at) {
        return source.getInt(at + COUNT);
    }

    /** Returns the codec with which the records are compressed, or 0. */
    public static int codec(ByteBuffer source, int at) {
        return source.getInt(at + FLAGS) & CODEC_MASK;
    }

    /** Returns whether there may be gaps among the records. */
    public static boolean isCompacted(ByteBuffer source, int at) {
        return (source.getInt(at + FLAGS) & COMPACTED) != 0;
    }

    /** Marks a frame that may have gaps among its records. Must be called after {@link #begin} and {@link #setCodec}. */
    public static void setCompacted(ByteBuffer target, int at) {
        target.putInt(at + FLAGS, target.getInt(at + FLAGS) | COMPACTED);
    }

    /** Writes a gap for {@code count} records, at least 1, at the position of the buffer. */
    public static void putGap(ByteBuffer target, int count) {
        target.putInt(GAP_MARK);
        target.putInt(count);
    }

    /**
     * Marks a frame whose records are compressed. The stored bytes must start with the uncompressed length. Must be called
     * after {@link #begin}.
     */
    public static void setCodec(ByteBuffer target, int at, int codec) {
        target.putInt(at + FLAGS, codec);
    }

    /** Returns the uncompressed length of the records. */
    public static int recordsBytes(ByteBuffer source, int at) {
        return source.getInt(at + (codec(source, at) == 0 ? PAYLOAD_BYTES : HEADER_BYTES));
    }

    /** Extends a frame to a new length. The added bytes must be zero. */
    public static void pad(ByteBuffer target, int at, int length) {
        target.putInt(at + LENGTH, length);
    }

    /** Writes the fields that are only known when the frame is written to disk, and the checksum. */
    public static void finish(ByteBuffer target, int at, long durableLsn, int salt, CRC32C crc) {
        target.putLong(at + DURABLE_LSN, durableLsn);
        target.putInt(at + SALT, salt);
        target.putInt(at + CRC, Checksum.of(crc, target, at + LENGTH, at + length(target, at)));
    }

    /** Returns the length of the frame at {@code at}, or -1 if its header is implausible. Does not verify the checksum. */
    public static int plausibleLength(ByteBuffer source, int at, long available) {
        if (available < HEADER_BYTES) {
            return -1;
        }
        int length = source.getInt(at + LENGTH);
        int payload = source.getInt(at + PAYLOAD_BYTES);
        int codec = source.getInt(at + FLAGS) & ~COMPACTED;
        boolean compacted = isCompacted(source, at);
        boolean plausible = length >= HEADER_BYTES
                && length % ALIGNMENT == 0
                && length <= available
                && payload > RAW_LENGTH_BYTES
                && payload <= length - HEADER_BYTES
                && codec >= 0
                && codec <= MAX_CODEC;
        int records = plausible ? recordsBytes(source, at) : 0;
        plausible &= records >= (compacted ? GAP_BYTES : RECORD_HEADER_BYTES)
                && records <= MAX_RECORDS_BYTES
                && source.getInt(at + COUNT) >= 1
                && (compacted || source.getInt(at + COUNT) <= records / RECORD_HEADER_BYTES);
        return plausible ? length : -1;
    }

    /**
     * Verifies the header and the checksum of a frame, but not the structure of its records.
     *
     * @return length of the frame
     */
    public static int verify(ByteBuffer source, int at, long available, CRC32C crc) throws InvalidBytesException {
        int length = plausibleLength(source, at, available);
        if (length < 0) {
            throw new InvalidBytesException("implausible frame header");
        }
        int computed = Checksum.of(crc, source, at + LENGTH, at + length);
        if (computed != source.getInt(at + CRC)) {
            throw new InvalidBytesException(
                    "frame checksum: computed %08x, stored %08x".formatted(computed, source.getInt(at + CRC)));
        }
        return length;
    }

    /**
     * Verifies a frame, including the structure of its records, and returns its header. The structure of compressed records
     * is verified only when they are read.
     */
    public static Header read(ByteBuffer source, int at, long available) throws InvalidBytesException {
        int length = verify(source, at, available, new CRC32C());
        Header header = new Header(
                length,
                source.getInt(at + PAYLOAD_BYTES),
                source.getLong(at + FIRST_LSN),
                source.getLong(at + DURABLE_LSN),
                source.getInt(at + SALT),
                source.getInt(at + COUNT));
        int record = at + HEADER_BYTES;
        int end = record + header.payloadBytes;
        boolean compacted = isCompacted(source, at);
        for (int left = codec(source, at) == 0 ? header.count : 0; left > 0; ) {
            int gap = compacted ? gap(source, record, end, left) : 0;
            record = gap > 0 ? record + GAP_BYTES : recordAfter(source, record, end, left);
            left -= Math.max(1, gap);
        }
        return header;
    }

    /**
     * Returns the number of records in the gap at {@code at}, or 0 if there is a record. The next record follows the gap
     * immediately. For compacted frames only; the other parameters are those of {@link #recordAfter}.
     */
    public static int gap(ByteBuffer source, int at, int end, int left) throws InvalidBytesException {
        if (end - at < GAP_BYTES || source.getInt(at) != GAP_MARK) {
            return 0;
        }
        int count = source.getInt(at + Integer.BYTES);
        if (count < 1 || count > left || (count == left && at + GAP_BYTES != end)) {
            throw new InvalidBytesException("gap of " + count + " records, " + left
                    + " before the end of a frame that has " + (end - at - GAP_BYTES) + " bytes left");
        }
        return count;
    }

    /**
     * Returns the position after the record at {@code record}, and verifies that the record fits into the frame.
     *
     * @param end end of the records in the frame
     * @param left number of records from this one to the end of the frame. The last one must end exactly at {@code end}
     */
    public static int recordAfter(ByteBuffer source, int record, int end, int left) throws InvalidBytesException {
        int remaining = end - record - RECORD_HEADER_BYTES;
        int length = remaining < 0 ? -1 : source.getInt(record);
        if (length < 0 || length > remaining || (left == 1 && length != remaining)) {
            throw new InvalidBytesException("record of " + length + " bytes, " + left
                    + " before the end of a frame that has " + remaining + " bytes left for it");
        }
        return record + RECORD_HEADER_BYTES + length;
    }

    public static long tag(ByteBuffer source, int record) {
        return source.getLong(record + Integer.BYTES);
    }
}
