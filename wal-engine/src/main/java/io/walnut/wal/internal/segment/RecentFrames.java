package io.walnut.wal.internal.segment;

import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;

/**
 * A ring buffer with the bytes most recently written to a segment, for readers that follow the end of the log. Because writes
 * bypass the page cache, the readers would otherwise have to read from the disk. Each byte of the file is at its position
 * modulo the size of the ring.
 *
 * <p>This class does not decide which bytes may be read. Readers only ask for bytes below the published end of the segment,
 * and no byte of a segment is ever written twice.
 */
public final class RecentFrames {
    /** How far a reader may lag behind before it has to read the file. */
    private static final int MAX_BYTES = 1 << 20;

    private final byte[] ring;
    private final long start;
    private volatile long end; // position after the last byte that is in the ring or is being copied into it

    /**
     * Creates a buffer.
     *
     * @param start position from which on all bytes of the segment are put into the buffer
     * @param segmentBytes maximum size of the segment
     */
    RecentFrames(long start, long segmentBytes) {
        this.ring = new byte[(int) Math.min(MAX_BYTES, segmentBytes)];
        this.start = start;
        this.end = start;
    }

    /**
     * Adds bytes that are written at {@code position} of the file. May be called by several threads, and in any order of
     * positions.
     */
    public synchronized void put(ByteBuffer source, int from, int length, long position) {
        long newEnd = Math.max(end, position + length);
        end = newEnd;
        VarHandle.fullFence(); // a reader that copies a byte overwritten below must then see the new end
        long kept = Math.max(position, newEnd - ring.length);
        int left = (int) Math.max(0, position + length - kept);
        int at = (int) (kept % ring.length);
        int first = Math.min(left, ring.length - at);
        source.get(from + length - left, ring, at, first);
        source.get(from + length - left + first, ring, 0, left - first);
    }

    /**
     * Copies bytes of the file to {@code target}. Returns false if the buffer does not contain all of them, or not any more.
     */
    boolean copy(long position, byte[] target, int length) {
        if (position < start || position < end - ring.length) {
            return false;
        }
        int at = (int) (position % ring.length);
        int first = Math.min(length, ring.length - at);
        System.arraycopy(ring, at, target, 0, first);
        System.arraycopy(ring, 0, target, first, length - first);
        VarHandle.acquireFence();
        return position >= end - ring.length;
    }
}
