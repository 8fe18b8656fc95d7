package io.walnut.wal.logs;

import java.util.List;

/**
 * Says which records of a log a cursor or queue may have processed. It has no names, and so can be kept after that log is purged.
 *
 * @param createdMs when the log was created. A restored copy keeps that time
 * @param partition the number at the end of the log's name, or -1
 * @param returnedEnd the end of the log when it was last undeleted or restored, or 0
 * @param reached the offset below which the cursor or queue has got the records
 */
public record CursorSummary(
        LogAncestry log,
        long createdMs,
        int partition,
        long endOffset,
        long returnedEnd,
        long reached,
        List<Reread> rereads) {
    public CursorSummary {
        rereads = List.copyOf(rereads);
    }

    public CursorSummary withReached(long offset) {
        return new CursorSummary(log, createdMs, partition, endOffset, returnedEnd, offset, rereads);
    }

    /** Returns this one with the times that readers see. */
    public CursorSummary visible(Rewinds rewinds) {
        return new CursorSummary(
                log,
                rewinds.visible(createdMs),
                partition,
                endOffset,
                returnedEnd,
                reached,
                rereads.stream().map(reread -> reread.visible(rewinds)).toList());
    }

    /** Returns the time of the last reread of one kind, or 0. */
    public long lastRereadMs(boolean assumed) {
        return rereads.stream()
                .filter(reread -> reread.assumed() == assumed)
                .mapToLong(Reread::timeMs)
                .max()
                .orElse(0);
    }
}
