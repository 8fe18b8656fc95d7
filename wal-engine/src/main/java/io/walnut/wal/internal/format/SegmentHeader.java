package io.walnut.wal.internal.format;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.UUID;

/**
 * The header of a segment, which is the first block of its file. Little endian:
 *
 * <pre>
 *  0        8         12       16            32           40         48     52  56            64                4096
 *  +--------+---------+--------+-------------+------------+----------+------+---+-------------+-----------------+
 *  | magic  | version | crc32c | log UUID    | segment id | base LSN | salt | 0 | made length | zeros           |
 *  +--------+---------+--------+-------------+------------+----------+------+---+-------------+-----------------+
 * </pre>
 *
 * {@code made length} is the length of the prepared file; the file never gets shorter before the segment is sealed. The
 * checksum covers the whole block except for the checksum itself. A block of zeros means that nothing was ever written to the
 * prepared file.
 */
public record SegmentHeader(UUID log, long segmentId, long baseLsn, int salt, long madeBytes) {
    /** Length of the header, which is one block. */
    public static final int BYTES = Blocks.BYTES;

    private static final long MAGIC = 0x4753_5455_4E4C_4157L; // "WALNUTSG"
    private static final int VERSION = 1;
    private static final int AT_VERSION = 8;
    private static final int AT_CRC = 12;
    private static final int AT_LOG = 16;
    private static final int AT_ID = 32;
    private static final int AT_BASE = 40;
    private static final int AT_SALT = 48;
    private static final int AT_MADE = 56;

    /** Writes the header to the start of {@code target}, where the whole block must be zero. */
    public void write(ByteBuffer target) {
        target.putLong(0, MAGIC);
        target.putInt(AT_VERSION, VERSION);
        target.putLong(AT_LOG, log.getMostSignificantBits());
        target.putLong(AT_LOG + Long.BYTES, log.getLeastSignificantBits());
        target.putLong(AT_ID, segmentId);
        target.putLong(AT_BASE, baseLsn);
        target.putInt(AT_SALT, salt);
        target.putLong(AT_MADE, madeBytes);
        target.putInt(AT_CRC, Checksum.without(target, AT_CRC, BYTES));
    }

    public static SegmentHeader read(ByteBuffer block) throws InvalidBytesException, NewerVersionException {
        ByteBuffer bytes = block.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        Versioned.check("segment header", bytes, MAGIC, VERSION, AT_VERSION, AT_CRC, BYTES);
        return new SegmentHeader(
                new UUID(bytes.getLong(AT_LOG), bytes.getLong(AT_LOG + Long.BYTES)),
                bytes.getLong(AT_ID),
                bytes.getLong(AT_BASE),
                bytes.getInt(AT_SALT),
                bytes.getLong(AT_MADE));
    }
}
