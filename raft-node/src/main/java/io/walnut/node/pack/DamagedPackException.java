package io.walnut.node.pack;

import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Thrown if the store has answered, but lacks a pack or has returned wrong bytes. */
public final class DamagedPackException extends IOException {
    private static final long serialVersionUID = 1L;

    public DamagedPackException(String message) {
        super(message);
    }

    /** Throws unless the remaining bytes have this length and checksum. */
    static void check(ByteBuffer bytes, int length, int crc32c, Extent extent, BatchSummary part)
            throws DamagedPackException {
        int found = PackWriter.crc32c(bytes);
        if (bytes.remaining() != length || found != crc32c) {
            throw new DamagedPackException(
                    "offsets %d to %d of the log with the id %d in pack %s: found %d bytes with the checksum %08x, expected %d with %08x"
                            .formatted(
                                    part.fromOffset(),
                                    part.toOffset() - 1,
                                    extent.logId(),
                                    extent.pack().fileName(),
                                    bytes.remaining(),
                                    found,
                                    length,
                                    crc32c));
        }
    }
}
