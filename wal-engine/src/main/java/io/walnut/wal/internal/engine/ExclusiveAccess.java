package io.walnut.wal.internal.engine;

/** Which thread may write to the tail or change the segments. Guarded by the log's mutex. */
final class ExclusiveAccess {
    private boolean exclusive;
    private int changes;
    private boolean hasChangeByListener;

    /** Whether one thread owns the tail, so that no other thread writes, syncs or changes segments. */
    boolean isExclusive() {
        return exclusive;
    }

    void takeExclusive() {
        exclusive = true;
    }

    void endExclusive() {
        exclusive = false;
    }

    /**
     * Announces a change of the segments, so that appends cannot keep it waiting forever.
     *
     * @param byListener whether the calling thread is the one that notifies listeners
     */
    void beginChange(boolean byListener) {
        changes++;
        hasChangeByListener |= byListener;
    }

    void endChange(boolean byListener) {
        changes--;
        hasChangeByListener &= !byListener;
    }

    /** Whether a change waits or runs. */
    boolean changeWaits() {
        return changes > 0;
    }

    /** Whether one of the changes was called by a listener. */
    boolean hasChangeByListener() {
        return hasChangeByListener;
    }
}
