package io.walnut.wal.internal.engine;

/** Which thread may write to the tail or change the segments. Guarded by the log's mutex. */
final class ExclusiveAccess {
    private boolean exclusive;
    private int changes;
    private boolean tellerChanges;

    /** Whether one thread owns the tail: nobody else writes, syncs or changes segments. */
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
     * @param byTeller whether the calling thread is the one that tells listeners
     */
    void beginChange(boolean byTeller) {
        changes++;
        tellerChanges |= byTeller;
    }

    void endChange(boolean byTeller) {
        changes--;
        tellerChanges &= !byTeller;
    }

    /** Whether a change waits or runs. */
    boolean changeWaits() {
        return changes > 0;
    }

    /** Whether one of the changes was called by a listener. */
    boolean tellerChanges() {
        return tellerChanges;
    }
}
