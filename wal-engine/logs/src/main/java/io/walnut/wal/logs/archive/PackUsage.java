package io.walnut.wal.logs.archive;

/**
 * How much of a pack the logs still need.
 *
 * @param liveBytes the sum of {@link Extent#liveLength} over its extents; 0 exactly if no log has one in it
 * @param sinceMs when a sweep first found the pack partly dead or, once it is unused, first found it unused; or {@link #NOT_SWEPT}
 */
public record PackUsage(Pack pack, long liveBytes, long sinceMs) {
    public static final long NOT_SWEPT = -1;

    public boolean isUnused() {
        return liveBytes == 0;
    }

    public boolean hasDeadBytes() {
        return liveBytes < pack.bytes();
    }

    /** Returns whether at least this much time has passed since {@link #sinceMs}. */
    public boolean hasWaited(long durationMs, long nowMs) {
        return sinceMs != NOT_SWEPT && nowMs - sinceMs >= durationMs;
    }
}
