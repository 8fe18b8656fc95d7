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
 * @param paused whether takes get no jobs
 * @param keepsUnfinished whether retention stops at the first unfinished job
 */
public record QueueSettings(
        long lockMs,
        int maxAttempts,
        long backoffMs,
        long delayMs,
        String deadLetterLog,
        boolean paused,
        boolean keepsUnfinished) {
    public static final QueueSettings DEFAULT = new QueueSettings(30_000, 5, 1_000, 0, "");

    /** The longest lock or delay: a week. */
    public static final long MAX_DURATION_MS = 7 * 24 * 3_600_000L;

    public static final int MAX_ATTEMPTS = 1_000_000;

    private static final int PAUSED = 1 << 24;
    private static final int KEEPS_UNFINISHED = 1 << 25;

    /** The back-off stops doubling at this value, unless the initial back-off is already higher. */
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

    /** Creates the settings of a queue that is not paused, and for which retention does not wait. */
    public QueueSettings(long lockMs, int maxAttempts, long backoffMs, long delayMs, String deadLetterLog) {
        this(lockMs, maxAttempts, backoffMs, delayMs, deadLetterLog, false, false);
    }

    /** Returns these settings with the pause of others, and with their hold on retention if they have one. */
    public QueueSettings withControlsOf(QueueSettings other) {
        return new QueueSettings(
                lockMs,
                maxAttempts,
                backoffMs,
                delayMs,
                deadLetterLog,
                other.paused,
                keepsUnfinished || other.keepsUnfinished);
    }

    /** Creates settings from the fields that commands and images store. */
    public static QueueSettings decode(
            long lockMs, int attemptsAndFlags, long backoffMs, long delayMs, String deadLetterLog) {
        return new QueueSettings(
                lockMs,
                attemptsAndFlags & ~(PAUSED | KEEPS_UNFINISHED),
                backoffMs,
                delayMs,
                deadLetterLog,
                (attemptsAndFlags & PAUSED) != 0,
                (attemptsAndFlags & KEEPS_UNFINISHED) != 0);
    }

    /** Returns the number of attempts, with {@link #paused} in bit 24 and {@link #keepsUnfinished} in bit 25. */
    public int attemptsAndFlags() {
        return maxAttempts | (paused ? PAUSED : 0) | (keepsUnfinished ? KEEPS_UNFINISHED : 0);
    }

    /** Returns whether the settings need {@link StateVersion#QUEUE_CONTROLS}. */
    public boolean hasFlags() {
        return paused || keepsUnfinished;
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
