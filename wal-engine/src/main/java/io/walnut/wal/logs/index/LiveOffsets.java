package io.walnut.wal.logs.index;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.gaps.OffsetRanges;

/** The offsets that a log still has at some moment: those from its start on that no compaction has removed. */
public record LiveOffsets(long start, OffsetRanges removed) {
    /** Returns the lowest live offset from this one on. */
    public long next(long offset) {
        return removed.skip(Math.max(start, offset));
    }

    /** Returns whether the current batch of a chunk has a live record. */
    public boolean include(Chunk batch) {
        return next(batch.baseOffset()) < batch.endOffset;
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
