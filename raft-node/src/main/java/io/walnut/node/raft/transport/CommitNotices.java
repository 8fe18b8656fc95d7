package io.walnut.node.raft.transport;

import io.walnut.node.raft.transport.wire.Loop;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Notifies a follower of commits, so that its readers see new records. Every request with entries carries the commit index anyway. While such requests
 * follow commits promptly, a notice is therefore sent only if the next request is late.
 *
 * <p>A notice is a request without entries, which costs a fraction of a heartbeat. Its answer says nothing, so one heartbeat follows the
 * notices of each short interval, and reports the follower's progress. Owned by the sending loop.
 */
final class CommitNotices {
    private static final long PROMPT_NANOS = TimeUnit.MILLISECONDS.toNanos(2);
    private static final Duration MAX_DELAY = Duration.ofMillis(5);

    private static final Duration MAX_DELAY_OF_READERS = Duration.ofMillis(1);
    private static final Duration HEARTBEAT_DELAY = Duration.ofMillis(50);

    private final Loop loop;
    private final BooleanSupplier notice;
    private final Runnable heartbeat;
    private final BooleanSupplier hasReaders;
    private long committed = -1;
    private long notified = -1;
    private long committedNanos = System.nanoTime();
    private boolean busy;
    private boolean waiting;
    private boolean heartbeatOwed;

    /** @param notice sends a notice, or returns false if a heartbeat must take its place */
    CommitNotices(Loop loop, BooleanSupplier notice, Runnable heartbeat, BooleanSupplier hasReaders) {
        this.notice = notice;
        this.hasReaders = hasReaders;
        this.loop = loop;
        this.heartbeat = heartbeat;
    }

    /** A request with entries names this commit index. */
    void sent(long index, boolean othersInFlight) {
        notified = Math.max(notified, index);
        busy = othersInFlight || System.nanoTime() - committedNanos < PROMPT_NANOS;
    }

    /** Entries up to this index are committed, and the follower has them. */
    void committed(long index) {
        if (index > committed) {
            committed = index;
            committedNanos = System.nanoTime();
        }
        if (committed <= notified) {
            return;
        }
        if (!busy) {
            notified = committed;
            notifyNow();
        } else if (!waiting) {
            waiting = true;
            long owed = committed;
            loop.after(hasReaders.getAsBoolean() ? MAX_DELAY_OF_READERS : MAX_DELAY, () -> {
                waiting = false;
                busy = notified >= owed;
                committed(committed);
            });
        }
    }

    private void notifyNow() {
        if (!notice.getAsBoolean()) {
            heartbeat.run();
        } else if (!heartbeatOwed) {
            heartbeatOwed = true;
            loop.after(HEARTBEAT_DELAY, () -> {
                heartbeatOwed = false;
                heartbeat.run();
            });
        }
    }
}
