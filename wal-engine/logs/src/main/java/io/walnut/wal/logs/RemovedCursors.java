package io.walnut.wal.logs;

import java.util.List;

/**
 * What is known about the cursors and queues that were removed, alone or with their logs. Their dead letters may still be used.
 *
 * @param sinceMs the time of the switch to a version that stores these. Nothing is known about earlier removals
 */
public record RemovedCursors(long sinceMs, Evicted evicted, List<Entry> entries) {
    /**
     * The last removal of a cursor from one log.
     *
     * @param removedMs for a purged log, the time of its deletion
     */
    public record Entry(long nameHash, long removedMs, CursorSummary cursor) {
        /** Returns whether the cursor may have processed records that another log has too. */
        public boolean isWorkInCopy() {
            return cursor.used() && cursor.log().isCopy();
        }
    }

    /**
     * Upper bounds for the entries that have been evicted to make room; 0 if there are none.
     *
     * @param copyCreatedMs the time of creation of the logs of those that are {@linkplain Entry#isWorkInCopy work in copies}
     * @param copyEnd the end of the restored records in these logs
     */
    public record Evicted(long removedMs, long copyCreatedMs, long copyEnd) {
        public static final Evicted NONE = new Evicted(0, 0, 0);

        public Evicted with(Entry entry) {
            long lastMs = Math.max(removedMs, entry.removedMs);
            return entry.isWorkInCopy()
                    ? new Evicted(
                            lastMs,
                            Math.max(copyCreatedMs, entry.cursor.createdMs()),
                            Math.max(copyEnd, entry.cursor.returnedEnd()))
                    : new Evicted(lastMs, copyCreatedMs, copyEnd);
        }
    }

    public RemovedCursors {
        entries = List.copyOf(entries);
    }

    /** Returns these with the times that readers see. */
    public RemovedCursors visible(Rewinds rewinds) {
        return new RemovedCursors(
                rewinds.visible(sinceMs),
                new Evicted(
                        rewinds.visible(evicted.removedMs), rewinds.visible(evicted.copyCreatedMs), evicted.copyEnd),
                entries.stream()
                        .map(each ->
                                new Entry(each.nameHash, rewinds.visible(each.removedMs), each.cursor.visible(rewinds)))
                        .toList());
    }
}
