package io.walnut.wal.logs;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;

/**
 * Where a partition ended at the boundaries of its topic. A boundary cuts through all partitions at a point of the Raft log at which keys
 * move between them. A consumer keeps the order of keys if it passes a boundary only after it has reached that boundary in all partitions.
 * Stored from {@link StateVersion#BOUNDARIES} on.
 *
 * @param last the number of the topic's last boundary, or 0 if it has none
 * @param ends the boundaries before which this partition got records. Invariant: both their numbers and their offsets ascend
 */
public record Boundaries(long last, List<Boundary> ends) {
    public static final Boundaries NONE = new Boundaries(0, List.of());

    /**
     * The partition had the records below {@code endOffset} when the topic got this boundary.
     *
     * @param resizes whether the topic has changed its size while the partition ended there. Otherwise only a late producer needs the boundary
     */
    public record Boundary(long number, long endOffset, boolean resizes) {
        /** Follows the records that were appended after the last boundary. */
        public static final Boundary FUTURE = new Boundary(Long.MAX_VALUE, Long.MAX_VALUE, false);
    }

    public Boundaries {
        ends = List.copyOf(ends);
    }

    /** Returns the first boundary that follows the record at an offset. */
    public Boundary after(long offset) {
        int found = Collections.binarySearch(
                ends, new Boundary(0, offset, false), Comparator.comparingLong(Boundary::endOffset));
        int next = found < 0 ? -found - 1 : found + 1;
        return next < ends.size() ? ends.get(next) : Boundary.FUTURE;
    }

    /** Adds a boundary. Beyond the limit for a topic of this size, it forgets the oldest ones, but first those of late producers. */
    public Boundaries with(Boundary next, int partitions) {
        List<Boundary> kept = new ArrayList<>(ends);
        if (next.endOffset > (ends.isEmpty() ? 0 : ends.getLast().endOffset)) {
            kept.add(next);
        } else if (next.resizes && !ends.isEmpty()) {
            kept.add(new Boundary(kept.removeLast().number, next.endOffset, true));
        }
        int limit = Math.clamp(100_000 / partitions, 10, 1_000);
        for (Iterator<Boundary> each = kept.iterator(); each.hasNext() && kept.size() > limit; ) {
            if (!each.next().resizes) {
                each.remove();
            }
        }
        return new Boundaries(next.number, kept.subList(Math.max(0, kept.size() - limit), kept.size()));
    }
}
