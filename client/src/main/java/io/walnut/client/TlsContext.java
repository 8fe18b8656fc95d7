package io.walnut.client;

import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufAllocator;
import io.grpc.netty.shaded.io.netty.handler.ssl.NotSslRecordException;
import io.grpc.netty.shaded.io.netty.handler.ssl.OpenSslSessionContext;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContext;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContextBuilder;
import io.walnut.pem.Musl;
import io.walnut.pem.TlsIdentity;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Locale;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSessionContext;
import org.jspecify.annotations.Nullable;

/** Gives each new connection the certificates that were read last, and explains handshakes that fail. */
final class TlsContext extends SslContext {
    private final CredentialFiles<SslContext> current;

    TlsContext(CredentialFiles<SslContext> current) {
        this.current = current;
    }

    static SslContext load(Tls tls) throws IOException {
        Musl.avoidBoringSsl();
        try {
            SslContextBuilder builder = GrpcSslContexts.forClient()
                    .protocols("TLSv1.3")
                    .trustManager(new NodeTrustManager(tls.authorities));
            if (tls.certificate != null && tls.key != null) {
                TlsIdentity identity = TlsIdentity.read(tls.certificate, tls.key);
                builder.keyManager(identity.key(), identity.chain());
            }
            SslContext context = builder.build();
            if (context.sessionContext() instanceof OpenSslSessionContext sessions) {
                sessions.setSessionCacheEnabled(false); // a resumed session skips the check of the certificate
            } else {
                context.sessionContext().setSessionTimeout(1); // in seconds; the JDK's cache cannot be turned off
            }
            return context;
        } catch (GeneralSecurityException | SSLException | IllegalArgumentException e) {
            throw new IOException("cannot set up TLS with " + tls.files() + ": " + e.getMessage(), e);
        }
    }

    /** Returns which side refused the handshake and why, or null if neither did, as when the connection broke. */
    static @Nullable String refusal(Status status, String endpoint) {
        String byClient = "this client refused " + endpoint + ": ";
        String found = null;
        for (Throwable cause = status.getCause(); cause != null; cause = cause.getCause()) {
            if (cause instanceof NodeTrustManager.UntrustedException) {
                return byClient + cause.getMessage();
            }
            // The JDK and BoringSSL name alerts alike, but only in their messages.
            String text = cause instanceof SSLException
                    ? String.valueOf(cause.getMessage()).toLowerCase(Locale.ROOT)
                    : "";
            if (cause instanceof NotSslRecordException || text.contains("wrong_version_number")) {
                found = byClient + "it does not speak TLS; turn on TLS at the node, or connect without TLS";
            } else if (text.contains("protocol_version") || text.contains("unsupported_protocol")) {
                found = byClient
                        + "it speaks only TLS 1.2 or older, expected TLS 1.3; check the address, and any proxy in between";
            } else if (text.contains("key_usage")) {
                found = byClient
                        + "its certificate lacks the key usage digitalSignature; give the node its own certificate, not that of a CA";
            } else if (text.contains("handshake_failure")) {
                found = endpoint
                        + " refused the TLS handshake; check that it is a client port, and that any proxy in between speaks TLS 1.3";
            } else if (text.contains("alert") && (text.contains("certificate") || text.contains("unknown_ca"))) {
                found = endpoint + " refused this client's certificate in the TLS handshake (" + cause.getMessage()
                        + "); check that it is a client port, and any proxy in between";
            }
        }
        return found;
    }

    @Override
    public SSLEngine newEngine(ByteBufAllocator allocator, String host, int port) {
        return current.value().newEngine(allocator, host, port);
    }

    @Override
    public SSLEngine newEngine(ByteBufAllocator allocator) {
        return current.value().newEngine(allocator);
    }

    @Override
    public boolean isClient() {
        return true;
    }

    @Override
    public List<String> cipherSuites() {
        return current.value().cipherSuites();
    }

    @Override
    public SSLSessionContext sessionContext() {
        return current.value().sessionContext();
    }

    @Override
    @SuppressWarnings("deprecation") // abstract, and gRPC calls it
    public io.grpc.netty.shaded.io.netty.handler.ssl.ApplicationProtocolNegotiator applicationProtocolNegotiator() {
        return current.value().applicationProtocolNegotiator();
    }
}
