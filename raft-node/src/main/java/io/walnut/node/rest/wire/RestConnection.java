package io.walnut.node.rest.wire;

import io.grpc.netty.shaded.io.netty.buffer.ByteBufUtil;
import io.grpc.netty.shaded.io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.ChannelFuture;
import io.grpc.netty.shaded.io.netty.channel.ChannelFutureListener;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelOption;
import io.grpc.netty.shaded.io.netty.channel.SimpleChannelInboundHandler;
import io.grpc.netty.shaded.io.netty.channel.socket.ChannelInputShutdownEvent;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpContent;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpDecoderConfig;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpObject;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpRequest;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpServerCodec;
import io.grpc.netty.shaded.io.netty.handler.codec.http.LastHttpContent;
import io.walnut.node.net.GatedConnection;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One connection. Its event loop decodes requests and queues their parts, and its virtual thread answers them in order. The socket is
 * read only a little ahead of that thread, and only one write is pending at a time, so TCP slows down the faster side.
 */
final class RestConnection extends SimpleChannelInboundHandler<HttpObject> {
    /** The limit for the request line, and again for the headers. */
    static final int MAX_HEAD_BYTES = 16 << 10;

    private static final Logger LOG = LoggerFactory.getLogger(RestConnection.class);
    private static final int READ_AHEAD_BYTES = 8 << 10;

    /** Input can pass the read-ahead: one read may hold many requests, and Netty reads to the end once the client has closed. */
    private static final int MAX_QUEUED_BYTES = 16 * READ_AHEAD_BYTES;

    private static final long CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final Duration LINGER = Duration.ofSeconds(5);

    /** A client that has just connected or got a response may be sending a request, so a stop closes its connection only after this time. */
    private static final Duration IDLE_AT_STOP = Duration.ofMillis(500);

    /** A part of a request. */
    sealed interface Part {
        /** Returns roughly how many bytes of memory the part takes. */
        int weight();
    }

    record Head(HttpRequest request) implements Part {
        @Override
        public int weight() {
            return READ_AHEAD_BYTES / 2;
        }
    }

    record Content(ByteBuffer bytes, boolean last, boolean malformed) implements Part {
        @Override
        public int weight() {
            return bytes.capacity() + 32;
        }
    }

    final RestPort port;
    final GatedConnection socket;

    private final Channel channel;
    private final Thread thread = Thread.ofVirtual().name("rest").unstarted(this::serve);
    private final Queue<Part> received = new ConcurrentLinkedQueue<>();
    private final AtomicInteger queuedBytes = new AtomicInteger();
    private volatile @Nullable RestExchange current;

    /** The client has shut its sending side, and may still wait for responses. */
    private volatile boolean inputEnded;

    /** Owned by {@link #thread}. */
    private ChannelFuture lastWrite;

    /** Once a part is dropped, no later one may be queued, or a body would have a hole. Owned by the event loop. */
    private boolean inputLost;

    RestConnection(RestPort port, Channel channel, GatedConnection socket) {
        this.port = port;
        this.channel = channel;
        this.socket = socket;
        this.lastWrite = channel.newSucceededFuture();
    }

    void start() {
        boolean _ = channel.config().setOption(ChannelOption.ALLOW_HALF_CLOSURE, true);
        channel.config().setRecvByteBufAllocator(new AdaptiveRecvByteBufAllocator(64, 1024, READ_AHEAD_BYTES));
        channel.pipeline()
                .addLast(
                        new HttpServerCodec(new HttpDecoderConfig()
                                .setMaxInitialLineLength(MAX_HEAD_BYTES)
                                .setMaxHeaderSize(MAX_HEAD_BYTES)),
                        this);
        port.connections.add(this);
        var _ = channel.closeFuture().addListener(_ -> {
            port.connections.remove(this);
            wake();
        });
        thread.start();
    }

    void wake() {
        LockSupport.unpark(thread);
    }

    // ---- in the thread that stops the port

