package io.walnut.wal.internal.engine;

import io.walnut.wal.internal.segment.Segment;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The end of the log, in LSNs and in the active segment. Changed with the log's mutex held.
 *
 * <p>Invariant: {@code durableLsn <= writtenLsn <= endLsn}, all exclusive.
 */
final class Tail {
    private long endLsn;
    private volatile long writtenLsn;
    private volatile long durableLsn;
    private final AtomicInteger truncations = new AtomicInteger();
    private @Nullable Segment active;
    private long position;
    private long activeSinceNanos;
    private long unsyncedBytes;

    Tail(long endLsn) {
        this.endLsn = endLsn;
        this.writtenLsn = endLsn;
        this.durableLsn = endLsn;
    }

    /** The next LSN to be assigned. */
    long endLsn() {
        return endLsn;
    }

    /** Every LSN below is written, or at least handed to the operating system. Also called without the mutex. */
    long writtenLsn() {
        return writtenLsn;
    }

    /** Every LSN below is on the disk. Also called without the mutex. */
    long durableLsn() {
        return durableLsn;
    }

    /** Counts truncations, resets and adoptions. What a reader found is part of the log while this stays the same. */
    int truncations() {
        return truncations.get();
    }

    /** The segment that is being written; null before the first write and after a change that sealed it. */
    @Nullable
    Segment active() {
        return active;
    }

    /** Where the next write begins in the active segment. Includes what is in flight. */
    long position() {
        return position;
    }

    long activeSinceNanos() {
        return activeSinceNanos;
    }

    /** Bytes written since the last sync. */
    long unsyncedBytes() {
        return unsyncedBytes;
    }

    /** Assigns the next LSNs and returns the first. */
    long assign(int records) {
        long lsn = endLsn;
        endLsn += records;
        return lsn;
    }

    void begin(Segment segment, long firstPosition, long nanoTime) {
        active = segment;
        position = firstPosition;
        activeSinceNanos = nanoTime;
    }

    /** The active segment was sealed: the next write begins another one. */
    void leaveActive() {
        active = null;
        position = 0;
    }

    void advance(long bytes) {
        position += bytes;
    }

    /** Everything below an LSN is written. */
    void written(long lsn, long bytes) {
        writtenLsn = lsn;
        unsyncedBytes += bytes;
    }

    /** Everything below an LSN is on the disk. */
    void synced(long lsn) {
        durableLsn = Math.max(durableLsn, lsn);
        unsyncedBytes = 0;
    }

    /** To be called before the segments change, so that readers notice that LSNs were removed by a truncation. */
    void countTruncation() {
        truncations.incrementAndGet();
    }

    /** The log ends at an LSN now, and everything before it is on the disk. */
    void restartAt(long lsn) {
        leaveActive();
        endLsn = lsn;
        writtenLsn = lsn;
        durableLsn = lsn;
    }
}
