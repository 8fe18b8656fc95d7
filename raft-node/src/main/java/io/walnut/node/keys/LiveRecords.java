package io.walnut.node.keys;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.LogStateMachine;
import org.jspecify.annotations.Nullable;

/** The offsets at which a log has records, at one moment. */
record LiveRecords(LogInfo log, OffsetRanges removed) {
    /** Returns null if the log does not exist. */
    static @Nullable LiveRecords of(LogStateMachine state, long logId) {
        return state.batches()
                .span(logId, 0, 0)
                .map(span -> new LiveRecords(span.log(), span.compaction().removed()))
                .orElse(null);
    }

    boolean contains(long offset) {
        return offset >= log.startOffset() && removed.skip(offset) == offset;
    }

    long count(long fromOffset, long toOffset) {
        long from = Math.max(fromOffset, log.startOffset());
        return from >= toOffset
                ? 0
                : toOffset - from - removed.within(from, toOffset).offsets();
    }

    /** Returns the number of records that were ever removed. */
    long removals() {
        return log.startOffset() + removed.offsets();
    }
}
