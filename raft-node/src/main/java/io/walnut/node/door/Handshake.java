package io.walnut.node.door;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.channel.ChannelDuplexHandler;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelPromise;
import io.grpc.netty.shaded.io.netty.handler.ssl.NotSslRecordException;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslHandler;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.walnut.node.security.RefusedException;
import java.net.ProtocolException;
import java.security.cert.X509Certificate;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Queue;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.jspecify.annotations.Nullable;

/**
 * Starts TLS if the first byte asks for it, and tells the visitor what certificates were shown. A connection in plaintext is let
 * through as a refused visitor, so that the port can say why in the caller's own protocol.
 */
final class Handshake extends ChannelDuplexHandler {
    private static final byte TLS_HANDSHAKE = 0x16;

    private record Write(Object bytes, ChannelPromise promise) {}

    private final Visitor visitor;
    /** Null once the first byte has arrived, and if this end has begun the handshake. */
    private @Nullable Supplier<SslHandler> server;
    /** What HTTP/2 sends before it has read anything. */
    private final Queue<Write> held = new ArrayDeque<>();

    private boolean failed;

    Handshake(Visitor visitor, @Nullable Supplier<SslHandler> server) {
        this.visitor = visitor;
        this.server = server;
    }

    @Override
    public void write(ChannelHandlerContext context, Object bytes, ChannelPromise promise) {
        if (server == null) {
            var _ = context.write(bytes, promise);
        } else {
            held.add(new Write(bytes, promise));
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        if (server != null && message instanceof ByteBuf bytes && bytes.getByte(bytes.readerIndex()) == TLS_HANDSHAKE) {
            context.pipeline().addBefore(context.name(), null, server.get());
            sendHeld(context);
            context.pipeline().context(visitor.valve).fireChannelRead(bytes);
        } else {
            sendHeld(context);
            context.fireChannelRead(message);
        }
    }

    private void sendHeld(ChannelHandlerContext context) {
        server = null;
        for (Write write = held.poll(); write != null; write = held.poll()) {
            var _ = context.writeAndFlush(write.bytes, write.promise);
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        sendHeld(context); // fails the writes and releases their buffers
        context.fireChannelInactive();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (!(event instanceof SslHandshakeCompletionEvent done)) {
            context.fireUserEventTriggered(event);
        } else if (done.isSuccess()) {
            visitor.showed(chain(context.pipeline().get(SslHandler.class)));
        } else if (done.cause() instanceof SSLException failure) {
            failed = true;
            context.fireExceptionCaught(new ProtocolException(visitor.refused(new RefusedException(reason(failure)))));
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        if (!failed) {
            context.fireExceptionCaught(cause);
        }
    }

    private static List<X509Certificate> chain(SslHandler tls) {
        try {
            return Arrays.stream(tls.engine().getSession().getPeerCertificates())
                    .map(X509Certificate.class::cast)
                    .toList();
        } catch (SSLPeerUnverifiedException e) {
            return List.of();
        }
    }

    private static String reason(SSLException failure) {
        String text = String.valueOf(failure.getMessage());
        if (failure instanceof NotSslRecordException) {
            return "the other end does not speak TLS; if it is a node, set tls.dir on all nodes";
        }
        if (text.toLowerCase(Locale.ROOT)
                .matches("(?s).*(unsupported_protocol|protocol_version|client requested protocol).*")) {
            return "found an older version of TLS, expected TLS 1.3";
        }
        return (text.toLowerCase(Locale.ROOT).contains("alert")
                        ? "the other end gave up the handshake, and may not trust this node's certificate: "
                        : "the TLS handshake failed: ")
                + text;
    }
}
