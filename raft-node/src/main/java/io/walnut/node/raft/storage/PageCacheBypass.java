package io.walnut.node.raft.storage;

import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * Decides whether a busy member's writes bypass the page cache. They do while all readers find their entries in {@link RecentEntries}.
 * Thread-safe.
 */
final class PageCacheBypass {
    /** A reader that has fallen behind will probably do so again. */
    static final Duration AFTER_MISS = Duration.ofMinutes(1);

    static final Duration AFTER_WRITE = Duration.ofSeconds(5);

    private final LongSupplier nanoClock;
    private volatile long missedAt;
    private volatile long bypassedAt;

    PageCacheBypass(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        this.missedAt = nanoClock.getAsLong() - AFTER_MISS.toNanos();
        this.bypassedAt = nanoClock.getAsLong() - AFTER_WRITE.toNanos();
    }

    /** Notes that a reader wanted an entry that was no longer in memory. */
    void missed() {
        missedAt = nanoClock.getAsLong();
    }

    /** Returns whether the write that is about to begin bypasses the page cache. */
    boolean tryBypass() {
        long now = nanoClock.getAsLong();
        if (now - missedAt < AFTER_MISS.toNanos()) {
            return false;
        }
        bypassedAt = now;
        return true;
    }

    /** Whether the newest entries may be absent from the page cache. */
    boolean isActive() {
        return nanoClock.getAsLong() - bypassedAt < AFTER_WRITE.toNanos();
    }
}
