package io.walnut.node.net;

import io.grpc.netty.shaded.io.netty.channel.EventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.ServerChannel;
import io.grpc.netty.shaded.io.netty.channel.epoll.Epoll;
import io.grpc.netty.shaded.io.netty.channel.epoll.EpollEventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.epoll.EpollServerSocketChannel;
import io.grpc.netty.shaded.io.netty.channel.nio.NioEventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.socket.nio.NioServerSocketChannel;
import io.grpc.netty.shaded.io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;

/** The threads that serve the sockets of a port. */
public final class PortThreads implements AutoCloseable {
    private final EventLoopGroup group;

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

    /** Waits for at most a second, because a thread may be blocked on a disk. */
    @Override
    public void close() {
        boolean _ = group.shutdownGracefully(0, 0, TimeUnit.SECONDS).awaitUninterruptibly(1, TimeUnit.SECONDS);
    }
}
