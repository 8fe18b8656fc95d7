package io.walnut.wal.logs;

import io.walnut.wal.logs.gaps.OffsetRanges;

/** The offsets that a log still has at some moment: those from its start on that no compaction has removed. */
public record LiveOffsets(long start, OffsetRanges removed) {
    /** Returns the lowest live offset from this one on. */
    public long next(long offset) {
        return removed.skip(Math.max(start, offset));
    }

    /** Returns the number of live records in a batch. */
    public long count(BatchLocation batch) {
        long from = Math.clamp(start, batch.baseOffset(), batch.endOffset());
        long to = batch.endOffset();
        return to
                - from
                - (removed.next(from) >= to ? 0 : removed.within(from, to).offsets());
    }
}
