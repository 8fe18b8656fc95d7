package io.walnut.node.net;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.ChannelDuplexHandler;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelPromise;
import io.grpc.netty.shaded.io.netty.channel.socket.ChannelInputShutdownEvent;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslHandler;
import io.grpc.netty.shaded.io.netty.util.ReferenceCountUtil;
import io.walnut.node.security.AccessRefusedException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.Queue;
import java.util.function.Supplier;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Does the TLS handshake of an accepted connection in the {@link HandshakeQueue}, and then replaces itself with Netty's handler.
 * That handler would sign and verify in the thread of the socket, which also serves appends or heartbeats.
 *
 * <p>A plaintext connection is passed on with all its calls refused, so that the port can give the reason in the caller's protocol.
 */
final class IncomingHandshake extends ChannelDuplexHandler {
    private static final byte TLS_HANDSHAKE = 0x16;
    /** The header of a TLS record ends with two bytes of length. */
    private static final int HEADER_BYTES = 5;

    private record Write(Object bytes, ChannelPromise promise) {}

    private final GatedConnection connection;
    private final Supplier<SslHandler> handlers;
    private final HandshakeQueue queue;

    // Owned by the channel's thread.
    /** What the port writes before the handshake has ended. */
    private final Queue<Write> held = new ArrayDeque<>();
    /** On the heap, so it needs no release. {@link ReadThrottle} bounds its size. */
    private final ByteBuf received = Unpooled.buffer(0);

    private @Nullable Step pending;
    private boolean begun;
    private boolean inputEnded;

    /** Created by the first step. Belongs to the pending step, if there is one. */
    private @Nullable SslHandler tls;

    IncomingHandshake(GatedConnection connection, Supplier<SslHandler> handlers, HandshakeQueue queue) {
        this.connection = connection;
        this.handlers = handlers;
        this.queue = queue;
    }

    @Override
    public void write(ChannelHandlerContext context, Object bytes, ChannelPromise promise) {
        held.add(new Write(bytes, promise));
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        ByteBuf bytes = (ByteBuf) message;
        if (received.writerIndex() == 0 && bytes.getByte(bytes.readerIndex()) != TLS_HANDSHAKE) {
            context.pipeline().remove(this);
            context.fireChannelRead(bytes);
        } else {
            received.writeBytes(bytes);
            bytes.release();
            advance(context);
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof ChannelInputShutdownEvent) { // must not overtake a request
            inputEnded = true;
            advance(context);
        } else {
            context.fireUserEventTriggered(event);
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        if (pending != null && !begun) { // a later step may have an alert that says why
            queue.remove(connection.address(), pending);
        }
        inputEnded = true;
        advance(context);
        context.fireChannelInactive();
    }

    /** After a replacement, Netty passes these writes to the new handler. On a closed channel they fail. */
    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
        for (Write write = held.poll(); write != null; write = held.poll()) {
            var _ = context.write(write.bytes, write.promise);
        }
        context.flush();
    }

    private void advance(ChannelHandlerContext context) {
        if (pending != null) {
            return;
        }
        if (recordBytes(received) > 0) {
            pending = new Step(context, received.copy());
            queue.add(connection.address(), pending, begun);
        } else if (inputEnded) {
            giveUp();
        }
    }

    /** Returns the size of the next record, or 0 if it is incomplete. */
    private static int recordBytes(ByteBuf bytes) {
        if (bytes.readableBytes() < HEADER_BYTES) {
            return 0;
        }
        int size = HEADER_BYTES + bytes.getUnsignedShort(bytes.readerIndex() + HEADER_BYTES - Short.BYTES);
        return size <= bytes.readableBytes() ? size : 0;
    }

    private void giveUp() {
        if (tls != null) {
            ReferenceCountUtil.release(tls.engine());
            tls = null;
        }
        connection.close();
    }

    /** Gives the engine one record at a time, so that it takes no data that follows the handshake. */
    private final class Step implements Runnable {
        private final ChannelHandlerContext context;
        private final ByteBuf input;
        private final ByteBuf output = Unpooled.buffer(0);
        private boolean finished;
        private @Nullable Throwable failure;

        Step(ChannelHandlerContext context, ByteBuf input) {
            this.context = context;
            this.input = input;
        }

        @Override
        public void run() {
            try {
                tls = Objects.requireNonNullElseGet(tls, handlers);
                feed(tls.engine());
                if (finished) {
                    connection.handshakeCompleted(OutgoingHandshake.chain(tls));
                }
            } catch (SSLException | RuntimeException | Error e) {
                failure = e;
            }
            connection.throttle.inThread(this::done);
        }

        private void feed(SSLEngine engine) throws SSLException {
            ByteBuffer scratch = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
            try {
                while (!finished && recordBytes(input) > 0) {
                    ByteBuffer record = input.readSlice(recordBytes(input)).nioBuffer();
                    var _ = note(engine.unwrap(record, scratch.clear()));
                    if (record.hasRemaining() || scratch.position() > 0) {
                        throw new SSLException("found a record that does not belong to it");
                    }
                    HandshakeStatus next;
                    do {
                        for (Runnable task = engine.getDelegatedTask();
                                task != null;
                                task = engine.getDelegatedTask()) {
                            task.run();
                        }
                        // BoringSSL's engine reports the end of a handshake only in the next call. If a wrap fails, it
                        // loses the alert.
                        var _ = note(engine.unwrap(ByteBuffer.allocate(0), scratch.clear()));
                        next = note(wrap(engine, scratch));
                    } while (next == HandshakeStatus.NEED_TASK || next == HandshakeStatus.NEED_WRAP);
                }
            } catch (SSLException e) {
                var _ = wrap(engine, scratch); // the alert
                throw e;
            }
        }

        private SSLEngineResult wrap(SSLEngine engine, ByteBuffer scratch) throws SSLException {
            SSLEngineResult result = engine.wrap(ByteBuffer.allocate(0), scratch.clear());
            output.writeBytes(scratch.flip());
            return result;
        }

        private HandshakeStatus note(SSLEngineResult result) throws SSLException {
            if (result.getStatus() == SSLEngineResult.Status.CLOSED) {
                throw new SSLException("the other end closed the connection");
            }
            finished |= result.getHandshakeStatus() == HandshakeStatus.FINISHED;
            return result.getHandshakeStatus();
        }

        /** Runs in the channel's thread. A step that ends the handshake stays pending, so that no other follows. */
        private void done() {
            begun = true;
            received.skipBytes(input.readerIndex());
            var _ = context.writeAndFlush(output);
            if (failure != null) {
                String message = connection.refused(new AccessRefusedException(OutgoingHandshake.reason(failure)));
                if (context.channel().isOpen()) {
                    context.fireExceptionCaught(new ProtocolException(message));
                }
                giveUp();
            } else if (!finished) {
                pending = null;
                advance(context);
            } else if (context.channel().isOpen()) {
                handOver(context, Objects.requireNonNull(tls));
            } else {
                giveUp();
            }
        }
    }

    private void handOver(ChannelHandlerContext context, SslHandler handler) {
        context.pipeline().replace(this, null, handler);
        context.fireChannelRead(received).fireChannelReadComplete();
        if (inputEnded) {
            context.fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);
        }
    }
}
