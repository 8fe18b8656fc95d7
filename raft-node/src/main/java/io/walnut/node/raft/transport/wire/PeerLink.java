package io.walnut.node.raft.transport.wire;

import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.ChannelFuture;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ConnectTimeoutException;
import io.grpc.netty.shaded.io.netty.channel.SimpleChannelInboundHandler;
import io.walnut.node.net.ConnectionGate;
import io.walnut.node.net.GatedConnection;
import io.walnut.node.net.RateLimitedWarnings;
import io.walnut.node.raft.entry.Entry;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.StringValue;
import org.jspecify.annotations.Nullable;

/**
 * Makes calls to one other member over one connection. A call that finds no connection resolves the member's name and connects;
 * there is no backoff, because the callers pace themselves. When a connection ends, its calls fail, oldest first.
 *
 * <p>Thread-safe. The state belongs to the loop, in which the futures also complete.
 */
public final class PeerLink {
    /** The limit for unanswered calls. The callers limit their bytes. */
    static final int MAX_CALLS = 1024;

    private static final Duration CHECK_EVERY = Duration.ofMillis(500);

    private final Loop loop;
    private final ConnectionGate gate;
    private final PeerVersions versions;
    private final Executor resolver;
    private final Greeting greeting;
    private final Supplier<InetSocketAddress> address;
    private final RateLimitedWarnings warnings = new RateLimitedWarnings(PeerLink.class);
    private @Nullable Connection connection;
    private long lastCallId;

    private record Call(CompletableFuture<MessageLite> answer, long sentNanos, Duration timeout) {}

    /** The other member has received a request and refused it. */
    public static final class RefusedException extends IOException {
        private static final long serialVersionUID = 1L;

        RefusedException(String reason) {
            super(reason);
        }
    }

    /** @param address called in {@code resolver} for each connection, one call at a time; may block */
    public PeerLink(
            Loop loop,
            ConnectionGate gate,
            PeerVersions versions,
            Executor resolver,
            Lane lane,
            String from,
            String to,
            Supplier<InetSocketAddress> address) {
        this.loop = loop;
        this.gate = gate;
        this.versions = versions;
        this.resolver = resolver;
        this.greeting = new Greeting(lane, from, to);
        this.address = address;
    }

    /** Sends a request without entries. */
    public <R extends MessageLite> CompletableFuture<R> call(MessageLite request, Class<R> type, Duration timeout) {
        return call(request, List.of(), type, timeout);
    }

    /**
     * Sends a request.
     *
     * @param entries of a request to append; copied unless the caller is the loop and the connection is open
     * @param timeout how long the answer may take; on {@link Lane#DATA}, counted from the answer before it
     * @return fails with a {@link ConnectException} if nothing listens at the address, or with another {@link IOException}
     */
    public <R extends MessageLite> CompletableFuture<R> call(
            MessageLite request, List<Entry> entries, Class<R> type, Duration timeout) {
        Call call = new Call(new CompletableFuture<>(), System.nanoTime(), timeout);
        if (loop.isCurrent()) {
            send(request, entries, call);
        } else {
            List<Entry> copies = Entry.copies(entries);
            if (!loop.offer(() -> send(request, copies, call))) {
                call.answer.completeExceptionally(new IOException("this node is stopping"));
            }
        }
        return call.answer.thenApply(type::cast);
    }

    /** Ends the connection, and fails its calls. */
    public void close() {
        loop.execute(() -> {
            if (connection != null) {
                connection.end(new IOException("node " + greeting.to() + " has left or moved"));
            }
        });
    }

    private void send(MessageLite request, List<Entry> entries, Call call) {
        Connection open = connection;
        if (open == null) {
            open = new Connection();
            connection = open;
            open.send(new Frame(++lastCallId, request, entries), call);
            open.begin();
        } else {
            open.send(new Frame(++lastCallId, request, entries), call);
        }
    }

    private final class Connection extends SimpleChannelInboundHandler<Frame> {
        private final Map<Long, Call> calls = new LinkedHashMap<>();
        /** Requests that wait for the answer to the greeting. */
        private final Queue<Frame> unsent = new ArrayDeque<>();

        private @Nullable Channel channel;
        private @Nullable GatedConnection other;
        private int version;
        private boolean accepted;
        private boolean ended;
        private boolean checking;
        private long lastFrameNanos = System.nanoTime();

