package io.walnut.wal.logs.gaps;

import java.util.Arrays;

/**
 * Some adjacent ranges of an {@link OffsetRanges}, at least one. Their <i>bounds</i> are the first offset of each range and the one after
 * its last, and are strictly increasing. Each bound is stored as its distance from the first bound of its group, in as few bytes as the
 * largest distance needs. Immutable.
 */
final class RangeChunk {
    private static final int GROUP_BOUNDS = 16;

    /** The heap that this object and the headers of its arrays take. */
    private static final int EMPTY_BYTES = 80;

    /** The number of offsets in all ranges. */
    final long offsets;

    private final int size;
    private final int width;
    private final long[] groups;
    private final byte[] distances; // little endian

    RangeChunk(long[] bounds) {
        size = bounds.length / 2;
        groups = new long[Math.ceilDiv(bounds.length, GROUP_BOUNDS)];
        Arrays.setAll(groups, group -> bounds[group * GROUP_BOUNDS]);
        long sum = 0;
        long largest = 0;
        for (int i = 1; i < bounds.length; i += 2) {
            sum += bounds[i] - bounds[i - 1];
            largest = Math.max(largest, bounds[i] - groups[i / GROUP_BOUNDS]);
        }
        offsets = sum;
        width = Long.BYTES - Long.numberOfLeadingZeros(largest) / Byte.SIZE;
        distances = new byte[bounds.length * width];
        for (int i = 0; i < bounds.length; i++) {
            for (int part = 0; part < width; part++) {
                distances[i * width + part] = (byte) ((bounds[i] - groups[i / GROUP_BOUNDS]) >>> (Byte.SIZE * part));
            }
        }
    }

    long bound(int number) {
        long bound = groups[number / GROUP_BOUNDS];
        for (int part = 0; part < width; part++) {
            bound += Byte.toUnsignedLong(distances[number * width + part]) << (Byte.SIZE * part);
        }
        return bound;
    }

    long[] bounds() {
        long[] all = new long[2 * size];
        Arrays.setAll(all, this::bound);
        return all;
    }

    int size() {
        return size;
    }

    long from() {
        return groups[0];
    }

    long to() {
        return bound(2 * size - 1);
    }

    /** Returns the number of the first range that ends after the offset. */
    int search(long offset) {
        int at = Arrays.binarySearch(groups, offset);
        int range = Math.max(0, at < 0 ? -at - 2 : at) * GROUP_BOUNDS / 2;
        while (range < size && bound(2 * range + 1) <= offset) {
            range++;
        }
        return range;
    }

    int heapBytes() {
        return EMPTY_BYTES + Long.BYTES * groups.length + distances.length;
    }
}
