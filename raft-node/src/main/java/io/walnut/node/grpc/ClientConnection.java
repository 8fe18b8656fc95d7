package io.walnut.node.grpc;

import io.grpc.Attributes;
import io.grpc.Context;
import io.grpc.ServerCall;
import io.grpc.ServerStreamTracer;
import io.grpc.Status;
import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelInboundHandlerAdapter;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.grpc.netty.shaded.io.netty.handler.codec.http2.Http2Exception;
import io.walnut.node.net.GatedConnection;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Counts the calls of one connection, and the memory that they hold: requests that are incomplete or wait, and answers that the client
 * does not read. Flow control limits that for each call, but not for their sum.
 */
final class ClientConnection extends ChannelInboundHandlerAdapter {
    static final Attributes.Key<ClientConnection> KEY = Attributes.Key.create("connection");

    private static final Context.Key<Call> CALL = Context.key("call");
    private static final int BYTES_PER_CALL = 4 << 10;
    /** The connection is weighed whenever it may have grown by this much, and a little more for each call. */
    private static final int WEIGH_EVERY_BYTES = 32 << 10;

    private static final int WEIGH_EVERY_BYTES_PER_CALL = 1 << 10;

    final GatedConnection socket;
    private final Channel channel;
    private final ClientPort port;
    private final Set<Call> calls = ConcurrentHashMap.newKeySet();
    /** The bytes of requests that streams have deferred. They can outlast their calls. */
    private final AtomicLong deferredBytes = new AtomicLong();

    private final AtomicLong unweighed = new AtomicLong();
    private final AtomicBoolean weighing = new AtomicBoolean();
    private volatile boolean hasRefused;
    /** Owned by the channel's thread. */
    private boolean weighsLater;

    ClientConnection(GatedConnection socket, Channel channel, ClientPort port) {
        this.socket = socket;
        this.channel = channel;
        this.port = port;
    }

    static ClientConnection of(ServerCall<?, ?> call) {
        return Objects.requireNonNull(call.getAttributes().get(KEY));
    }

    /** Must be called in the channel's thread, once gRPC's handler is in place and before the first call. */
    void limitMessages(int maxBytes) {
        OversizeFilter.install(channel.pipeline().get(Http2ConnectionHandler.class), maxBytes);
    }

    /** Counts the current call until it ends. */
    void begin(ServerCall<?, ?> call) throws ServiceException {
        int limit = socket.isUnauthenticated() ? ClientPort.UNAUTHENTICATED_CALLS : port.mostCalls;
        if (calls.size() >= limit) {
            throw ServiceException.of(
                    Code.OVERLOADED,
                    socket.refused(
                            CallContexts.nameOf(call),
                            new AccessRefusedException("the connection has " + limit
                                    + " open calls (limits.connection-calls); end some, or open another connection")));
        }
        CALL.get().join(this, call);
        grew(BYTES_PER_CALL);
    }

    /** Counts a request of the current stream until it is answered. Does nothing inside one process. */
    static void countUntil(CompletableFuture<?> answered, long bytes) {
        Call call = CALL.get();
        ClientConnection connection = call == null ? null : call.connection();
        if (connection != null) {
            connection.deferredBytes.addAndGet(bytes);
            connection.grew(bytes);
            var _ = answered.whenComplete((_, _) -> connection.deferredBytes.addAndGet(-bytes));
        }
    }

    /**
     * Notes that a call was refused at its start. Its requests may still arrive, and are discarded. Unless they are read, the calls
     * behind them get no answer, and their client cannot know that nothing was appended.
     */
    void refusedCall() {
        hasRefused = true;
        weighSoon();
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
        grew(((ByteBuf) bytes).readableBytes());
        context.fireChannelRead(bytes);
    }

    private void grew(long bytes) {
        if (unweighed.addAndGet(bytes) > WEIGH_EVERY_BYTES + (long) WEIGH_EVERY_BYTES_PER_CALL * calls.size()) {
            weighSoon();
        }
    }

    void weighSoon() {
        if (weighing.compareAndSet(false, true)) {
            try {
                channel.eventLoop().execute(this::weigh);
            } catch (RejectedExecutionException e) {
                // The port is closed.
            }
        }
    }

    private void weigh() {
        weighing.set(false);
        unweighed.set(0);
        long weight = channel.isOpen()
                ? unread()
                        + deferredBytes.get()
                        + calls.stream().mapToLong(Call::weight).sum()
                : 0;
        if (weight > WEIGH_EVERY_BYTES && !weighsLater) { // nothing tells when a connection has drained
            weighsLater = true;
            var _ = channel.eventLoop()
                    .schedule(
                            () -> {
                                weighsLater = false;
                                weighSoon();
                            },
                            1,
                            TimeUnit.SECONDS);
        }
        if (hasRefused && weight <= WEIGH_EVERY_BYTES && socket.isUnauthenticated()) {
            socket.discarded();
        }
        port.weighed(this, weight);
    }

    /** Returns the bytes that have arrived and that no call has asked for. */
    private long unread() {
        Http2ConnectionHandler http = channel.pipeline().get(Http2ConnectionHandler.class);
        long[] bytes = {0};
        try {
            if (http != null) {
                http.connection().forEachActiveStream(stream -> {
                    if (stream.state().localSideOpen()) { // gRPC drops the bytes of a call that it has ended
                        bytes[0] += http.decoder().flowController().unconsumedBytes(stream);
                    }
                    return true;
                });
            }
        } catch (Http2Exception e) {
            throw new AssertionError("only the callback could throw it", e);
        }
        return bytes[0];
    }

    /** gRPC tells it of the bytes of one call. */
    static final class Call extends ServerStreamTracer {
        // Guarded by this.
        private @Nullable ClientConnection connection;
        private @Nullable ServerCall<?, ?> call;
        private boolean closed;
        private long received;
        private long inflated;
        private long lastSent;

        @Override
        public Context filterContext(Context context) {
            return context.withValue(CALL, this);
        }

        private synchronized void join(ClientConnection owner, ServerCall<?, ?> begun) {
            if (!closed) {
                connection = owner;
                call = begun;
                owner.calls.add(this);
            }
        }

        private synchronized @Nullable ClientConnection connection() {
            return connection;
        }

        private synchronized long weight() {
            return BYTES_PER_CALL + Math.max(received, inflated) + (call == null || call.isReady() ? 0 : lastSent);
        }

        @Override
        public synchronized void inboundWireSize(long bytes) {
            received += bytes;
        }

        @Override
        public synchronized void inboundUncompressedSize(long bytes) {
            if (keepsRequest()) {
                inflated += bytes;
                grew(bytes);
            }
        }

        @Override
        public synchronized void inboundMessageRead(int number, long wireBytes, long bytes) {
            if (!keepsRequest()) {
                received = 0; // the stream gives it to the batcher, which has its own budget, or calls countUntil
            }
        }

        private boolean keepsRequest() {
            return call == null || call.getMethodDescriptor().getType().clientSendsOneMessage();
        }

        @Override
        public synchronized void outboundMessageSent(int number, long wireBytes, long bytes) {
            lastSent = wireBytes;
            grew(wireBytes);
        }

        @Override
        public synchronized void streamClosed(Status status) {
            closed = true;
            if (connection != null) {
                connection.calls.remove(this);
                grew(Math.max(received, lastSent)); // so that an old weight does not stand for long
            }
        }

        private void grew(long bytes) {
            if (connection != null) {
                connection.grew(bytes);
            }
        }
    }
}
