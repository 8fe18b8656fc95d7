package io.walnut.node.raft.transport;

import io.walnut.node.raft.vote.EmptyVoters;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.List;
import jdk.net.ExtendedSocketOptions;
import org.apache.ratis.thirdparty.io.grpc.InternalConfigurator;
import org.apache.ratis.thirdparty.io.grpc.InternalConfiguratorRegistry;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannelBuilder;
import org.apache.ratis.thirdparty.io.grpc.internal.ManagedChannelImplBuilder;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyChannelBuilder;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyServerBuilder;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelOption;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.Epoll;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.EpollChannelOption;
import org.apache.ratis.thirdparty.io.netty.channel.socket.nio.NioChannelOption;

/**
 * Configures what Ratis does not configure on the connections between members. Ratis creates its channels where other code cannot
 * reach them, but gRPC passes each channel's builder to the registered configurators. There is one set of these per process.
 *
 * <ul>
 *   <li>Each message has a checksum ({@link PeerChecksum}).
 *   <li>Each channel has at most one stream of entries ({@link SingleStream}).
 *   <li>A connection is closed after a few seconds if the other end does not answer, so that members reconnect within seconds
 *       after a network failure, however long it lasted. By default, TCP retransmits unacknowledged data at intervals that double
 *       up to two minutes, and never probes a peer to which it has nothing to send. See ADR 20 and ADR 23.
 * </ul>
 */
final class PeerChannels {
    /** Limit for opening a connection. It allows the system to retransmit the first packet once, after one second. */
    private static final int CONNECT_MILLIS = 2_000;

    /** A connection is closed when data or a keep-alive probe has been unacknowledged for this long. */
    private static final int SILENCE_MILLIS = 3_000;

    /**
     * How long a connection must be idle before the first keep-alive probe. Linux closes it after {@link #SILENCE_MILLIS}, whatever
     * {@link #PROBES} says, so this leaves time for two probes.
     */
    private static final int IDLE_SECONDS = 1;

    private static final int PROBE_INTERVAL_SECONDS = 1;
    private static final int PROBES = 3;

    /** Private fields that lead from the builder that a configurator receives to the builder with the socket options. */
    private record Handles(VarHandle transport, VarHandle netty) {
        private static final Handles INSTANCE = find();

        private static Handles find() {
            try {
                Class<?> transport =
                        Class.forName(NettyChannelBuilder.class.getName() + "$NettyChannelTransportFactoryBuilder");
                return new Handles(
                        MethodHandles.privateLookupIn(ManagedChannelImplBuilder.class, MethodHandles.lookup())
                                .findVarHandle(
                                        ManagedChannelImplBuilder.class,
                                        "clientTransportFactoryBuilder",
                                        ManagedChannelImplBuilder.ClientTransportFactoryBuilder.class),
                        MethodHandles.privateLookupIn(transport, MethodHandles.lookup())
                                .findVarHandle(transport, "this$0", NettyChannelBuilder.class));
            } catch (ReflectiveOperationException e) {
                throw new IllegalStateException(
                        "cannot set socket options for connections between nodes, because the private fields of this version of"
                                + " Ratis's gRPC differ; Walnut needs Ratis 3.3.0",
                        e);
            }
        }
    }

    static {
        PeerChecksum.register();
        InternalConfiguratorRegistry.setConfigurators(List.of(new Configurator()));
    }

    private PeerChannels() {}

    /**
     * Configures all channels that this process creates from now on.
     *
     * @throws IllegalStateException if the version of Ratis is not the one that this class was written for
     */
    static void configure() {
        if (Handles.INSTANCE.netty.varType() != NettyChannelBuilder.class) {
            throw new IllegalStateException("not a channel builder: " + Handles.INSTANCE.netty.varType());
        }
    }

    private static final class Configurator implements InternalConfigurator {
        @Override
        public void configureChannelBuilder(ManagedChannelBuilder<?> builder) {
            PeerChecksum.send(builder);
            builder.intercept(new SingleStream());
            builder.intercept(new EmptyVoters());
            // Its constructor has not returned yet, but the map of its options exists.
            NettyChannelBuilder netty =
                    (NettyChannelBuilder) Handles.INSTANCE.netty.get(Handles.INSTANCE.transport.get(builder));
            netty.withOption(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS);
            limitSilence(netty::withOption);
        }
    }

    /**
     * Configures the port that the other members connect to. Without the limit, a connection whose other end has lost its power
     * would stay open, and keep the last request in memory, for as long as this process runs.
     */
    static void serve(NettyServerBuilder builder) {
        PeerChecksum.serve(builder);
        limitSilence(builder::withChildOption);
    }

    @FunctionalInterface
    private interface Options {
        <T> Object set(ChannelOption<T> option, T value);
    }

    private static void limitSilence(Options options) {
        options.set(ChannelOption.SO_KEEPALIVE, true);
        if (Epoll.isAvailable()) { // then gRPC, and therefore Ratis, uses it
            options.set(EpollChannelOption.TCP_USER_TIMEOUT, SILENCE_MILLIS);
            options.set(EpollChannelOption.TCP_KEEPIDLE, IDLE_SECONDS);
            options.set(EpollChannelOption.TCP_KEEPINTVL, PROBE_INTERVAL_SECONDS);
            options.set(EpollChannelOption.TCP_KEEPCNT, PROBES);
        } else { // the JDK has no equivalent of TCP_USER_TIMEOUT
            options.set(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE), IDLE_SECONDS);
            options.set(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPINTERVAL), PROBE_INTERVAL_SECONDS);
            options.set(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPCOUNT), PROBES);
        }
    }
}
