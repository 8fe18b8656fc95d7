package io.walnut.wal.logs;

import java.util.List;

/**
 * What is known about the cursors and queues that were removed, alone or with their logs. Their dead letters may still be used.
 *
 * @param sinceMs the time of the switch to a version that stores these. Nothing is known about earlier removals
 * @param evictedMs the time of the last removal that has been evicted to make room, or 0
 * @param evictedCopyMs the same for those in restored logs
 * @param entries oldest first
 */
public record RemovedCursors(long sinceMs, long evictedMs, long evictedCopyMs, List<Entry> entries) {
    /** The last removal of a cursor from one log. */
    public record Entry(long nameHash, long removedMs, CursorSummary cursor) {}

    public RemovedCursors {
        entries = List.copyOf(entries);
    }

    /** Returns these with the times that readers see. */
    public RemovedCursors visible(Rewinds rewinds) {
        return new RemovedCursors(
                rewinds.visible(sinceMs),
                rewinds.visible(evictedMs),
                rewinds.visible(evictedCopyMs),
                entries.stream()
                        .map(each ->
                                new Entry(each.nameHash, rewinds.visible(each.removedMs), each.cursor.visible(rewinds)))
                        .toList());
    }
}
