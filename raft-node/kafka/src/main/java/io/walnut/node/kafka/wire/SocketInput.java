package io.walnut.node.kafka.wire;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelInboundHandlerAdapter;
import java.io.EOFException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Passes the bytes of a socket from its event loop to a thread that blocks. While that thread asks for nothing, the socket is read
 * only a little ahead, so TCP slows the client down. Bytes that arrived before the socket was closed can still be read, because a
 * producer with {@code acks=0} does not wait for anything.
 */
final class SocketInput extends ChannelInboundHandlerAdapter implements AutoCloseable {
    private static final int READ_AHEAD_BYTES = 64 << 10;

    private static final int CHECKS_PER_TIMEOUT = 20;

    private final Consumer<Boolean> suspendReading;
    private final Duration timeout;
    private final Executor eventLoop;

    // Guarded by this.
    private final Queue<ByteBuf> received = new ArrayDeque<>();
    private int receivedCapacity;
    private @Nullable ByteBuffer target;
    private @Nullable Predicate<ByteBuf> shortcut;
    private CompletableFuture<?> filled = new CompletableFuture<>();
    private int checksSinceRead;
    private boolean suspended;
    private boolean ended;

    SocketInput(Consumer<Boolean> suspendReading, Executor eventLoop, Duration timeout) {
        this.suspendReading = suspendReading;
        this.timeout = timeout;
        this.eventLoop = eventLoop;
    }

    /** Fills a buffer. The future fails if the input ends or the timeout passes first. One call at a time may be pending. */
    synchronized CompletableFuture<?> read(ByteBuffer buffer) {
        target = buffer;
        shortcut = null;
        checksSinceRead = 0;
        filled = new CompletableFuture<>();
        transfer();
        if (suspended && receivedCapacity <= READ_AHEAD_BYTES) {
            eventLoop.execute(this::adjustReading);
        }
        return filled;
    }

    /**
     * Like {@link #read}, but until the first byte has been put into the buffer, the event loop offers new bytes to {@code shortcut}. That
     * either consumes some of them and returns true, or leaves them alone. It runs only while the future is pending.
     */
    synchronized CompletableFuture<?> readUnless(ByteBuffer buffer, Predicate<ByteBuf> shortcut) {
        CompletableFuture<?> result = read(buffer);
        this.shortcut = shortcut;
        return result;
    }

    /** Returns whether bytes have arrived that nobody has read. */
    synchronized boolean hasBytes() {
        return !received.isEmpty();
    }

    @Override
    public void handlerAdded(ChannelHandlerContext context) {
        long nanos = timeout.toNanos() / CHECKS_PER_TIMEOUT;
        var timer = context.executor().scheduleWithFixedDelay(this::checkTimeout, nanos, nanos, TimeUnit.NANOSECONDS);
        var _ = context.channel().closeFuture().addListener(_ -> timer.cancel(false));
    }

    private synchronized void checkTimeout() {
        if (target != null && ++checksSinceRead > CHECKS_PER_TIMEOUT) {
            filled.completeExceptionally(new TimeoutException());
        }
    }

    @Override
    public synchronized void channelRead(ChannelHandlerContext context, Object message) {
        ByteBuf bytes = (ByteBuf) message;
        if (ended) {
            bytes.release();
            return;
        }
        received.add(bytes);
        receivedCapacity += bytes.capacity();
        while (isBeforeFirstByte() && shortcut != null && shortcut.test(bytes)) {
            checksSinceRead = 0;
        }
        transfer();
        adjustReading();
    }

    private boolean isBeforeFirstByte() {
        return target != null && target.position() == 0 && !filled.isDone();
    }

    private synchronized void adjustReading() {
        boolean full = receivedCapacity > READ_AHEAD_BYTES;
        if (suspended != full) {
            suspended = full;
            suspendReading.accept(full);
        }
    }

    private void transfer() {
        ByteBuffer buffer = target;
        if (buffer == null) {
            return;
        }
        while (buffer.hasRemaining() && !received.isEmpty()) {
            ByteBuf first = received.element();
            buffer.put(first.readSlice(Math.min(first.readableBytes(), buffer.remaining()))
                    .nioBuffer());
            if (!first.isReadable()) {
                receivedCapacity -= first.capacity();
                received.remove().release();
            }
        }
        if (!buffer.hasRemaining()) {
            target = null;
            filled.complete(null);
        } else if (ended) {
            filled.completeExceptionally(new EOFException());
        }
    }

    @Override
    public synchronized void channelInactive(ChannelHandlerContext context) {
        ended = true;
        transfer();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        var _ = context.close();
    }

    /** Discards what has not been read. */
    @Override
    public synchronized void close() {
        ended = true;
        received.forEach(ByteBuf::release);
        received.clear();
    }
}
