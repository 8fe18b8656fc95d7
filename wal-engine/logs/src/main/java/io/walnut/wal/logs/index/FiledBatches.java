package io.walnut.wal.logs.index;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the heap knows of the live batches that a log has in index files. A command that removes some of them cannot read the
 * files, so it only adds a {@link Removal}. The other fields describe the log as it was before the pending removals, until {@code
 * IndexMaintenance} has read the batches concerned.
 *
 * @param firstLsn the LSN of the first batch
 * @param firstTimestampMs the timestamp of the first batch
 * @param bytes total length of the batches
 * @param pending oldest first
 */
public record FiledBatches(long firstLsn, long firstTimestampMs, long bytes, List<Removal> pending) {
    /**
     * A trim or compaction whose batches have not been counted yet.
     *
     * @param offsets where to look for them
     * @param heapOffset the batches from here on were in the heap at that time, and have been counted
     * @param recounts whether it adds up the batches that are left, instead of subtracting the removed ones
     */
    public record Removal(
            LiveOffsets before, LiveOffsets after, OffsetRanges offsets, long heapOffset, boolean recounts) {
        Removal(LiveOffsets before, LiveOffsets after, OffsetRanges offsets, long heapOffset) {
            this(before, after, offsets, heapOffset, false);
        }
    }

    /**
     * The outcome of a step on the first pending removal.
     *
     * @param bytes total length of the removed batches that the step has found, or minus that of the recounted ones
     * @param rest what is left to do, or null
     * @param first if nothing is left to do, the first live batch in the files; null if there is none
     */
    public record Counted(
            long bytes, @Nullable Removal rest, @Nullable BatchLocation first) {}

    FiledBatches plus(long moreBytes) {
        return new FiledBatches(firstLsn, firstTimestampMs, bytes + moreBytes, pending);
    }

    /** Adds a removal. It is joined with the last one, unless that is also the first, which may be in progress. */
    FiledBatches with(Removal removal) {
        List<Removal> all = new ArrayList<>(pending);
        if (all.size() > 1 && all.getLast().heapOffset == removal.heapOffset) {
            Removal last = all.removeLast();
            all.add(new Removal(last.before, removal.after, last.offsets.union(removal.offsets), last.heapOffset));
        } else {
            all.add(removal);
        }
        return new FiledBatches(firstLsn, firstTimestampMs, bytes, List.copyOf(all));
    }

    /** Replaces the pending removals with one that counts the live batches from zero, and so does not need the removed ones. */
    public FiledBatches recounting(LiveOffsets live, long heapOffset) {
        LiveOffsets before = pending.getFirst().before;
        OffsetRanges all =
                new OffsetRanges.Builder().add(before.start(), heapOffset).build();
        return new FiledBatches(
                firstLsn, firstTimestampMs, 0, List.of(new Removal(before, live, all, heapOffset, true)));
    }

    /** Returns the figures after a step, or null if no batch is left. */
    public @Nullable FiledBatches after(Counted step) {
        List<Removal> left = new ArrayList<>(pending.subList(1, pending.size()));
        if (step.rest != null) {
            left.addFirst(step.rest);
        }
        BatchLocation first = step.first;
        if (first != null) {
            return new FiledBatches(first.lsn(), first.timestampMs(), bytes - step.bytes, List.copyOf(left));
        }
        return left.isEmpty()
                ? null
                : new FiledBatches(firstLsn, firstTimestampMs, bytes - step.bytes, List.copyOf(left));
    }
}
