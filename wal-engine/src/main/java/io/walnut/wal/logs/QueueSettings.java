package io.walnut.wal.logs;

import java.util.Optional;

/**
 * The settings of a queue in one log.
 *
 * @param lockMs how long a job stays locked, unless the consumer asks for another time
 * @param maxAttempts how often a job is delivered before it becomes a dead letter
 * @param backoffMs the delay after the first release of a job. It doubles with each attempt
 * @param delayMs how old a record must be before it is delivered
 * @param deadLetterLog the log or topic that gets the dead letters; empty if they are dropped
 */
public record QueueSettings(long lockMs, int maxAttempts, long backoffMs, long delayMs, String deadLetterLog) {
    public static final QueueSettings DEFAULT = new QueueSettings(30_000, 5, 1_000, 0, "");

    /** The longest lock or delay: a week. */
    public static final long MAX_DURATION_MS = 7 * 24 * 3_600_000L;

    public static final int MAX_ATTEMPTS = 1_000_000;

    /** The back-off stops doubling here, unless it begins higher. */
    private static final long LONGEST_BACKOFF_MS = 15 * 60_000;

    /** @throws IllegalArgumentException with a message for the user */
    public QueueSettings {
        checkDuration("lock", lockMs, 1);
        checkDuration("back-off", backoffMs, 0);
        checkDuration("delay", delayMs, 0);
        if (maxAttempts < 1 || maxAttempts > MAX_ATTEMPTS) {
            throw new IllegalArgumentException("the number of attempts is " + Integer.toUnsignedString(maxAttempts)
                    + "; expected 1 to " + MAX_ATTEMPTS);
        }
        Optional<String> problem = deadLetterLog.isEmpty() ? Optional.empty() : LogName.problem(deadLetterLog);
        if (problem.isPresent()) {
            throw new IllegalArgumentException("dead letters: " + problem.get());
        }
    }

    /** Throws an {@link IllegalArgumentException} unless the duration is between {@code leastMs} and a week. */
    public static void checkDuration(String what, long durationMs, long leastMs) {
        if (durationMs < leastMs || durationMs > MAX_DURATION_MS) {
            throw new IllegalArgumentException("the " + what + " is " + Long.toUnsignedString(durationMs)
                    + " ms; expected " + leastMs + " to " + MAX_DURATION_MS + " ms, which is a week");
        }
    }

    /** Returns how long a released job waits after this many attempts. */
    public long backoffAfter(int attempts) {
        return Math.min(Math.max(backoffMs, LONGEST_BACKOFF_MS), backoffMs << Math.clamp(attempts - 1L, 0, 30));
    }
}
