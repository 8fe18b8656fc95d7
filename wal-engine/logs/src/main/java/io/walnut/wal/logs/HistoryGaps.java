package io.walnut.wal.logs;

import java.util.function.LongUnaryOperator;

/**
 * Up to when a partition has lost records without marking the older records of their keys in the other partitions. The histories of its topic
 * can have gaps up to then. The times are stored append times, and 0 stands for no such loss. Stored from {@link StateVersion#HISTORY_GAPS} on;
 * see ADR 53.
 *
 * @param removedMs no record that was removed without a search of its key is newer
 * @param compactedMs the time of the last removal whose search has marked only the values that gets would have returned
 * @param compactionEndLsn the LSN of the last command that has turned off the log's compaction by key, or 0
 * @param predatesHomes whether the log has had records from before {@link KeyMetadata#strayEnd} was stored, so that they may have any key
 * @param topic meaningful only in partition 0
 */
public record HistoryGaps(
        long removedMs, long compactedMs, long compactionEndLsn, boolean predatesHomes, OfTopic topic) {
    public static final HistoryGaps NONE = new HistoryGaps(0, 0, 0, false, OfTopic.NONE);

    /**
     * The part that concerns a whole topic.
     *
     * @param deletedMs a deleted partition may have had the successor of any record up to this time, and has not marked it
     * @param deletedId the id of the only partition with records that the topic lacks, 0 if there is none, or {@link #SEVERAL}
     * @param switchLsn the LSN of the last command after which an earlier search of keys is incomplete
     */
    public record OfTopic(long deletedMs, long deletedId, long switchLsn) {
        public static final OfTopic NONE = new OfTopic(0, 0, 0);
        public static final long SEVERAL = Long.MAX_VALUE;

        /** Returns the part after a deletion. {@code id} may be {@link #SEVERAL}. */
        public OfTopic afterDeletion(long id, long timeMs) {
            return new OfTopic(Math.max(deletedMs, timeMs), deletedId == 0 ? id : SEVERAL, switchLsn);
        }

        public OfTopic afterReturn(long id) {
            return id == deletedId ? new OfTopic(0, 0, switchLsn) : this;
        }

        public OfTopic afterSwitch(long lsn) {
            return new OfTopic(deletedMs, deletedId, lsn);
        }
    }

    public HistoryGaps removedUpTo(long timeMs) {
        return new HistoryGaps(Math.max(removedMs, timeMs), compactedMs, compactionEndLsn, predatesHomes, topic);
    }

    public HistoryGaps compactedUpTo(long timeMs) {
        return new HistoryGaps(removedMs, Math.max(compactedMs, timeMs), compactionEndLsn, predatesHomes, topic);
    }

    public HistoryGaps withCompactionEnd(long lsn) {
        return new HistoryGaps(removedMs, compactedMs, lsn, predatesHomes, topic);
    }

    public HistoryGaps predatingHomes() {
        return new HistoryGaps(removedMs, compactedMs, compactionEndLsn, true, topic);
    }

    public HistoryGaps withTopic(OfTopic other) {
        return new HistoryGaps(removedMs, compactedMs, compactionEndLsn, predatesHomes, other);
    }

    /** Returns the time up to which the log's own removals can have left gaps. */
    public long ownMs() {
        return Math.max(removedMs, compactedMs);
    }

    /** Returns the gaps of a copy of the log in another state, which has its own times, LSNs and ids. */
    public HistoryGaps copied(LongUnaryOperator time, long lsn) {
        LongUnaryOperator unlessNone = timeMs -> timeMs == 0 ? 0 : time.applyAsLong(timeMs);
        return new HistoryGaps(
                unlessNone.applyAsLong(removedMs),
                unlessNone.applyAsLong(compactedMs),
                compactionEndLsn == 0 ? 0 : lsn,
                predatesHomes,
                new OfTopic(unlessNone.applyAsLong(topic.deletedMs), topic.deletedId == 0 ? 0 : OfTopic.SEVERAL, 0));
    }
}
