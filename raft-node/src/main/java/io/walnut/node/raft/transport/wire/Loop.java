package io.walnut.node.raft.transport.wire;

import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.EventLoop;
import io.walnut.node.net.PortThreads;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One thread that serves sockets and runs tasks. It starts when it is first used. Tasks that come after its end are dropped. */
public final class Loop implements Executor, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Loop.class);

    final EventLoop events;
    /** Netty leaves the sockets open if a loop is shut down while it runs a task. */
    private final Set<Channel> sockets = ConcurrentHashMap.newKeySet();

    public Loop(String name) {
        events = new PortThreads(name, 1).group().next();
    }

    /** Closes the socket when this loop is closed. */
    void own(Channel socket) {
        sockets.add(socket);
        var _ = socket.closeFuture().addListener(_ -> sockets.remove(socket));
    }

    public boolean isCurrent() {
        return events.inEventLoop();
    }

    @Override
    public void execute(Runnable task) {
        boolean _ = offer(task);
    }

    /** Returns false if the task was dropped. */
    public boolean offer(Runnable task) {
        try {
            events.execute(task);
            return true;
        } catch (RejectedExecutionException e) {
            return false;
        }
    }

    public void after(Duration delay, Runnable task) {
        try {
            var _ = events.schedule(task, delay.toNanos(), TimeUnit.NANOSECONDS).addListener(ended -> {
                if (!ended.isSuccess() && !ended.isCancelled()) {
                    LOG.error("a timer of the peer transport failed", ended.cause());
                }
            });
        } catch (RejectedExecutionException e) {
            LOG.debug("a timer was set after the end of its thread", e);
        }
    }

    /** Closes the sockets. Does not wait long, because the thread may be blocked on the disk. */
    @Override
    public void close() {
        execute(() -> {
            for (Channel socket : sockets) {
                var _ = socket.close();
            }
        });
        boolean _ = events.shutdownGracefully(0, 0, TimeUnit.SECONDS).awaitUninterruptibly(1, TimeUnit.SECONDS);
    }
}
