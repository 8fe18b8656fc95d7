package io.walnut.wal.internal.segment;

import java.util.Arrays;
import java.util.stream.IntStream;

/**
 * The LSN and position at which each frame of a segment starts, in eight bytes per frame. Immutable; {@link #with} shares the
 * array as long as it has room.
 */
public final class FrameIndex {
    public static final FrameIndex EMPTY = new FrameIndex(0, new long[0], 0);

    private static final int MAX_INITIAL_FRAMES = 1 << 20;

    private final long baseLsn; // first LSN of the first frame
    private final long[] rows; // the first LSN minus baseLsn in the upper half, and the position in the lower half
    private final int count;

    private FrameIndex(long baseLsn, long[] rows, int count) {
        this.baseLsn = baseLsn;
        this.rows = rows;
        this.count = count;
    }

    public static FrameIndex of(long[] firstLsns, long[] positions) {
        return EMPTY.with(firstLsns, positions, 0, firstLsns.length);
    }

    /**
     * Returns an empty index with room for slightly more than {@code frames}, the number of frames in the previous segment.
     */
    public static FrameIndex sizedFor(int frames) {
        return new FrameIndex(0, new long[Math.min(frames, MAX_INITIAL_FRAMES) / 8 * 9], 0);
    }

    /** Returns an index with one more frame. Only the newest index may be extended, and only by one thread. */
    public FrameIndex with(long firstLsn, long position) {
        long first = count == 0 ? firstLsn : baseLsn;
        long[] grown = withCapacityFor(1);
        grown[count] = row(firstLsn - first, position);
        return new FrameIndex(first, grown, count + 1);
    }

    /**
     * Returns an index with {@code frames} more frames, whose positions are {@code base} plus their offsets. Only the newest
     * index may be extended, and only by one thread.
     */
    public FrameIndex with(long[] firstLsnsOfFrames, long[] offsets, long base, int frames) {
        long first = count == 0 && frames > 0 ? firstLsnsOfFrames[0] : baseLsn;
        long[] grown = withCapacityFor(frames);
        for (int i = 0; i < frames; i++) {
            grown[count + i] = row(firstLsnsOfFrames[i] - first, base + offsets[i]);
        }
        return new FrameIndex(first, grown, count + frames);
    }

    private long[] withCapacityFor(int frames) {
        int needed = count + frames;
        return needed <= rows.length ? rows : Arrays.copyOf(rows, Math.max(16, Math.max(count * 2, needed)));
    }

    /** Both numbers fit into an int, as the offset table of the sealed segment requires. */
    private static long row(long relativeLsn, long position) {
        return (long) Math.toIntExact(relativeLsn) << Integer.SIZE | Math.toIntExact(position);
    }

    /** Returns the frames that start below an LSN. */
    public FrameIndex below(long lsn) {
        int kept = ordinal(lsn - 1) + 1;
        return kept == count ? this : new FrameIndex(baseLsn, Arrays.copyOf(rows, kept), kept);
    }

    /** Returns the frames that start at or above an LSN. */
    public FrameIndex from(long lsn) {
        int first = ordinal(lsn - 1) + 1;
        return of(Arrays.copyOfRange(firstLsns(), first, count), Arrays.copyOfRange(positions(), first, count));
    }

    public int count() {
        return count;
    }

    /** Returns the ordinal of the last frame that starts at or below {@code lsn}, or -1. */
    public int ordinal(long lsn) {
        if (lsn < baseLsn) {
            return -1;
        }
        int found =
                Arrays.binarySearch(rows, 0, count, row(Math.min(lsn - baseLsn, Integer.MAX_VALUE), Integer.MAX_VALUE));
        return found >= 0 ? found : -found - 2;
    }

    public long firstLsn(int ordinal) {
        return baseLsn + (rows[ordinal] >>> Integer.SIZE);
    }

    public long position(int ordinal) {
        return (int) rows[ordinal];
    }

    public long[] firstLsns() {
        return IntStream.range(0, count).mapToLong(this::firstLsn).toArray();
    }

    public long[] positions() {
        return IntStream.range(0, count).mapToLong(this::position).toArray();
    }
}
