package io.walnut.wal.logs;

import java.util.function.LongUnaryOperator;

/**
 * Up to when a log may have lost records without marking the older records of their keys in other partitions. The histories of its topic can
 * have gaps up to then. The times are stored append times, and 0 stands for no such loss. Stored from {@link StateVersion#HISTORY_GAPS} on; see
 * ADR 53.
 *
 * @param removedMs no record that was removed without a search of its key is newer
 * @param compactedMs until then, the search for a removed record marked only the values that gets would have returned
 * @param deletedMs in partition 0: like the other two, for the partitions that have been deleted
 * @param compactionEndLsn the LSN of the last command that has turned off the log's compaction by key, or 0
 */
public record HistoryGaps(long removedMs, long compactedMs, long deletedMs, long compactionEndLsn) {
    public static final HistoryGaps NONE = new HistoryGaps(0, 0, 0, 0);

    public HistoryGaps removedUpTo(long timeMs) {
        return new HistoryGaps(Math.max(removedMs, timeMs), compactedMs, deletedMs, compactionEndLsn);
    }

    public HistoryGaps compactedUpTo(long timeMs) {
        return new HistoryGaps(removedMs, Math.max(compactedMs, timeMs), deletedMs, compactionEndLsn);
    }

    public HistoryGaps deletedUpTo(long timeMs) {
        return new HistoryGaps(removedMs, compactedMs, Math.max(deletedMs, timeMs), compactionEndLsn);
    }

    public HistoryGaps withCompactionEnd(long lsn) {
        return new HistoryGaps(removedMs, compactedMs, deletedMs, lsn);
    }

    /** Returns the time up to which the log's own removals can have left gaps. */
    public long ownMs() {
        return Math.max(removedMs, compactedMs);
    }

    /** Returns the gaps of a copy of the log in another state, which has its own times and LSNs. */
    public HistoryGaps copied(LongUnaryOperator time, long lsn) {
        LongUnaryOperator unlessNone = timeMs -> timeMs == 0 ? 0 : time.applyAsLong(timeMs);
        return new HistoryGaps(
                unlessNone.applyAsLong(removedMs),
                unlessNone.applyAsLong(compactedMs),
                unlessNone.applyAsLong(deletedMs),
                compactionEndLsn == 0 ? 0 : lsn);
    }
}
