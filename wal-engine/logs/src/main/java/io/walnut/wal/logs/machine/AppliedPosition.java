package io.walnut.wal.logs.machine;

/** How far the commands have been applied, and the version of the state that they have led to. Any thread may read. */
final class AppliedPosition {
    private volatile long nextLsn;
    private volatile long begunLsn = -1;
    private volatile int version = 1;

    /** Returns the LSN below which all commands have been applied completely. */
    long nextLsn() {
        return nextLsn;
    }

    /** Returns the LSN of the last command that may have had an effect. */
    long begunLsn() {
        return begunLsn;
    }

    int version() {
        return version;
    }

    void begin(long lsn) {
        begunLsn = lsn;
    }

    void setNextLsn(long lsn) {
        nextLsn = lsn;
    }

    void setVersion(int version) {
        this.version = version;
    }
}
