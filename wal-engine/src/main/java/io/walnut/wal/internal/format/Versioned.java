package io.walnut.wal.internal.format;

import java.nio.ByteBuffer;

/** Verifies the magic, version and checksum with which every layout except the frame starts. */
final class Versioned {
    private static final ByteBuffer EMPTY = ByteBuffer.allocate(0);

    private Versioned() {}

    static void check(String what, ByteBuffer bytes, long magic, int version, int atVersion, int atCrc, int length)
            throws InvalidBytesException, NewerVersionException {
        check(what, bytes, magic, version, atVersion, atCrc, length, EMPTY);
    }

    /** Verifies a layout whose checksum also covers {@code more}. */
    static void check(
            String what,
            ByteBuffer bytes,
            long magic,
            int version,
            int atVersion,
            int atCrc,
            int length,
            ByteBuffer more)
            throws InvalidBytesException, NewerVersionException {
        if (bytes.limit() < length) {
            throw new InvalidBytesException(what + ": " + bytes.limit() + " bytes, expected " + length);
        }
        if (bytes.getLong(0) != magic) {
            throw new InvalidBytesException("%s: magic %016x, expected %016x".formatted(what, bytes.getLong(0), magic));
        }
        int crc = Checksum.without(bytes, atCrc, length, more);
        if (crc != bytes.getInt(atCrc)) {
            throw new InvalidBytesException(
                    "%s: checksum computed %08x, stored %08x".formatted(what, crc, bytes.getInt(atCrc)));
        }
        if (bytes.getInt(atVersion) != version) {
            throw new NewerVersionException(what, bytes.getInt(atVersion), version);
        }
    }
}
