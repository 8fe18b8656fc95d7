package io.walnut.node.door;

import io.grpc.netty.shaded.io.netty.buffer.ByteBufAllocator;
import io.grpc.netty.shaded.io.netty.handler.ssl.ApplicationProtocolConfig;
import io.grpc.netty.shaded.io.netty.handler.ssl.ClientAuth;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContext;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContextBuilder;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslHandler;
import io.walnut.node.security.Certificates;
import io.walnut.node.security.Guard;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.X509ExtendedTrustManager;

/** Makes TLS 1.3 handlers with the node's current certificate. Thread-safe. */
final class TlsContexts {
    private final Guard guard;
    private final ApplicationProtocolConfig protocol;
    private Built built;

    private record Built(Certificates from, SslContext server, SslContext client) {}

    TlsContexts(Guard guard, String protocol) {
        this.guard = guard;
        this.protocol = new ApplicationProtocolConfig(
                ApplicationProtocolConfig.Protocol.ALPN,
                ApplicationProtocolConfig.SelectorFailureBehavior.NO_ADVERTISE,
                ApplicationProtocolConfig.SelectedListenerFailureBehavior.ACCEPT,
                protocol);
        this.built = build(guard.certificates());
    }

    SslHandler server(ByteBufAllocator allocator) {
        return current().server.newHandler(allocator);
    }

    SslHandler client(ByteBufAllocator allocator) {
        return current().client.newHandler(allocator);
    }

    private synchronized Built current() {
        if (!built.from.equals(guard.certificates())) {
            built = build(guard.certificates());
        }
        return built;
    }

    private Built build(Certificates own) {
        return new Built(
                own,
                context(SslContextBuilder.forServer(own.key(), own.chain()).clientAuth(ClientAuth.OPTIONAL)),
                context(SslContextBuilder.forClient().keyManager(own.key(), own.chain())));
    }

    private SslContext context(SslContextBuilder builder) {
        try {
            return builder.protocols("TLSv1.3")
                    .applicationProtocolConfig(protocol)
                    .trustManager(new JudgedAfterwards())
                    .endpointIdentificationAlgorithm(null)
                    .build();
        } catch (SSLException e) {
            throw new UncheckedIOException("cannot set up TLS: " + e.getMessage(), e);
        }
    }

    /**
     * The handshake only proves that the other end has the key of its certificate. {@link Visitor#showed} judges the certificate before
     * anything is served, because an alert of TLS could not say what is wrong with it (ADR 28).
     */
    private static final class JudgedAfterwards extends X509ExtendedTrustManager {
        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type) {}

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket) {}

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
