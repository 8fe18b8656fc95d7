package io.walnut.wal.logs.gaps;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** An immutable set of offsets, as sorted ranges that do not touch each other. Takes 16 bytes per range. */
public final class OffsetRanges {
    public static final OffsetRanges NONE = new Builder().build();

    /** The first offset of each range, and the one after its last. Invariant: strictly increasing. */
    private final long[] bounds;

    private final long offsets;

    private OffsetRanges(long[] bounds) {
        this.bounds = bounds;
        long sum = 0;
        for (int i = 0; i < bounds.length; i += 2) {
            sum += bounds[i + 1] - bounds[i];
        }
        this.offsets = sum;
    }

    /** Collects ranges in the order of their first offsets. */
    public static final class Builder {
        private long[] bounds = new long[2];
        private int used;

        public Builder() {}

        /**
         * Adds the offsets from {@code from} up to, but not including, {@code to}.
         *
         * @throws IllegalArgumentException if the range is empty, or begins before the previous one or before 0
         */
        public Builder add(long from, long to) {
            if (to <= from || from < (used == 0 ? 0 : bounds[used - 2])) {
                throw new IllegalArgumentException(
                        "the range from " + from + " to " + to + " is empty or out of order");
            }
            if (used > 0 && from <= bounds[used - 1]) {
                bounds[used - 1] = Math.max(bounds[used - 1], to);
                return this;
            }
            if (used == bounds.length) {
                bounds = Arrays.copyOf(bounds, 2 * used);
            }
            bounds[used++] = from;
            bounds[used++] = to;
            return this;
        }

        /** Returns the number of ranges so far. */
        public int size() {
            return used / 2;
        }

        public OffsetRanges build() {
            return new OffsetRanges(Arrays.copyOf(bounds, used));
        }
    }

    /** Returns the number of ranges. */
    public int size() {
        return bounds.length / 2;
    }

    /** Returns the number of offsets in all ranges. */
    public long offsets() {
        return offsets;
    }

    /** Returns the first offset of a range. */
    public long from(int range) {
        return bounds[2 * range];
    }

    /** Returns the offset after the last one of a range. */
    public long to(int range) {
        return bounds[2 * range + 1];
    }

    /** Returns the number of the first range that contains the offset or lies after it; {@link #size} if there is none. */
    private int search(long offset) {
        int at = Arrays.binarySearch(bounds, offset);
        return (at < 0 ? -at - 1 : at + 1) / 2;
    }

    /** Returns the lowest offset from this one on that is not in the set. */
    public long skip(long offset) {
        int range = search(offset);
        return range < size() && from(range) <= offset ? to(range) : offset;
    }

    /** Returns the start of the range that contains {@code offset - 1}, or {@code offset} if there is none. */
    public long skipBack(long offset) {
        int range = search(offset - 1);
        return range < size() ? Math.min(offset, from(range)) : offset;
    }

    /** Returns the part of this set from {@code from} up to, but not including, {@code to}. */
    public OffsetRanges within(long from, long to) {
        if (size() == 0 || (from <= from(0) && to >= to(size() - 1))) {
            return this;
        }
        Builder part = new Builder();
        for (int i = search(from); i < size() && Math.max(from, from(i)) < to; i++) {
            part.add(Math.max(from, from(i)), Math.min(to, to(i)));
        }
        return part.build();
    }

    public OffsetRanges union(OffsetRanges other) {
        Builder both = new Builder();
        int i = 0;
        int j = 0;
        while (i < size() || j < other.size()) {
            if (j == other.size() || (i < size() && from(i) < other.from(j))) {
                both.add(from(i), to(i));
                i++;
            } else {
                both.add(other.from(j), other.to(j));
                j++;
            }
        }
        return both.build();
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof OffsetRanges ranges && Arrays.equals(bounds, ranges.bounds);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(bounds);
    }

    @Override
    public String toString() {
        return Arrays.toString(bounds);
    }
}
