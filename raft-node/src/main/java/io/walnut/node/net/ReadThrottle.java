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

/** Stops reading a connection: for a pause, and while a stranger has sent more than it needs to say who it is. */
final class ReadThrottle extends ChannelDuplexHandler {
    private static final int STRANGER_BYTES = 64 << 10;
    /** For the call in those bytes to be admitted or refused. */
    private static final Duration DECISION_TIME = Duration.ofSeconds(2);

    private final Channel channel;
    private final GatedConnection visitor;

    // Owned by the channel's thread.
    private long received;
    private boolean paused;
    private @Nullable Future<?> decision;

    ReadThrottle(Channel channel, GatedConnection visitor) {
        this.channel = channel;
        this.visitor = visitor;
    }

    /** Reads on after this time, as far as the visitor may send. Any thread may call it. */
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

    /** Lets a stranger send as much again, after a pause. Only the channel's thread may call it. */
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
        return received >= STRANGER_BYTES && visitor.isStranger();
    }

    private void adjust() {
        channel.config().setAutoRead(!paused && !isFull());
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
        if (isFull()) { // Netty reads to the end once the other side has shut down its output
            ((ByteBuf) bytes).release();
            visitor.close();
            return;
        }
        received += ((ByteBuf) bytes).readableBytes();
        context.fireChannelRead(bytes);
        if (isFull()) {
            adjust();
            decision = context.executor()
                    .schedule(visitor::closeIfStranger, DECISION_TIME.toMillis(), TimeUnit.MILLISECONDS);
        }
    }

    /** Decoders ask for more on their own. */
    @Override
    public void read(ChannelHandlerContext context) {
        if (channel.config().isAutoRead()) {
            context.read();
        }
    }
}
