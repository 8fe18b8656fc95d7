package io.walnut.node.grpc;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufUtil;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.ChannelFutureListener;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelInboundHandlerAdapter;
import java.nio.charset.StandardCharsets;

/**
 * Keeps a connection in the thread that accepted it until it has sent the preface of HTTP/2. One that stays silent, sends garbage or
 * fails its TLS handshake thus costs the threads that serve appends nothing, and never gets gRPC's handlers, which are expensive.
 */
final class Http2PrefaceHandler extends ChannelInboundHandlerAdapter {
    private static final ByteBuf PREFACE =
            constant("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(StandardCharsets.US_ASCII));

    private static final int SETTINGS = 4;
    private static final int GOAWAY = 7;
    private static final int PROTOCOL_ERROR = 1;
    private static final ByteBuf REFUSAL =
            refusal("found another protocol, expected gRPC; this is a client port of Walnut");

    private final Runnable handOver;
    /** On the heap, so it needs no release. The door bounds it. */
    private final ByteBuf received = Unpooled.buffer(0);

    private State state = State.WAITING;

    private enum State {
        WAITING,
        MOVING,
        REFUSED
    }

    /** @param handOver called when the connection has left its thread; must give it gRPC's handlers and another thread */
    Http2PrefaceHandler(Runnable handOver) {
        this.handOver = handOver;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        ByteBuf bytes = (ByteBuf) message;
        int checked = received.readableBytes();
        if (state == State.WAITING) {
            int count = Math.min(bytes.readableBytes(), PREFACE.readableBytes() - checked);
            if (!ByteBufUtil.equals(PREFACE, checked, bytes, bytes.readerIndex(), count)) {
                state = State.REFUSED;
                var _ = context.writeAndFlush(REFUSAL.duplicate()).addListener(ChannelFutureListener.CLOSE);
            }
        }
        if (state != State.REFUSED) {
            received.writeBytes(bytes);
        }
        bytes.release();
        if (state == State.WAITING && received.readableBytes() >= PREFACE.readableBytes()) {
            state = State.MOVING;
            var _ = context.deregister();
        }
    }

    @Override
    public void channelUnregistered(ChannelHandlerContext context) {
        if (state == State.MOVING && context.channel().isOpen()) {
            context.executor().execute(handOver); // Netty has not finished with the old thread yet
        }
    }

    @Override
    public void channelRegistered(ChannelHandlerContext context) {
        if (state == State.MOVING) {
            context.pipeline().remove(this);
            context.fireChannelRegistered(); // adds gRPC's handlers
            context.fireChannelRead(received).fireChannelReadComplete();
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        var _ = context.close();
    }

    /** Returns what any server of HTTP/2 answers, so that a caller with TLS or the peer protocol can tell what it has reached. */
    private static ByteBuf refusal(String reason) {
        byte[] text = reason.getBytes(StandardCharsets.US_ASCII);
        ByteBuf frames = Unpooled.buffer();
        header(frames, SETTINGS, 0);
        header(frames, GOAWAY, 2 * Integer.BYTES + text.length);
        return constant(ByteBufUtil.getBytes(
                frames.writeInt(0).writeInt(PROTOCOL_ERROR).writeBytes(text))); // no stream was served
    }

    /** Writes the header of a frame without flags that concerns the whole connection. */
    private static void header(ByteBuf frames, int type, int length) {
        frames.writeMedium(length).writeByte(type).writeByte(0).writeInt(0);
    }

    private static ByteBuf constant(byte[] bytes) {
        return Unpooled.unreleasableBuffer(Unpooled.wrappedBuffer(bytes));
    }
}
