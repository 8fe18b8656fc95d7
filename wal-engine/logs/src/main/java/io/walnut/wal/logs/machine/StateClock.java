package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.image.Image;

/** The time of the logs, which only commands move. Any thread may read. */
final class StateClock {
    private volatile long lastTimestampMs; // as stored; see Rewinds

    private volatile Rewinds rewinds = Rewinds.NONE;

    long lastTimestampMs() {
        return lastTimestampMs;
    }

    Rewinds rewinds() {
        return rewinds;
    }

    long storedTime(long visibleMs) {
        return rewinds.stored(visibleMs);
    }

    /** Returns the timestamp to store for a command with this time. */
    long advanceTime(long timestampMs) {
        Rewinds left = rewinds.at(lastTimestampMs, timestampMs);
        rewinds = left;
        long storedMs = Math.max(lastTimestampMs, left.stored(timestampMs));
        lastTimestampMs = storedMs;
        return storedMs;
    }

    void advanceProvisionalTime(long nowMs) {
        if (rewinds.isProvisional(lastTimestampMs)) {
            long _ = advanceTime(nowMs);
        }
    }

    /** Returns the time as users see it. */
    long timeMs() {
        return rewinds.visible(lastTimestampMs);
    }

    void rewind(Rewinds.Step step) {
        rewinds = rewinds.then(step);
    }

    void restore(Image.Header header) {
        lastTimestampMs = header.lastTimestampMs();
        rewinds = header.rewinds();
    }
}
