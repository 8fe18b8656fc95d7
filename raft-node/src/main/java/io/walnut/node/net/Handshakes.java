package io.walnut.node.net;

import io.walnut.node.rate.RateLimiter;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * The queues for the TLS handshakes of a port. An address that wastes many is served at the lowest priority. It is
 * not refused, because good clients may share it. Thread-safe.
 */
final class Handshakes {
    private static final int WASTED_PER_SECOND = 20;
    private static final long LONGEST_PENALTY_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final HandshakeQueue usual;
    private final HandshakeQueue spare;
    /** Guarded by this. */
    private final RateLimiter wasted;

    Handshakes(String port, LongSupplier nanoClock) {
        this(
                new HandshakeQueue(port + "-handshakes", () -> {}),
                new HandshakeQueue(port + "-spare-handshakes", LowPriority.LOWEST::forThisThread),
                nanoClock);
    }

    Handshakes(HandshakeQueue usual, HandshakeQueue spare, LongSupplier nanoClock) {
        this.usual = usual;
        this.spare = spare;
        this.wasted = new RateLimiter(nanoClock);
    }

    synchronized HandshakeQueue queueOf(String address) {
        return wasted.waitNanos(address, WASTED_PER_SECOND) > 0 ? spare : usual;
    }

    /** Counts a handshake that failed, stalled or was abandoned after the node had worked on it. */
    synchronized void wastedBy(String address) {
        if (wasted.waitNanos(address, WASTED_PER_SECOND) < LONGEST_PENALTY_NANOS) {
            wasted.spend(address, WASTED_PER_SECOND, 1);
        }
    }
}
