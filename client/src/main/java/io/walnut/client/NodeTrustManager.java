package io.walnut.client;

import io.walnut.pem.Pem;
import io.walnut.text.Printable;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;

/** Lets the JDK check the certificate of a node, and puts its objections into words that say what to do. */
final class NodeTrustManager extends X509ExtendedTrustManager {
    private static final Integer DNS_NAME = 2;
    private static final Integer IP_ADDRESS = 7;

    private final X509ExtendedTrustManager jdk;
    private final String source;

    static final class UntrustedException extends CertificateException {
        private static final long serialVersionUID = 1L;

        UntrustedException(String reason, @Nullable Throwable cause) {
            super("its certificate " + Printable.of(reason), cause);
        }
    }

    /** @param authorities null for the trust store of the JVM */
    NodeTrustManager(@Nullable Path authorities) throws IOException, GeneralSecurityException {
        KeyStore store = null;
        if (authorities != null) {
            store = KeyStore.getInstance(KeyStore.getDefaultType());
            store.load(null, null);
            for (X509Certificate authority : Pem.certificates(authorities)) {
                store.setCertificateEntry("ca" + store.size(), authority);
            }
        }
        TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
        factory.init(store);
        jdk = (X509ExtendedTrustManager) factory.getTrustManagers()[0];
        source = authorities == null ? "the trust store of the JVM" : authorities.toString();
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine) throws CertificateException {
        X509Certificate node = chain[0];
        checkDates(node);
        String host = engine.getPeerHost();
        try {
            jdk.checkServerTrusted(
                    chain, type, engine); // includes the host name, because gRPC asks the engine for that
        } catch (CertificateException e) {
            // The JDK throws subclasses for everything but the name.
            throw new UntrustedException(
                    e.getClass() == CertificateException.class ? otherName(node, host) : untrusted(node, e), e);
        }
        // Without DNS names the JDK accepts the common name, so a client named like a host could pose as that host.
        if (names(node, DNS_NAME).isEmpty() && !host.matches("\\d+(\\.\\d+){3}|.*:.*")) {
            throw new UntrustedException(otherName(node, host), null);
        }
    }

    private static void checkDates(X509Certificate node) throws UntrustedException {
        Instant from = node.getNotBefore().toInstant();
        Instant until = node.getNotAfter().toInstant();
        if (Instant.now().isAfter(until)) {
            throw new UntrustedException("expired at " + until + "; renew it", null);
        }
        if (Instant.now().isBefore(from)) {
            throw new UntrustedException("is not valid before " + from + "; check the clocks", null);
        }
    }

    private String untrusted(X509Certificate node, CertificateException objection) {
        if (!(objection.getCause() instanceof CertPathBuilderException)) {
            return "does not pass the check against " + source + ": " + objection.getMessage();
        }
        return node.getIssuerX500Principal().equals(node.getSubjectX500Principal())
                ? "is self-signed; give the node one from a CA in " + source
                : "was issued by '" + node.getIssuerX500Principal() + "', which is not a CA in " + source
                        + "; use the CA file of this cluster";
    }

    private static String otherName(X509Certificate node, String host) throws CertificateException {
        List<String> names = new ArrayList<>(names(node, DNS_NAME));
        names.addAll(names(node, IP_ADDRESS));
        return "is for " + (names.isEmpty() ? "no host" : String.join(", ", names)) + ", not for " + host
                + "; connect by a name that it has, or issue it for this one too";
    }

    private static List<String> names(X509Certificate node, Integer kind) throws CertificateException {
        Collection<List<?>> all = node.getSubjectAlternativeNames();
        return all == null
                ? List.of()
                : all.stream()
                        .filter(name -> kind.equals(name.get(0)))
                        .map(name -> String.valueOf(name.get(1)))
                        .toList();
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return jdk.getAcceptedIssuers();
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type) throws CertificateException {
        throw unexpected();
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) throws CertificateException {
        throw unexpected();
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type) throws CertificateException {
        throw unexpected();
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket) throws CertificateException {
        throw unexpected();
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine) throws CertificateException {
        throw unexpected();
    }

    private static CertificateException unexpected() {
        return new CertificateException("expected the certificate of a node, with the SSLEngine of its connection");
    }
}