    void awaitClosed(long deadlineNanos) throws InterruptedException {
        boolean _ = channel.closeFuture().await(deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
    }

    /** Answers in place of the handler. Interrupting the handler instead would close any file that it is reading. */
    void abort() {
        RestExchange exchange = current;
        HttpObject error = exchange == null ? null : exchange.abort();
        if (error != null) {
            var _ = channel.writeAndFlush(error).addListener(ChannelFutureListener.CLOSE);
        }
    }

    // ---- in the virtual thread

    private void serve() {
        port.metrics.restConnections.increment();
        try {
            while (nextRequest() instanceof Head(HttpRequest request)) {
                port.metrics.restRequests.inc();
                RestExchange exchange = new RestExchange(this, request);
                current = exchange;
                if (!exchange.run()) {
                    if (exchange.hasUnreadBody()) {
                        discardBody();
                    }
                    return;
                }
            }
        } catch (IOException | RejectedExecutionException e) {
            LOG.trace("the connection from {} has ended", socket.address(), e);
        } finally {
            port.metrics.restConnections.decrement();
            RestExchange last = current;
            if (channel.isOpen() && (last == null || !last.isAborted())) { // an abort closes it after its response
                var _ = channel.close();
            }
        }
    }

    private @Nullable Part nextRequest() throws IOException {
        current = null;
        long idleSince = System.nanoTime();
        return await(() -> hasInput() || inputEnded || port.stopping, deadline(), null)
                ? take(idleSince + IDLE_AT_STOP.toNanos(), null)
                : null;
    }

    boolean hasInput() {
        return !received.isEmpty();
    }

    boolean hasInputEnded() {
        return inputEnded;
    }

    /** Closing a socket with unread input resets it, and a client that is still sending would then lose the response. */
    private void discardBody() throws IOException {
        long deadline = System.nanoTime() + LINGER.toNanos();
        Part part;
        do {
            part = take(deadline, null);
        } while (part instanceof Content content && !content.last() && deadline - System.nanoTime() > 0);
    }

    long deadline() {
        return System.nanoTime() + port.limits.timeout().toNanos();
    }

    boolean isOpen() {
        return channel.isOpen();
    }

    /** Returns the next part of the input, or null if the client is too slow. */
    @Nullable
    Part take(long deadlineNanos, @Nullable TransferMemory held) throws IOException {
        if (!await(() -> hasInput() || inputEnded, deadlineNanos, held)) {
            return null;
        }
        if (!hasInput()) {
            throw new ClosedChannelException();
        }
        Part part = received.remove();
        int left = queuedBytes.addAndGet(-part.weight());
        if (left <= READ_AHEAD_BYTES && left + part.weight() > READ_AHEAD_BYTES) {
            channel.eventLoop().execute(this::adjustReading);
        }
        return part;
    }

    /** Waits for the previous write, and starts this one. */
    void write(HttpObject message, TransferMemory held) throws IOException {
        awaitWritten(held);
        if (!channel.isOpen()) {
            throw new ClosedChannelException();
        }
        lastWrite = channel.writeAndFlush(message);
    }

    /** Waits until the operating system has taken everything that was written. Closes the connection if the client is too slow. */
    void awaitWritten(TransferMemory held) throws IOException {
        if (!lastWrite.isDone()) {
            var _ = lastWrite.addListener(_ -> LockSupport.unpark(thread));
            if (!await(lastWrite::isDone, deadline(), held)) {
                port.metrics.restDisconnects.inc();
                var _ = channel.close();
                throw new SocketTimeoutException("the client does not read");
            }
        }
        if (!lastWrite.isSuccess()) {
            throw new IOException(lastWrite.cause());
        }
    }

    private boolean await(BooleanSupplier condition, long deadlineNanos, @Nullable TransferMemory held)
            throws ClosedChannelException {
        while (!condition.getAsBoolean()) {
            if (!channel.isOpen()) {
                throw new ClosedChannelException();
            }
            long leftNanos = deadlineNanos - System.nanoTime();
            if (leftNanos <= 0 || (held != null && held.isOverdue())) {
                return false;
            }
            LockSupport.parkNanos(this, held != null && held.isHeld() ? Math.min(leftNanos, CHECK_NANOS) : leftNanos);
        }
        return true;
    }

    // ---- in the event loop

    @Override
    protected void channelRead0(ChannelHandlerContext context, HttpObject message) {
        if (message instanceof HttpRequest request) {
            queue(new Head(request));
        }
        if (message instanceof HttpContent content) {
            queue(new Content(
                    ByteBuffer.wrap(ByteBufUtil.getBytes(content.content())),
                    content instanceof LastHttpContent,
                    content.decoderResult().isFailure()));
        }
    }

    private void queue(Part part) {
        if (inputLost || queuedBytes.addAndGet(part.weight()) > MAX_QUEUED_BYTES) {
            inputLost = true;
            var _ = channel.close();
            return;
        }
        received.add(part);
        adjustReading();
        LockSupport.unpark(thread);
    }

    private void adjustReading() {
        socket.suspendReading(queuedBytes.get() > READ_AHEAD_BYTES);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof ChannelInputShutdownEvent) {
            inputEnded = true;
            wake();
        }
        context.fireUserEventTriggered(event);
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        inputLost = true;
        var _ = context.close();
    }
}
