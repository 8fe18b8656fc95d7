package io.walnut.client;

import io.grpc.LoadBalancerRegistry;
import io.grpc.ManagedChannel;
import io.grpc.NameResolverRegistry;
import io.grpc.internal.PickFirstLoadBalancerProvider;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.shaded.io.netty.channel.ChannelOption;
import io.grpc.netty.shaded.io.netty.channel.epoll.Epoll;
import io.grpc.netty.shaded.io.netty.channel.epoll.EpollChannelOption;
import io.grpc.netty.shaded.io.netty.channel.socket.nio.NioChannelOption;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContext;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.concurrent.TimeUnit;
import jdk.net.ExtendedSocketOptions;
import org.jspecify.annotations.Nullable;

/** Opens the TCP connections of a client, and holds its credentials. Thread-safe. */
final class Dialer {
    static final Dialer PLAINTEXT = new Dialer(null, null);

    private static final int CONNECT_TIMEOUT_MS = 3_000;
    private static final int KEEP_ALIVE_SECONDS = 10;
    private static final int KEEP_ALIVE_TIMEOUT_SECONDS = 4;
    private static final int TCP_IDLE_SECONDS = 5;
    private static final int TCP_PROBE_INTERVAL_SECONDS = 1;
    private static final int TCP_PROBES = 3;
    private static final int MAX_MESSAGE_BYTES = 128 << 20;
    private static final int WINDOW_BYTES = 4 << 20;

    static {
        NameResolverRegistry.getDefaultRegistry().register(new UncachedResolver.Provider());
        registerLoadBalancer();
    }

    private final @Nullable CredentialFiles<SslContext> certificates;
    private final @Nullable AccessToken token;

    Dialer(@Nullable Tls tls, @Nullable AccessToken token) {
        if (tls == null && token != null) {
            throw new IllegalStateException(
                    "an access token is never sent without TLS; set up TLS too, or remove the token");
        }
        this.certificates = tls == null ? null : new CredentialFiles<>(tls.files(), () -> TlsContext.load(tls));
        this.token = token;
    }

    /**
     * Registers the load balancer that every channel needs, unless gRPC has found it. It looks in
     * META-INF/services, where several of its jars have files of the same name. A build that packs a service into one jar often keeps
     * only one file of each name.
     */
    private static void registerLoadBalancer() {
        LoadBalancerRegistry balancers = LoadBalancerRegistry.getDefaultRegistry();
        if (balancers.getProvider("pick_first") == null) {
            balancers.register(new PickFirstLoadBalancerProvider());
        }
    }

    /** Runs the action if the certificates have changed. Cheap enough for every call. */
    void refresh(Runnable onChange) {
        if (certificates != null) {
            certificates.refresh(onChange);
        }
    }

    /** Makes the next attempt check for new credentials. */
    void recheck() {
        if (certificates != null) {
            certificates.expire();
        }
        if (token != null) {
            token.recheck();
        }
    }

    boolean isSilent(HostPort address, ClientClock clock) {
        return SilentPortProbe.isAt(address, certificates != null, clock);
    }

    /** Opens a connection. Retries by gRPC are disabled, because only the client knows what is safe to retry. */
    ManagedChannel open(String endpoint) {
        NettyChannelBuilder builder = tcpKeepAlive(NettyChannelBuilder.forTarget(target(endpoint)));
        if (certificates == null) {
            builder.usePlaintext();
        } else {
            builder.sslContext(new TlsContext(certificates));
        }
        if (token != null) {
            builder.intercept(token);
        }
        return builder.disableRetry()
                .withOption(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_TIMEOUT_MS)
                .keepAliveTime(KEEP_ALIVE_SECONDS, TimeUnit.SECONDS)
                .keepAliveTimeout(KEEP_ALIVE_TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .maxInboundMessageSize(MAX_MESSAGE_BYTES)
                .flowControlWindow(WINDOW_BYTES)
                .build();
    }

    /** Returns the endpoint as a URI, in which the brackets and the zone of an IPv6 address are escaped. */
    private static String target(String endpoint) {
        try {
            return new URI(UncachedResolver.SCHEME, "", "/" + endpoint, null).toString();
        } catch (URISyntaxException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
    }

    /**
     * Enables the keep-alive of TCP. That of gRPC starts only after the other side has sent its first bytes, for which gRPC waits
     * without a limit. If a machine lost power in between, its node would never be connected to again.
     */
    private static NettyChannelBuilder tcpKeepAlive(NettyChannelBuilder builder) {
        builder.withOption(ChannelOption.SO_KEEPALIVE, true);
        return Epoll.isAvailable() // which gRPC then uses instead of NIO
                ? builder.withOption(EpollChannelOption.TCP_KEEPIDLE, TCP_IDLE_SECONDS)
                        .withOption(EpollChannelOption.TCP_KEEPINTVL, TCP_PROBE_INTERVAL_SECONDS)
                        .withOption(EpollChannelOption.TCP_KEEPCNT, TCP_PROBES)
                : builder.withOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE), TCP_IDLE_SECONDS)
                        .withOption(
                                NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPINTERVAL), TCP_PROBE_INTERVAL_SECONDS)
                        .withOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPCOUNT), TCP_PROBES);
    }
}
