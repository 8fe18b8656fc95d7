package io.walnut.node.raft.transport.wire;

import io.grpc.netty.shaded.io.netty.bootstrap.Bootstrap;
import io.grpc.netty.shaded.io.netty.bootstrap.ServerBootstrap;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.ChannelFuture;
import io.grpc.netty.shaded.io.netty.channel.ChannelInitializer;
import io.grpc.netty.shaded.io.netty.channel.ChannelOption;
import io.grpc.netty.shaded.io.netty.channel.SimpleChannelInboundHandler;
import io.grpc.netty.shaded.io.netty.channel.epoll.Epoll;
import io.grpc.netty.shaded.io.netty.channel.epoll.EpollChannelOption;
import io.grpc.netty.shaded.io.netty.channel.epoll.EpollSocketChannel;
import io.grpc.netty.shaded.io.netty.channel.socket.nio.NioChannelOption;
import io.grpc.netty.shaded.io.netty.channel.socket.nio.NioSocketChannel;
import io.walnut.node.net.BufferPool;
import io.walnut.node.net.PortThreads;
import java.net.InetSocketAddress;
import java.util.function.Function;
import jdk.net.ExtendedSocketOptions;

/**
 * Sets up the sockets between members. A connection is closed after a few seconds if the other machine does not answer. By
 * default, TCP retransmits at intervals that double up to two minutes, and never probes a peer to which it has nothing to send.
 */
final class Sockets {
    /** Allows the system to retransmit the first packet once, after one second. */
    private static final int CONNECT_MILLIS = 2_000;
    /** A connection is closed when data or a keep-alive probe has been unacknowledged for this long. */
    static final int SILENCE_MILLIS = 3_000;

    private static final int PROBE_SECONDS = 1;
    private static final int PROBES = 3;

    private Sockets() {}

    static ChannelFuture connect(
            Loop loop, InetSocketAddress address, Function<Channel, SimpleChannelInboundHandler<Frame>> frames) {
        return new Bootstrap()
                .group(loop.events)
                .channel(Epoll.isAvailable() ? EpollSocketChannel.class : NioSocketChannel.class)
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS)
                .disableResolver()
                .handler(initializer(loop, frames))
                .connect(address);
    }

    static ChannelFuture listen(
            Loop loop, InetSocketAddress address, Function<Channel, SimpleChannelInboundHandler<Frame>> frames) {
        return new ServerBootstrap()
                .group(loop.events)
                .channelFactory(PortThreads::newListener)
                .option(ChannelOption.SO_REUSEADDR, true)
                .childHandler(initializer(loop, frames))
                .bind(address);
    }

    /** Both ends build their pipeline here. {@code frames} may put handlers in front of the decoder. */
    private static ChannelInitializer<Channel> initializer(
            Loop loop, Function<Channel, SimpleChannelInboundHandler<Frame>> frames) {
        return new ChannelInitializer<>() {
            @Override
            protected void initChannel(Channel channel) {
                loop.own(channel);
                configure(channel);
                FrameDecoder decoder = new FrameDecoder();
                channel.config().setRecvByteBufAllocator(decoder.buffers());
                channel.pipeline().addLast(decoder, frames.apply(channel));
            }
        };
    }

    private static void configure(Channel channel) {
        var config = channel.config();
        config.setAllocator(BufferPool.ALLOCATOR);
        config.setOption(ChannelOption.TCP_NODELAY, true);
        config.setOption(ChannelOption.SO_KEEPALIVE, true);
        if (Epoll.isAvailable()) {
            config.setOption(EpollChannelOption.TCP_USER_TIMEOUT, SILENCE_MILLIS);
            config.setOption(EpollChannelOption.TCP_KEEPIDLE, PROBE_SECONDS);
            config.setOption(EpollChannelOption.TCP_KEEPINTVL, PROBE_SECONDS);
            config.setOption(EpollChannelOption.TCP_KEEPCNT, PROBES);
        } else { // the JDK has no TCP_USER_TIMEOUT, so only the time limit of calls notices unacknowledged data
            config.setOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE), PROBE_SECONDS);
            config.setOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPINTERVAL), PROBE_SECONDS);
            config.setOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPCOUNT), PROBES);
        }
    }
}
