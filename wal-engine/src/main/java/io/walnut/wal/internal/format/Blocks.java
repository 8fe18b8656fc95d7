package io.walnut.wal.internal.format;

import java.nio.ByteBuffer;

/**
 * The unit of writes. Each write begins and ends at a multiple of it, so that no write touches a block that holds durable
 * bytes.
 */
public final class Blocks {
    public static final int BYTES = 4096;

    private Blocks() {}

    /**
     * Returns whether the remaining bytes of a buffer are aligned for direct I/O: they are in direct memory, and their
     * address, length and position in the file are multiples of a block.
     */
    public static boolean areWhole(ByteBuffer source, long position) {
        return source.isDirect()
                && source.remaining() % BYTES == 0
                && position % BYTES == 0
                && source.alignmentOffset(source.position(), BYTES) == 0;
    }

    /** Rounds a length or position up to a multiple of the block size. */
    public static long roundUp(long bytes) {
        return (bytes + BYTES - 1) & -BYTES;
    }
}
