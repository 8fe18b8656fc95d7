package io.walnut.wal.logs;

import java.util.List;

/**
 * Says which records of a log a cursor or queue may have processed. It has no names but as hashes, and so can be kept after that log is purged.
 *
 * @param logNameHash the first 8 bytes of the SHA-256 of the log's name
 * @param createdMs when the log was created. A restored copy keeps that time
 * @param partition the number at the end of the log's name, or -1
 * @param returnedEnd the end of the log when it was last undeleted or restored, or 0
 * @param returnedMs the time of that, or 0 if it is not known
 * @param reached the offset below which the cursor or queue has got the records
 * @param used false if a restore has copied it, and nothing has used it since
 */
public record CursorSummary(
        LogAncestry log,
        long logNameHash,
        long createdMs,
        int partition,
        long endOffset,
        long returnedEnd,
        long returnedMs,
        long reached,
        boolean used,
        List<Reread> rereads) {
    public CursorSummary {
        rereads = List.copyOf(rereads);
    }

    /** Includes the work of an earlier cursor of this name in this log. The creation of this one is a reread that covers all earlier ones. */
    public CursorSummary after(CursorSummary earlier) {
        return new CursorSummary(
                log,
                logNameHash,
                createdMs,
                partition,
                endOffset,
                returnedEnd,
                returnedMs,
                Math.max(reached, earlier.reached),
                used || earlier.used,
                rereads);
    }

    /** Returns this one with the times that readers see. */
    public CursorSummary visible(Rewinds rewinds) {
        return new CursorSummary(
                log,
                logNameHash,
                rewinds.visible(createdMs),
                partition,
                endOffset,
                returnedEnd,
                rewinds.visible(returnedMs),
                reached,
                used,
                rereads.stream().map(reread -> reread.visible(rewinds)).toList());
    }

    public boolean hasReturned() {
        return returnedEnd > 0 || returnedMs > 0;
    }

    /**
     * Returns the time since which the log is known to have had its name.
     *
     * @param switchMs {@link RemovedCursors#sinceMs}. Undeletes from before that, or before an assumed reread, are not known
     */
    public long namedMs(long switchMs) {
        return rereads.stream()
                .filter(Reread::assumed)
                .mapToLong(Reread::timeMs)
                .reduce(Math.max(switchMs, Math.max(createdMs, returnedMs)), Math::max);
    }

    /** Returns the time of the last reread that is not assumed, or 0. */
    public long movedMs() {
        return rereads.stream()
                .filter(reread -> !reread.assumed())
                .mapToLong(Reread::timeMs)
                .max()
                .orElse(0);
    }
}
