package io.walnut.node.net;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.ChannelDuplexHandler;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Stops reading from a connection during a pause, or when it has sent more bytes than authentication needs and is not yet admitted. */
final class ReadThrottle extends ChannelDuplexHandler {
    private static final int UNAUTHENTICATED_BYTES = 64 << 10;
    /** The time that the node has to admit or refuse the call in those bytes, before the connection is closed. */
    private static final Duration DECISION_TIME = Duration.ofSeconds(2);

    private final Channel channel;
    private final GatedConnection connection;

    // Owned by the channel's thread.
    private long received;
    private boolean paused;
    private boolean suspended;
    private @Nullable Future<?> decision;

    ReadThrottle(Channel channel, GatedConnection connection) {
        this.channel = channel;
        this.connection = connection;
    }

    /** Pauses reading for this time, and then resumes it unless the byte limit is reached. Any thread may call it. */
    void pause(long nanos) {
        inThread(() -> {
            if (nanos > 0 && !paused) {
                paused = true;
                var _ = channel.eventLoop()
                        .schedule(
                                () -> {
                                    paused = false;
                                    adjust();
                                },
                                nanos,
                                TimeUnit.NANOSECONDS);
            }
            adjust();
        });
    }

    /** Stops or resumes reading for the protocol. Only the channel's thread may call it. */
    void suspend(boolean suspend) {
        suspended = suspend;
        adjust();
    }

    /** Resets the byte limit, and resumes reading after a pause. Only the channel's thread may call it. */
    void refill(long pauseNanos) {
        received = 0;
        cancelDecision();
        pause(pauseNanos);
    }

    private void cancelDecision() {
        if (decision != null) {
            decision.cancel(false);
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
        cancelDecision();
    }

    void inThread(Runnable task) {
        try {
            if (channel.eventLoop().inEventLoop()) {
                task.run();
            } else {
                channel.eventLoop().execute(task);
            }
        } catch (RejectedExecutionException e) {
            // The port is closed.
        }
    }

    private boolean isFull() {
        return received >= UNAUTHENTICATED_BYTES && connection.isUnauthenticated();
    }

    private void adjust() {
        channel.config().setAutoRead(!paused && !suspended && !isFull());
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
        if (isFull()) { // Netty reads to the end once the other side has shut down its output
            ((ByteBuf) bytes).release();
            connection.close();
            return;
        }
        received += ((ByteBuf) bytes).readableBytes();
        context.fireChannelRead(bytes);
        if (isFull()) {
            adjust();
            decision = context.executor()
                    .schedule(connection::closeIfUnauthenticated, DECISION_TIME.toMillis(), TimeUnit.MILLISECONDS);
        }
    }

    /** Drops read requests while reading is stopped, because decoders make them even if auto-read is off. */
    @Override
    public void read(ChannelHandlerContext context) {
        if (channel.config().isAutoRead()) {
            context.read();
        }
    }
}
