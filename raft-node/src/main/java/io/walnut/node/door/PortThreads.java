package io.walnut.node.door;

import io.grpc.netty.shaded.io.netty.channel.EventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.MultiThreadIoEventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.ServerChannel;
import io.grpc.netty.shaded.io.netty.channel.epoll.Epoll;
import io.grpc.netty.shaded.io.netty.channel.epoll.EpollIoHandler;
import io.grpc.netty.shaded.io.netty.channel.epoll.EpollServerSocketChannel;
import io.grpc.netty.shaded.io.netty.channel.nio.NioIoHandler;
import io.grpc.netty.shaded.io.netty.channel.socket.nio.NioServerSocketChannel;
import io.grpc.netty.shaded.io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;

/** The threads that serve the sockets of a port. */
public final class PortThreads implements AutoCloseable {
    private final EventLoopGroup group;

    public PortThreads(String name, int threads) {
        this(name, threads, () -> {});
    }

    /** @param prepare runs first in each thread */
    public PortThreads(String name, int threads, Runnable prepare) {
        ThreadFactory named = new DefaultThreadFactory(name, true);
        ThreadFactory prepared = work -> named.newThread(() -> {
            prepare.run();
            work.run();
        });
        group = new MultiThreadIoEventLoopGroup(
                threads, prepared, Epoll.isAvailable() ? EpollIoHandler.newFactory() : NioIoHandler.newFactory());
    }

    public EventLoopGroup group() {
        return group;
    }

    /** Returns a socket to listen on, of the kind that these threads serve. */
    public static ServerChannel newListener() {
        return Epoll.isAvailable() ? new EpollServerSocketChannel() : new NioServerSocketChannel();
    }

    /** Does not wait long, because a disk may hold a thread. */
    @Override
    public void close() {
        boolean _ = group.shutdownGracefully(0, 0, TimeUnit.SECONDS).awaitUninterruptibly(1, TimeUnit.SECONDS);
    }
}
