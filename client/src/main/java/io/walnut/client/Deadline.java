package io.walnut.client;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * The point in time by which a call must end.
 *
 * @param atNanos in the time of {@code clock}
 * @param of the time that the call had in all
 */
record Deadline(ClientClock clock, long atNanos, Duration of) {
    private static final long LAST_ATTEMPT_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    static Deadline in(Duration duration, ClientClock clock) {
        return new Deadline(clock, clock.nanoTime() + duration.toNanos(), duration);
    }

    long remainingNanos() {
        return atNanos - clock.nanoTime();
    }

    boolean passed() {
        return remainingNanos() <= 0;
    }

    /**
     * Returns whether an attempt after such a pause is likely to be answered in time. If it were not, the outcome would be
     * unknown, although the refusals before it made certain that nothing was applied, and their reason would be hidden.
     */
    boolean leavesAnAttemptAfter(long millis) {
        return remainingNanos() - TimeUnit.MILLISECONDS.toNanos(millis)
                >= Math.min(LAST_ATTEMPT_NANOS, of.toNanos() / 10);
    }

    /** Sleeps, but not past the deadline. Returns false if the thread was interrupted; its interrupt flag is then set. */
    boolean sleep(long millis) {
        try {
            clock.sleep(Math.max(0, Math.min(TimeUnit.MILLISECONDS.toNanos(millis), remainingNanos())));
            return true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
