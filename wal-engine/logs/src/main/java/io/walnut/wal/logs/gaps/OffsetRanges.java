package io.walnut.wal.logs.gaps;

import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.check.Violations;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * An immutable set of offsets, as sorted ranges that do not touch each other. Takes 3 to 5 bytes per usual range.
 *
 * <p>The ranges are stored in chunks. The result of {@link #union} or {@link #within} shares the chunks that have not changed, so
 * these methods copy only the changed chunks and one reference for each of the others.
 */
public final class OffsetRanges {
    public static final OffsetRanges NONE = new Builder().build();

    private static final int CHUNK_RANGES = 1024;

    /** Invariant: two adjacent chunks together have more than {@link #CHUNK_RANGES} ranges. */
    private final RangeChunk[] chunks;

    /** The number of the first range of each chunk, followed by the number of all ranges. */
    private final int[] firstRanges;

    private final long offsets;
    private final long heapBytes;

    private OffsetRanges(RangeChunk[] chunks) {
        this.chunks = chunks;
        this.firstRanges = new int[chunks.length + 1];
        long sum = 0;
        long bytes = 0;
        for (int i = 0; i < chunks.length; i++) {
            firstRanges[i + 1] = firstRanges[i] + chunks[i].size();
            sum += chunks[i].offsets;
            bytes += chunks[i].heapBytes();
        }
        this.offsets = sum;
        this.heapBytes = bytes;
    }

    /** Collects ranges in the order of their first offsets. */
    public static final class Builder {
        private final int chunkRanges = Threshold.CHUNK_RANGES.or(CHUNK_RANGES);
        private final List<RangeChunk> chunks = new ArrayList<>();

        /** The ranges that follow the chunks. */
        private long[] bounds = new long[2];

        private int used;
        private int size;
        private long lastFrom;
        private long lastTo = -1;

        public Builder() {}

        /**
         * Adds the offsets from {@code from} up to, but not including, {@code to}.
         *
         * @throws IllegalArgumentException if the range is empty, or begins before the previous one or before 0
         */
        public Builder add(long from, long to) {
            if (to <= from || from < lastFrom) {
                throw new IllegalArgumentException(
                        "the range from " + from + " to " + to + " is empty or out of order");
            }
            if (from > lastTo) {
                if (used >= 2 * chunkRanges) {
                    closeChunk();
                } else if (used == bounds.length) {
                    bounds = Arrays.copyOf(bounds, 2 * used);
                }
                bounds[used++] = from;
                bounds[used++] = to;
                size++;
                lastFrom = from;
                lastTo = to;
            } else if (to > lastTo) {
                if (used == 0) {
                    bounds = chunks.removeLast().bounds();
                    used = bounds.length;
                }
                bounds[used - 1] = to;
                lastTo = to;
            }
            return this;
        }

        /** Adds a chunk that begins after {@link #lastTo}, without copying it. */
        private void share(RangeChunk chunk) {
            closeChunk();
            append(chunk);
            size += chunk.size();
            lastFrom = chunk.bound(2 * chunk.size() - 2);
            lastTo = chunk.to();
        }

        private void closeChunk() {
            if (used > 0) {
                append(new RangeChunk(Arrays.copyOf(bounds, used)));
                used = 0;
            }
        }

        private void append(RangeChunk chunk) {
            if (chunks.isEmpty() || chunks.getLast().size() + chunk.size() > chunkRanges) {
                chunks.add(chunk);
                return;
            }
            long[] first = chunks.removeLast().bounds();
            long[] both = Arrays.copyOf(first, first.length + 2 * chunk.size());
            System.arraycopy(chunk.bounds(), 0, both, first.length, 2 * chunk.size());
            chunks.add(new RangeChunk(both));
        }

        /** Returns the number of ranges so far. */
        public int size() {
            return size;
        }

        public OffsetRanges build() {
            closeChunk();
            return new OffsetRanges(chunks.toArray(RangeChunk[]::new));
        }
    }

    /** Returns the number of ranges. */
    public int size() {
        return firstRanges[chunks.length];
    }

    /** Returns the number of offsets in all ranges. */
    public long offsets() {
        return offsets;
    }

    /** Returns an estimate of the heap that the ranges take. */
    public long heapBytes() {
        return heapBytes;
    }

    /** Returns the first offset of a range. */
    public long from(int range) {
        return bound(range, 0);
    }

    /** Returns the offset after the last one of a range. */
    public long to(int range) {
        return bound(range, 1);
    }

    private long bound(int range, int side) {
        int at = Arrays.binarySearch(firstRanges, range);
        int chunk = at < 0 ? -at - 2 : at;
        return chunks[chunk].bound(2 * (range - firstRanges[chunk]) + side);
    }

    /** Returns the number of the first chunk that ends after the offset, or the number of chunks. */
    private int searchChunk(long offset) {
        int low = 0;
        int high = chunks.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (chunks[middle].to() <= offset) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Returns the number of the first range that contains the offset or lies after it; {@link #size} if there is none. */
    private int search(long offset) {
        int chunk = searchChunk(offset);
        return firstRanges[chunk] + (chunk < chunks.length ? chunks[chunk].search(offset) : 0);
    }

    /** Returns the lowest offset from this one on that is in the set, or {@link Long#MAX_VALUE}. */
    public long next(long offset) {
        int range = search(offset);
        return range < size() ? Math.max(offset, from(range)) : Long.MAX_VALUE;
    }

    /** Returns the lowest offset from this one on that is not in the set. */
    public long skip(long offset) {
        int range = search(offset);
        return range < size() && from(range) <= offset ? to(range) : offset;
    }

    /** Returns the highest offset below this one that is in the set, or -1. */
    public long previous(long offset) {
        int range = search(offset - 1);
        if (range < size() && from(range) < offset) {
            return offset - 1;
        }
        return range == 0 ? -1 : to(range - 1) - 1;
    }

    /** Returns the start of the range that contains {@code offset - 1}, or {@code offset} if there is none. */
    public long skipBack(long offset) {
        int range = search(offset - 1);
        return range < size() ? Math.min(offset, from(range)) : offset;
    }

    /** Returns the highest offset from which {@code count} offsets below {@code to} are not in the set, or 0 if there are fewer. */
    public long countBack(long to, long count) {
        RangeChunk[] below = within(0, to).chunks;
        long offset = to - count;
        for (int at = below.length - 1; at >= 0 && below[at].to() > offset; at--) {
            RangeChunk chunk = below[at];
            if (chunk.from() >= offset) {
                offset -= chunk.offsets;
                continue;
            }
            for (int i = 2 * chunk.size() - 2; i >= 0 && chunk.bound(i + 1) > offset; i -= 2) {
                offset -= chunk.bound(i + 1) - chunk.bound(i);
            }
        }
        return Math.max(0, offset);
    }

    /** Returns the part of this set from {@code from} up to, but not including, {@code to}. */
    public OffsetRanges within(long from, long to) {
        if (size() == 0 || (from <= chunks[0].from() && to >= chunks[chunks.length - 1].to())) {
            return this;
        }
        Builder part = new Builder();
        for (int at = searchChunk(from); at < chunks.length && Math.max(from, chunks[at].from()) < to; at++) {
            RangeChunk chunk = chunks[at];
            if (from <= chunk.from() && chunk.to() <= to) {
                part.share(chunk);
                continue;
            }
            for (int i = 2 * chunk.search(from); i < 2 * chunk.size() && chunk.bound(i) < to; i += 2) {
                part.add(Math.max(from, chunk.bound(i)), Math.min(to, chunk.bound(i + 1)));
            }
        }
        return part.size() == 0 ? NONE : part.build();
    }

    public OffsetRanges union(OffsetRanges other) {
        if (size() == 0 || other.size() == 0) {
            return size() == 0 ? other : this;
        }
        Builder both = new Builder();
        Remainder left = new Remainder(chunks);
        Remainder right = new Remainder(other.chunks);
        while (Math.min(left.from(), right.from()) < Long.MAX_VALUE) {
            if (left.from() < right.from()) {
                left.moveTo(both, right.from());
            } else {
                right.moveTo(both, left.from());
            }
        }
        return both.build();
    }

    /** The ranges of a set that a union has not taken yet. */
    private static final class Remainder {
        private final RangeChunk[] chunks;
        private int chunk;
        private int bound;

        Remainder(RangeChunk[] chunks) {
            this.chunks = chunks;
        }

        long from() {
            return chunk < chunks.length ? chunks[chunk].bound(bound) : Long.MAX_VALUE;
        }

        /** Moves the next range, or the whole next chunk if the other set, which continues at {@code otherFrom}, does not touch it. */
        void moveTo(Builder target, long otherFrom) {
            RangeChunk next = chunks[chunk];
            if (bound == 0 && target.lastTo < next.from() && next.to() < otherFrom) {
                target.share(next);
                chunk++;
                return;
            }
            target.add(next.bound(bound), next.bound(bound + 1));
            bound += 2;
            if (bound == 2 * next.size()) {
                bound = 0;
                chunk++;
            }
        }
    }

    /** Returns the offsets that are not in the other set. */
    public OffsetRanges minus(OffsetRanges other) {
        var left = new Builder();
        for (int range = 0; range < size(); range++) {
            for (long from = other.skip(from(range)); from < to(range); ) {
                long to = Math.min(other.next(from), to(range));
                left.add(from, to);
                from = other.skip(to);
            }
        }
        return left.build();
    }

    /** Returns the ranges that have at least one offset outside of the other set. */
    public OffsetRanges notCoveredBy(OffsetRanges other) {
        var left = new Builder();
        for (int range = 0; range < size(); range++) {
            if (other.skip(from(range)) < to(range)) {
                left.add(from(range), to(range));
            }
        }
        return left.size() == size() ? this : left.build();
    }

    public void checkInvariants(Violations violations) {
        long last = -1;
        long sum = 0;
        for (RangeChunk chunk : chunks) {
            long[] bounds = chunk.bounds();
            for (int i = 0; i < bounds.length; i += 2) {
                violations.check(last < bounds[i] && bounds[i] < bounds[i + 1], "ranges are sorted and do not touch");
                sum += bounds[i + 1] - bounds[i];
                last = bounds[i + 1];
            }
        }
        violations.checkEqual(offsets, sum, "the offsets of ranges are counted");
    }

    private LongStream bounds() {
        return Arrays.stream(chunks).flatMapToLong(chunk -> Arrays.stream(chunk.bounds()));
    }

    @Override
    public boolean equals(@Nullable Object other) {
        if (this == other) {
            return true;
        }
        if (!(other instanceof OffsetRanges ranges) || size() != ranges.size() || offsets != ranges.offsets) {
            return false;
        }
        for (int i = 0; i < size(); i++) {
            if (from(i) != ranges.from(i) || to(i) != ranges.to(i)) {
                return false;
            }
        }
        return true;
    }

    @Override
    public int hashCode() {
        return bounds().mapToInt(Long::hashCode).reduce(1, (hash, next) -> 31 * hash + next);
    }

    @Override
    public String toString() {
        return Arrays.toString(bounds().toArray());
    }
}