        void begin() {
            try {
                var _ = CompletableFuture.supplyAsync(address, resolver).whenCompleteAsync(this::connect, loop);
            } catch (RuntimeException | Error e) {
                end(e);
            }
        }

        private void connect(@Nullable InetSocketAddress resolved, @Nullable Throwable failure) {
            if (ended || resolved == null || resolved.isUnresolved()) {
                end(new UnknownHostException(
                        "cannot resolve " + (resolved == null ? failure : resolved.getHostString())));
                return;
            }
            ChannelFuture connecting;
            try {
                connecting = Sockets.connect(loop, resolved, socket -> {
                    other = gate.connect(socket, resolved);
                    return this;
                });
            } catch (RuntimeException | Error e) {
                end(e);
                return;
            }
            channel = connecting.channel();
            // If no socket can be created, Netty calls the listener in another thread.
            var _ = connecting.addListener(done -> loop.execute(() -> {
                if (done.isSuccess()) {
                    greeting.frame(versions).sendTo(connecting.channel());
                } else { // Netty's timeout is a ConnectException, too
                    end(
                            done.cause() instanceof ConnectTimeoutException e
                                    ? new SocketTimeoutException(e.getMessage())
                                    : done.cause());
                }
            }));
        }

        void send(Frame request, Call call) {
            if (calls.size() >= MAX_CALLS) {
                call.answer.completeExceptionally(
                        new IOException("node " + greeting.to() + " has not answered " + MAX_CALLS + " calls"));
                return;
            }
            calls.put(request.callId(), call);
            checkLater();
            if (accepted) {
                try {
                    versions.check(greeting.to(), version);
                    request.sendTo(Objects.requireNonNull(channel));
                } catch (ProtocolException e) {
                    end(e);
                }
            } else {
                unsent.add(new Frame(request.callId(), request.body(), Entry.copies(request.entries())));
            }
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, Frame frame) throws ProtocolException {
            lastFrameNanos = System.nanoTime();
            String text = frame.body() instanceof StringValue value ? value.getValue() : null;
            if (!accepted) {
                version = Greeting.versionIn(String.valueOf(text));
                versions.check(greeting.to(), version);
                Objects.requireNonNull(other).admitMember(greeting.to());
                accepted = true;
                for (Frame request = unsent.poll(); request != null; request = unsent.poll()) {
                    request.sendTo(context.channel());
                }
                return;
            }
            Call call = calls.remove(frame.callId());
            if (call != null && text != null) {
                call.answer.completeExceptionally(new RefusedException(text));
            } else if (call != null) {
                call.answer.complete(frame.body());
            }
        }

        private void checkLater() {
            if (!checking && !calls.isEmpty()) {
                checking = true;
                loop.after(CHECK_EVERY, this::check);
            }
        }

        /** A proxy on the way may acknowledge packets that never arrive, so the limits of TCP are not enough. */
        private void check() {
            checking = false;
            long now = System.nanoTime();
            for (long id : List.copyOf(calls.keySet())) {
                Call oldest = calls.get(id);
                if (oldest == null || now - oldest.sentNanos < oldest.timeout.toNanos()) {
                    break;
                }
                var late = new SocketTimeoutException(
                        "node " + greeting.to() + " did not answer within " + oldest.timeout.toMillis() + " ms");
                if (channel != null && now - lastFrameNanos >= oldest.timeout.toNanos()) {
                    end(late);
                } else if (accepted && greeting.lane() == Lane.DATA) {
                    break;
                } else { // other calls are answered, or the name service hangs
                    calls.remove(id);
                    unsent.removeIf(request -> request.callId() == id);
                    oldest.answer.completeExceptionally(late);
                }
            }
            checkLater();
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            end(new EOFException("node " + greeting.to() + " closed the connection"));
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            if (cause instanceof ProtocolException || !(cause instanceof IOException)) {
                warnings.warn("node=" + greeting.from() + " peer=" + greeting.to() + ": " + cause.getMessage());
            }
            end(cause);
        }

        private void end(Throwable cause) {
            if (ended) {
                return;
            }
            ended = true;
            connection = null;
            if (channel != null && channel.isRegistered()) {
                var _ = channel.close();
            }
            List<Call> failed = List.copyOf(calls.values());
            calls.clear();
            unsent.clear();
            failed.forEach(call -> call.answer.completeExceptionally(
                    cause instanceof IOException ? cause : new IOException(cause.getMessage(), cause)));
        }
    }
}
