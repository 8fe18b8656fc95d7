package io.walnut.wal.internal.format;

import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * CRC32C (Castagnoli) checksums, for which processors have instructions. To avoid garbage, these methods do not create a view
 * of the buffer; they change its position and limit and restore them before they return.
 */
final class Checksum {
    private Checksum() {}

    /** Returns the checksum of the bytes {@code [from, to)}, regardless of the position of the buffer. */
    static int of(ByteBuffer bytes, int from, int to) {
        return of(new CRC32C(), bytes, from, to);
    }

    /** Returns the same checksum, computed with a reusable {@code crc}. */
    static int of(CRC32C crc, ByteBuffer bytes, int from, int to) {
        crc.reset();
        update(crc, bytes, from, to);
        return (int) crc.getValue();
    }

    /** Returns the checksum of the bytes {@code [0, to)} except for the four bytes at {@code field}, which store it. */
    static int without(ByteBuffer bytes, int field, int to) {
        return without(bytes, field, to, ByteBuffer.allocate(0));
    }

    /** Returns the checksum of the same bytes followed by the remaining bytes of {@code more}. */
    static int without(ByteBuffer bytes, int field, int to, ByteBuffer more) {
        CRC32C crc = new CRC32C();
        update(crc, bytes, 0, field);
        update(crc, bytes, field + Integer.BYTES, to);
        crc.update(more.duplicate());
        return (int) crc.getValue();
    }

    private static void update(CRC32C crc, ByteBuffer bytes, int from, int to) {
        int position = bytes.position();
        int limit = bytes.limit();
        crc.update(bytes.limit(to).position(from));
        bytes.limit(limit).position(position);
    }
}
