package io.walnut.client;

/**
 * Computes the pause before the next attempt. Pauses double up to a maximum, and are random between a half and the whole, so that
 * clients do not all return at once.
 */
final class Backoff {
    private static final long FIRST_MS = 10;
    private static final long MAX_MS = 400;

    private Backoff() {}

    /**
     * Returns a pause in milliseconds, never 0.
     *
     * @param attempt 0 for the pause after the first failure
     */
    static long millis(int attempt, ClientClock clock) {
        long bound = Math.min(MAX_MS, FIRST_MS << Math.min(attempt, 10));
        return bound / 2 + clock.random().nextLong(bound / 2 + 1);
    }
}
