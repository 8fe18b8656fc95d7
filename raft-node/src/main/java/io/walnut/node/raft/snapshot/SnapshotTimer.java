package io.walnut.node.raft.snapshot;

import java.io.IOException;
import java.time.Duration;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when this member takes a snapshot: when enough bytes have been applied or enough time has passed since the last one.
 * Because only a snapshot frees space, it also takes one when trims have left much to free, or anything while the disk is short
 * of space.
 * A snapshot of very many logs or segments is expensive, so it then waits until that is small beside what has been applied.
 * After each failure it waits longer. One thread calls {@link #check} about every second.
 */
public final class SnapshotTimer {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotTimer.class);
    private static final Duration LONGEST_WAIT = Duration.ofMinutes(5);

    /** The minimum time between two snapshots that free space. Each of them starts a new segment. */
    private static final Duration URGENT_INTERVAL = Duration.ofSeconds(5);

    /** The same while the disk has enough space. */
    private static final Duration FREE_INTERVAL = Duration.ofSeconds(30);

    /** If a snapshot writes N times as much as this, the intervals are N times as long. */
    private static final long CHEAP_BYTES = 16 << 20;

    /** The member whose snapshots are due. */
    public interface Member {
        /** Returns the number of bytes applied since the last snapshot. */
        long bytesSinceSnapshot();

        /**
         * Returns the lowest LSN that a named log needs, or {@link Long#MAX_VALUE} if none needs any. It rises when logs are
         * trimmed or removed.
         */
        long neededLsn();

        boolean isShortOfSpace();

        /** See {@link SnapshotStore#costBytes}. */
        default long snapshotCostBytes() {
            return 0;
        }

        /** See {@link SnapshotStore#outdate}. */
        default boolean hasOutdatedSnapshots() {
            return false;
        }

        /** Returns whether the WAL has at least a segment's worth of bytes that no named log needs. */
        boolean hasMuchToFree();

        /** Returns the shortest time between two snapshots that are taken for that reason. */
        default Duration freeingInterval(Duration usual) {
            return usual;
        }

        /** Takes a snapshot, which is durable on return. */
        void takeSnapshot() throws IOException;

        /** Takes a snapshot, and then frees all disk space that the member no longer needs. */
        void freeSpace() throws IOException;

        /** Frees what the last {@link #freeSpace} had to keep, as far as possible now. Takes no snapshot. */
        void finishFreeingSpace();
    }

    private final String name;
    private final long everyBytes;
    private final Duration every;
    private final Member member;
    private final LongSupplier nanoClock;

    private long lastNanos;
    private long neededBefore;
    private boolean canFreeSpace = true; // what was trimmed before the start may not have been freed
    private Duration waitAfterFailure = Duration.ZERO;

    public SnapshotTimer(String name, long everyBytes, Duration every, Member member, LongSupplier nanoClock) {
        this.name = name;
        this.everyBytes = everyBytes;
        this.every = every;
        this.member = member;
        this.nanoClock = nanoClock;
        this.lastNanos = nanoClock.getAsLong();
        this.neededBefore = member.neededLsn();
    }

    /** Takes a snapshot if one is due, and returns when it is durable. */
    public void check() {
        long needed = member.neededLsn();
        canFreeSpace |= needed > neededBefore;
        neededBefore = needed;

        long bytes = member.bytesSinceSnapshot();
        Duration since = Duration.ofNanos(nanoClock.getAsLong() - lastNanos);
        long cost = member.snapshotCostBytes();
        long factor = Math.max(1, cost / CHEAP_BYTES);
        boolean toFreeSpace = (canFreeSpace && since.compareTo(URGENT_INTERVAL) >= 0 && member.isShortOfSpace())
                || (since.compareTo(member.freeingInterval(FREE_INTERVAL).multipliedBy(factor)) >= 0
                        && member.hasMuchToFree());
        boolean due = toFreeSpace
                || (since.compareTo(URGENT_INTERVAL) >= 0 && member.hasOutdatedSnapshots())
                || (bytes >= everyBytes && (factor == 1 || bytes >= 4 * cost))
                || (bytes > 0 && since.dividedBy(factor).compareTo(every) >= 0);
        if (!due || since.compareTo(waitAfterFailure) < 0) {
            if (member.isShortOfSpace()) {
                member.finishFreeingSpace();
            }
            return;
        }
        try {
            if (toFreeSpace) {
                canFreeSpace = false;
                member.freeSpace();
            } else {
                member.takeSnapshot();
            }
            waitAfterFailure = Duration.ZERO;
        } catch (IOException | RuntimeException e) {
            canFreeSpace |= toFreeSpace;
            waitAfterFailure = waitAfterFailure.isZero() ? Duration.ofSeconds(5) : waitAfterFailure.multipliedBy(2);
            waitAfterFailure = waitAfterFailure.compareTo(LONGEST_WAIT) > 0 ? LONGEST_WAIT : waitAfterFailure;
            LOG.warn("node={} cannot take a snapshot; retrying in {} s", name, waitAfterFailure.toSeconds(), e);
        }
        lastNanos = nanoClock.getAsLong();
    }
}
