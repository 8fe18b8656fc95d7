package io.walnut.wal.logs.state;

import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.ArrayList;
import java.util.List;

/**
 * The values in other partitions that were marked as superseded for a trim of this partition that has not been applied yet. That trim may
 * never come, so the history of a key still shows these values. Immutable.
 */
public record PendingMarks(List<Mark> list) {
    public static final PendingMarks NONE = new PendingMarks(List.of());

    /**
     * The values of one partition that wait for one trim.
     *
     * @param trimOffset the start offset at which this partition no longer has the records that replaced the values
     * @param partition the number of the partition that has the values
     */
    public record Mark(long trimOffset, int partition, OffsetRanges offsets) {}

    public PendingMarks {
        list = List.copyOf(list);
    }

    /** Returns the pending offsets of a partition. */
    public OffsetRanges of(int partition) {
        return list.stream()
                .filter(mark -> mark.partition == partition)
                .map(Mark::offsets)
                .reduce(OffsetRanges.NONE, OffsetRanges::union);
    }

    public boolean contains(int partition, long offset) {
        return list.stream().anyMatch(mark -> mark.partition == partition && mark.offsets.skip(offset) != offset);
    }

    PendingMarks with(Mark added) {
        List<Mark> all = new ArrayList<>();
        OffsetRanges offsets = added.offsets;
        for (Mark mark : list) {
            if (mark.trimOffset == added.trimOffset && mark.partition == added.partition) {
                offsets = offsets.union(mark.offsets);
            } else {
                all.add(mark);
            }
        }
        all.add(new Mark(added.trimOffset, added.partition, offsets));
        return new PendingMarks(all);
    }

    /** Returns the marks that no longer wait once the partition starts at an offset. */
    public PendingMarks reachedAt(long startOffset) {
        return list.isEmpty()
                ? this
                : new PendingMarks(list.stream()
                        .filter(mark -> mark.trimOffset <= startOffset)
                        .toList());
    }

    /** Returns what is pending after a trim. A value that waits for two trims is gone after the first. */
    PendingMarks afterTrim(long startOffset) {
        return without(reachedAt(startOffset));
    }

    PendingMarks without(PendingMarks gone) {
        return gone.list.isEmpty()
                ? this
                : new PendingMarks(list.stream()
                        .map(mark ->
                                new Mark(mark.trimOffset, mark.partition, mark.offsets.minus(gone.of(mark.partition))))
                        .filter(mark -> mark.offsets.size() > 0)
                        .toList());
    }
}
