package io.walnut.node.net;

import io.grpc.netty.shaded.io.netty.bootstrap.ServerBootstrap;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.ChannelFuture;
import io.grpc.netty.shaded.io.netty.channel.ChannelInitializer;
import io.grpc.netty.shaded.io.netty.channel.ChannelOption;
import io.grpc.netty.shaded.io.netty.channel.EventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.ServerChannel;
import io.grpc.netty.shaded.io.netty.channel.epoll.Epoll;
import io.grpc.netty.shaded.io.netty.channel.epoll.EpollEventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.epoll.EpollServerSocketChannel;
import io.grpc.netty.shaded.io.netty.channel.group.ChannelGroup;
import io.grpc.netty.shaded.io.netty.channel.group.DefaultChannelGroup;
import io.grpc.netty.shaded.io.netty.channel.nio.NioEventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.socket.nio.NioServerSocketChannel;
import io.grpc.netty.shaded.io.netty.util.concurrent.DefaultThreadFactory;
import io.grpc.netty.shaded.io.netty.util.concurrent.ImmediateEventExecutor;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** The threads that serve the sockets of a port. */
public final class PortThreads implements AutoCloseable {
    private final EventLoopGroup group;

    /** Netty leaves the sockets of a thread open if the thread is shut down while it runs a task. */
    private final ChannelGroup sockets = new DefaultChannelGroup(ImmediateEventExecutor.INSTANCE, true);

    public PortThreads(String name, int threads) {
        group = newGroup(threads, new DefaultThreadFactory(name, true));
    }

    /** Netty 4.2 has replacements for these classes, but a service may pin a gRPC before 1.83, which contains Netty 4.1. */
    @SuppressWarnings("deprecation")
    private static EventLoopGroup newGroup(int threads, ThreadFactory factory) {
        // For a conditional expression, javac would name the common superclass in the class file, and only 4.2 has that
        // one.
        if (Epoll.isAvailable()) {
            return new EpollEventLoopGroup(threads, factory);
        }
        return new NioEventLoopGroup(threads, factory);
    }

    public EventLoopGroup group() {
        return group;
    }

    /** Returns a socket to listen on, of the kind that these threads serve. */
    public static ServerChannel newListener() {
        return Epoll.isAvailable() ? new EpollServerSocketChannel() : new NioServerSocketChannel();
    }

    /**
     * Opens a socket that accepts connections until these threads are closed.
     *
     * @param port the name of the port, for messages
     * @param accepted sets up a new connection, in its thread
     */
    public Channel listen(String port, InetSocketAddress address, Consumer<Channel> accepted) throws IOException {
        ChannelFuture bound = new ServerBootstrap()
                .group(group)
                .channelFactory(PortThreads::newListener)
                .option(ChannelOption.SO_REUSEADDR, true)
                .childOption(ChannelOption.SO_KEEPALIVE, true)
                .childHandler(new ChannelInitializer<>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        own(channel);
                        if (channel.isOpen()) {
                            accepted.accept(channel);
                        }
                    }
                })
                .bind(address)
                .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            throw new IOException(
                    "cannot open the " + port + " port at " + address + ": "
                            + bound.cause().getMessage(),
                    bound.cause());
        }
        own(bound.channel());
        return bound.channel();
    }

    /** Closes the socket when these threads are closed, or at once if they are closed already. */
    private void own(Channel socket) {
        sockets.add(socket);
    }

    /** Refuses new connections, and waits up to a second until the accepted ones are set up. */
    public void stopListening() {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(1);
        boolean _ = sockets.close(ServerChannel.class::isInstance).awaitUninterruptibly(1, TimeUnit.SECONDS);
        for (var thread : group) {
            boolean _ =
                    thread.submit(() -> {}).awaitUninterruptibly(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
        }
    }

    /** Closes the sockets. Waits for at most a second, because a thread may be blocked on a disk. */
    @Override
    public void close() {
        var _ = sockets.close();

        boolean _ = group.shutdownGracefully(0, 0, TimeUnit.SECONDS).awaitUninterruptibly(1, TimeUnit.SECONDS);
    }
}
