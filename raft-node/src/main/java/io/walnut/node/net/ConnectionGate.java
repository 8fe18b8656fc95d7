package io.walnut.node.net;

import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.walnut.node.rate.RateLimiter;
import io.walnut.node.security.AccessControl;
import io.walnut.node.security.TlsContexts;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The connections of one port. Each begins as a stranger, with little time and memory, until the port's protocol admits it.
 * Thread-safe.
 */
public final class ConnectionGate implements AutoCloseable {
    public static final int MOST_STRANGERS = 1024;
    static final Duration STRANGER_TIME = Duration.ofSeconds(10);
    /** A caller that causes more refusals is slowed down. */
    private static final int MISSES_PER_SECOND = 100;

    private static final long LONGEST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    final AccessControl guard;
    /** How refusals name a connection. */
    final String what;

    final RateLimitedWarnings warnings = new RateLimitedWarnings(ConnectionGate.class);
    private final @Nullable TlsContexts tls;
    private final HandshakeQueue handshakes;
    private final int limit;
    private final Set<GatedConnection> open = ConcurrentHashMap.newKeySet();

    // Guarded by this.
    private final FairEvictionSet<GatedConnection> strangers = new FairEvictionSet<>(MOST_STRANGERS);
    private final FairEvictionSet<GatedConnection> admitted;
    private final RateLimiter misses = new RateLimiter(System::nanoTime);

    /**
     * @param port the name of the port, for messages
     * @param protocol its name in the handshake (ALPN)
     * @param limit for admitted connections
     */
    public ConnectionGate(AccessControl guard, String port, String protocol, int limit) {
        this.guard = guard;
        this.what = "a connection (" + port + " port)";
        this.limit = limit;
        this.handshakes = HandshakeQueue.forPort(port);
        this.admitted = new FairEvictionSet<>(limit);
        this.tls = guard.usesTls() ? new TlsContexts(guard, protocol) : null;
        guard.afterEachLook(() -> open.forEach(GatedConnection::checkAgain));
    }

    /** Takes a connection that the port has accepted, in its thread, and puts handlers in front of all others. */
    public GatedConnection enter(Channel channel) {
        GatedConnection visitor = visitor(channel, (InetSocketAddress) channel.remoteAddress());
        if (tls != null) {
            channel.pipeline().addFirst(new IncomingHandshake(visitor, () -> tls.server(channel.alloc()), handshakes));
        }
        channel.pipeline().addFirst(visitor.valve);
        GatedConnection oldest;
        synchronized (this) {
            oldest = strangers.add(visitor.address(), visitor);
        }
        if (oldest != null) {
            oldest.expel("more than " + MOST_STRANGERS + " connections have not said who they are");
        }
        var timeout =
                channel.eventLoop().schedule(visitor::closeIfStranger, STRANGER_TIME.toMillis(), TimeUnit.MILLISECONDS);
        var _ = channel.closeFuture().addListener(_ -> {
            timeout.cancel(false);
            left(visitor);
        });
        return visitor;
    }

    /** Takes a connection that this node is opening to the same port of another. */
    public GatedConnection leave(Channel channel, InetSocketAddress to) {
        GatedConnection visitor = visitor(channel, to);
        if (tls != null) {
            channel.pipeline().addFirst(tls.client(channel.alloc()), new OutgoingHandshake(visitor));
        }
        channel.pipeline().addFirst(visitor.valve);
        return visitor;
    }

    private GatedConnection visitor(Channel channel, @Nullable InetSocketAddress other) {
        GatedConnection visitor = new GatedConnection(this, channel, other == null ? "" : other.getHostString());
        open.add(visitor);
        var _ = channel.closeFuture().addListener(_ -> open.remove(visitor));
        return visitor;
    }

    void admit(GatedConnection visitor, String owner) {
        GatedConnection oldest;
        synchronized (this) {
            oldest = strangers.remove(visitor) ? admitted.add(owner, visitor) : null;
        }
        if (oldest != null) {
            oldest.expel("the port has more than " + limit
                    + " connections (limits.connections), and this client has the most");
        }
    }

    /** Counts a refusal, and returns for how many nanoseconds its connection should not be read. */
    synchronized long missed(String owner) {
        long wait = misses.waitNanos(owner, MISSES_PER_SECOND);
        if (wait < LONGEST_PAUSE_NANOS) {
            misses.spend(owner, MISSES_PER_SECOND, 1);
        }
        return wait;
    }

    private synchronized void left(GatedConnection visitor) {
        admitted.remove(visitor);
        strangers.remove(visitor);
    }

    public int connections() {
        return open.size();
    }

    /** Closes the connections. */
    @Override
    public void close() {
        open.forEach(GatedConnection::close);
    }
}
