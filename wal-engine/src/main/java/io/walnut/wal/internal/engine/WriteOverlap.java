package io.walnut.wal.internal.engine;

/** Says when a small group may be written beside those in flight. Spreads the writes evenly over the time of one. Guarded by the log's mutex. */
final class WriteOverlap {
    static final long NEVER = Long.MAX_VALUE;

    private final int writesInFlight;
    private long leastGapNanos = NEVER;
    private long lastBeginNanos;
    private long lastWriteNanos;

    WriteOverlap(int writesInFlight) {
        this.writesInFlight = writesInFlight;
    }

    void enable(long gapNanos) {
        leastGapNanos = gapNanos;
    }

    void began(long nowNanos) {
        lastBeginNanos = nowNanos;
    }

    void wrote(long nanos) {
        lastWriteNanos = nanos;
    }

    /** Returns the time until a small write may begin, or {@link #NEVER}. A disk that is quicker than the gap gains nothing from it. */
    long nanosLeft() {
        if (lastWriteNanos <= leastGapNanos) {
            return NEVER;
        }
        long gap = Math.max(leastGapNanos, lastWriteNanos / writesInFlight);
        return Math.max(0, gap - (System.nanoTime() - lastBeginNanos));
    }
}
