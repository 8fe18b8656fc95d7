package io.walnut.node.net;

import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelInboundHandlerAdapter;
import io.grpc.netty.shaded.io.netty.handler.ssl.NotSslRecordException;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslHandler;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.walnut.node.security.AccessRefusedException;
import java.net.ProtocolException;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;

/** Passes the result of the TLS handshake of an outgoing connection to its {@link GatedConnection}. */
final class OutgoingHandshake extends ChannelInboundHandlerAdapter {
    private final GatedConnection connection;
    private boolean failed;

    OutgoingHandshake(GatedConnection connection) {
        this.connection = connection;
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (!(event instanceof SslHandshakeCompletionEvent done)) {
            context.fireUserEventTriggered(event);
        } else if (done.isSuccess()) {
            connection.handshakeCompleted(chain(context.pipeline().get(SslHandler.class)));
        } else if (done.cause() instanceof SSLException failure) {
            failed = true;
            context.fireExceptionCaught(
                    new ProtocolException(connection.refused(new AccessRefusedException(reason(failure)))));
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        if (!failed) {
            context.fireExceptionCaught(cause);
        }
    }

    static List<X509Certificate> chain(SslHandler tls) {
        try {
            return Arrays.stream(tls.engine().getSession().getPeerCertificates())
                    .map(X509Certificate.class::cast)
                    .toList();
        } catch (SSLPeerUnverifiedException e) {
            return List.of();
        }
    }

    static String reason(Throwable failure) {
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
