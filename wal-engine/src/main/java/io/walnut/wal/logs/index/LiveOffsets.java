package io.walnut.wal.logs.index;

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
}
