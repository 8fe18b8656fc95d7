package io.walnut.node.append;

import io.walnut.node.task.SharedSync;

/** Says how many small entries may be in flight: one for each {@link SharedSync#GAP} of the time that an entry takes. Not thread-safe. */
final class EntryWindow {
    private static final int LEAST_ENTRIES = 2;

    /** The time of an entry that waits for no other, or 0. */
    private long entryNanos;

    /**
     * Records the time of an entry. Only one that was alone raises the estimate, because more entries in flight would otherwise justify
     * themselves by the delay that they cause.
     */
    void applied(long nanos, boolean wasAlone) {
        if (nanos < entryNanos) {
            entryNanos = nanos;
        } else if (wasAlone) {
            entryNanos += Math.min(nanos - entryNanos, entryNanos + SharedSync.GAP.toNanos()) / 8;
        }
    }

    long entries() {
        return Math.max(LEAST_ENTRIES, entryNanos / SharedSync.GAP.toNanos());
    }
}
