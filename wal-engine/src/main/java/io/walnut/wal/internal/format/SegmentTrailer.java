package io.walnut.wal.internal.format;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Optional;

/**
 * The trailer of a sealed segment: the offset table and the footer at the end of the file. Little endian:
 *
 * <pre>
 *  table, one row per frame
 *  0                    4              8
 *  +--------------------+--------------+-- ... --+
 *  | first LSN-base LSN | position / 8 |         |
 *  +--------------------+--------------+-- ... --+
 *
 *  footer, the last 64 bytes of the file
 *  0       8         12       16         24        32     40      48       52     56       64
 *  +-------+---------+--------+----------+---------+------+-------+--------+------+--------+
 *  | magic | version | crc32c | base LSN | end LSN | salt | table | frames | gone | length |
 *  +-------+---------+--------+----------+---------+------+-------+--------+------+--------+
 * </pre>
 *
 * {@code table} is the position of the table, after the frames. {@code gone} is the number of LSNs from base to end whose
 * records were removed by a compaction. {@code length} is the length of the file. The checksum covers the footer, except for
 * the checksum itself, followed by the table.
 */
@SuppressWarnings("ArrayRecordComponent") // the arrays are not copied, because nobody changes them
public record SegmentTrailer(
        long baseLsn, long endLsn, int salt, long tablePosition, long[] firstLsns, long[] positions, int gone) {
    public static final int FOOTER_BYTES = 64;
    public static final int ROW_BYTES = 8;

    private static final long MAGIC = 0x5446_5455_4E4C_4157L; // "WALNUTFT"
    private static final int VERSION = 1;
    private static final int AT_VERSION = 8;
    private static final int AT_CRC = 12;
    private static final int AT_BASE = 16;
    private static final int AT_END = 24;
    private static final int AT_SALT = 32;
    private static final int AT_TABLE = 40;
    private static final int AT_FRAMES = 48;
    private static final int AT_GONE = 52;
    private static final int AT_LENGTH = 56;

    /** Encodes table and footer, which fill the file from {@code tablePosition} to its end. */
    public ByteBuffer encode() {
        int tableBytes = firstLsns.length * ROW_BYTES;
        ByteBuffer trailer = ByteBuffer.allocate(tableBytes + FOOTER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        for (int i = 0; i < firstLsns.length; i++) {
            trailer.putInt(i * ROW_BYTES, Math.toIntExact(firstLsns[i] - baseLsn));
            trailer.putInt(i * ROW_BYTES + Integer.BYTES, Math.toIntExact(positions[i] / FrameFormat.ALIGNMENT));
        }
        ByteBuffer footer = trailer.slice(tableBytes, FOOTER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        footer.putLong(0, MAGIC);
        footer.putInt(AT_VERSION, VERSION);
        footer.putLong(AT_BASE, baseLsn);
        footer.putLong(AT_END, endLsn);
        footer.putInt(AT_SALT, salt);
        footer.putLong(AT_TABLE, tablePosition);
        footer.putInt(AT_FRAMES, firstLsns.length);
        footer.putInt(AT_GONE, gone);
        footer.putLong(AT_LENGTH, tablePosition + tableBytes + FOOTER_BYTES);
        footer.putInt(AT_CRC, Checksum.without(footer, AT_CRC, FOOTER_BYTES, trailer.slice(0, tableBytes)));
        return trailer;
    }

    /** Returns the position at which the trailer starts, according to the footer, whose checksum is not verified yet. */
    public static long tablePosition(ByteBuffer footer, long fileLength) throws InvalidBytesException {
        ByteBuffer bytes = footer.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        checkLength(bytes.limit());
        long table = bytes.getLong(AT_TABLE);
        long frames = bytes.getInt(AT_FRAMES);
        if (bytes.getLong(0) != MAGIC
                || frames < 1
                || table < SegmentHeader.BYTES
                || table % Blocks.BYTES != 0
                || fileLength > Integer.MAX_VALUE
                || table + frames * ROW_BYTES + FOOTER_BYTES != fileLength) {
            throw new InvalidBytesException("segment footer: missing, or not for a file of " + fileLength + " bytes");
        }
        return table;
    }

    /** Returns the number of LSNs removed by a compaction, according to the footer, whose checksum is not verified. */
    public static int gone(ByteBuffer footer) {
        return footer.duplicate().order(ByteOrder.LITTLE_ENDIAN).getInt(AT_GONE);
    }

    /**
     * Returns the fields of a footer without verifying its checksum, which would require the table. Empty unless the footer has this
     * version and its fields fit each other and the length of the file.
     */
    public static Optional<Footer> plausible(ByteBuffer footer, long fileLength) throws InvalidBytesException {
        long _ = tablePosition(footer, fileLength);
        ByteBuffer bytes = footer.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        Footer fields = fields(bytes);
        return bytes.getInt(AT_VERSION) == VERSION
                        && bytes.getLong(AT_LENGTH) == fileLength
                        && fields.gone >= 0
                        && fields.gone <= fields.endLsn - fields.baseLsn
                ? Optional.of(fields)
                : Optional.empty();
    }

    /** The fields of a footer. */
    public record Footer(long baseLsn, long endLsn, int salt, long tablePosition, int frames, int gone) {}

    /** Verifies a whole trailer and returns the fields of its footer. */
    public static Footer check(ByteBuffer trailer) throws InvalidBytesException, NewerVersionException {
        checkLength(trailer.limit());
        int tableBytes = trailer.limit() - FOOTER_BYTES;
        ByteBuffer footer = trailer.slice(tableBytes, FOOTER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        Versioned.check(
                "segment footer",
                footer,
                MAGIC,
                VERSION,
                AT_VERSION,
                AT_CRC,
                FOOTER_BYTES,
                trailer.slice(0, tableBytes));
        int frames = tableBytes / ROW_BYTES;
        if (footer.getInt(AT_FRAMES) != frames) {
            throw new InvalidBytesException(
                    "segment footer: " + footer.getInt(AT_FRAMES) + " frames, table has " + frames);
        }
        return fields(footer);
    }

    private static Footer fields(ByteBuffer footer) {
        return new Footer(
                footer.getLong(AT_BASE),
                footer.getLong(AT_END),
                footer.getInt(AT_SALT),
                footer.getLong(AT_TABLE),
                footer.getInt(AT_FRAMES),
                footer.getInt(AT_GONE));
    }

    /** Verifies and decodes a whole trailer. */
    public static SegmentTrailer read(ByteBuffer trailer) throws InvalidBytesException, NewerVersionException {
        Footer footer = check(trailer);
        ByteBuffer rows = trailer.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        long[] firstLsns = new long[footer.frames];
        long[] positions = new long[footer.frames];
        for (int i = 0; i < footer.frames; i++) {
            firstLsns[i] = footer.baseLsn + Integer.toUnsignedLong(rows.getInt(i * ROW_BYTES));
            positions[i] = Integer.toUnsignedLong(rows.getInt(i * ROW_BYTES + Integer.BYTES)) * FrameFormat.ALIGNMENT;
        }
        return new SegmentTrailer(
                footer.baseLsn, footer.endLsn, footer.salt, footer.tablePosition, firstLsns, positions, footer.gone);
    }

    private static void checkLength(int bytes) throws InvalidBytesException {
        if (bytes < FOOTER_BYTES) {
            throw new InvalidBytesException("segment footer: " + bytes + " bytes, expected " + FOOTER_BYTES);
        }
    }
}
