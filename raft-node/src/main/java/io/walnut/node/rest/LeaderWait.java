package io.walnut.node.rest;

import io.walnut.node.rest.wire.RestExchange;
import java.io.InterruptedIOException;
import java.time.Duration;

/** Paces the attempts of one request while the cluster has no leader. */
final class LeaderWait {
    /** Long enough for an election, because scripts and web hooks often do not retry. */
    private static final Duration LIMIT = Duration.ofSeconds(10);

    private static final long FIRST_PAUSE_MS = 20;
    private static final long LONGEST_PAUSE_MS = 200;

    private final RestExchange exchange;
    private final long deadline = System.nanoTime() + LIMIT.toNanos();
    private long pauseMs = FIRST_PAUSE_MS;

    LeaderWait(RestExchange exchange) {
        this.exchange = exchange;
    }

    /** Pauses, and returns whether to try again. */
    boolean pause() throws InterruptedIOException {
        if (System.nanoTime() - deadline > 0) {
            return false;
        }
        exchange.beginWaiting();
        try {
            Thread.sleep(pauseMs);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while waiting for a leader");
        }
        pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS);
        return exchange.isOpen() && !exchange.isStopping();
    }
}
