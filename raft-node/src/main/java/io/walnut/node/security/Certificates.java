package io.walnut.node.security;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.PeerConfig;
import io.walnut.node.config.SecurityConfig;
import io.walnut.node.security.CertificateExpiry.Use;
import io.walnut.pem.Pem;
import io.walnut.pem.TlsIdentity;
import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.CertPathBuilder;
import java.security.cert.CertStore;
import java.security.cert.CertificateParsingException;
import java.security.cert.CollectionCertStoreParameters;
import java.security.cert.PKIXBuilderParameters;
import java.security.cert.TrustAnchor;
import java.security.cert.X509CertSelector;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.Date;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import javax.naming.InvalidNameException;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import javax.net.ssl.CertPathTrustManagerParameters;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The certificate and key of this node, and the CAs that it trusts. Immutable. */
public final class Certificates {
    private static final Logger LOG = LoggerFactory.getLogger(Certificates.class);
    private static final String SERVER_AUTH = "1.3.6.1.5.5.7.3.1";
    private static final String CLIENT_AUTH = "1.3.6.1.5.5.7.3.2";
    private static final Integer DNS_NAME = 2;
    private static final Integer IP_ADDRESS = 7;
    private static final int LONGEST_CHAIN = 5;

    private final List<X509Certificate> chain;
    private final PrivateKey key;
    private final boolean isShared;
    private final Set<TrustAnchor> authorities;
    /** The earliest first. */
    private final List<CertificateExpiry> expiries;

    /** Reads the files, and refuses a certificate that the other nodes would refuse. */
    private Certificates(SecurityConfig.TlsFiles files, UnaryOperator<Path> watch, String nodeId, Instant now)
            throws IOException {
        List<X509Certificate> trusted = Pem.certificates(watch.apply(files.ca()));
        authorities = trusted.stream()
                .map(authority -> new TrustAnchor(authority, null))
                .collect(Collectors.toUnmodifiableSet());
        TlsIdentity identity = TlsIdentity.read(watch.apply(files.certificate()), watch.apply(files.key()));
        chain = identity.chain();
        key = identity.key();
        expiries = expiries(chain, trusted);
        try {
            Principal own = verify(chain, now);
            requireNode(own, nodeId);
            isShared = own.name().equals("*");
            requireUsage(chain.getFirst(), SERVER_AUTH, "serverAuth");
        } catch (AccessRefusedException e) {
            throw new IOException(files.certificate() + ": " + e.getMessage(), e);
        }
    }

    private static List<CertificateExpiry> expiries(List<X509Certificate> chain, List<X509Certificate> trusted) {
        List<CertificateExpiry> all = new ArrayList<>();
        chain.forEach(own -> all.add(new CertificateExpiry(own, Use.OWN)));
        for (X509Certificate ca : Set.copyOf(trusted)) {
            boolean isRenewed = trusted.stream()
                    .anyMatch(other -> TlsIdentity.isSameCa(ca, other)
                            && other.getNotAfter()
                                    .toInstant()
                                    .isAfter(ca.getNotAfter().toInstant()));
            if (!isRenewed && !chain.contains(ca)) {
                boolean isOwn = chain.stream().anyMatch(own -> TlsIdentity.hasIssued(ca, own));
                all.add(new CertificateExpiry(ca, isOwn ? Use.OWN_CA : Use.OTHER_CA));
            }
        }
        all.sort(Comparator.comparing(CertificateExpiry::time));
        return List.copyOf(all);
    }

    /** Throws unless the node could connect to itself, and a client that trusts the same CAs would accept it. */
    private void requireHandshake(Path file, Instant now) throws IOException {
        try {
            PKIXBuilderParameters path = new PKIXBuilderParameters(authorities, null);
            path.setRevocationEnabled(false);
            path.setDate(Date.from(now));
            TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
            trust.init(new CertPathTrustManagerParameters(path));
            TlsContexts.tryHandshake(this, trust.getTrustManagers()[0]);
        } catch (GeneralSecurityException | SSLException | RuntimeException e) {
            Throwable cause = e;
            while (cause.getCause() != null) {
                cause = cause.getCause();
            }
            throw new IOException(
                    file + ": a trial TLS handshake with this certificate failed (" + cause.getMessage()
                            + "); for the node and its CAs, use RSA keys of at least 2048 bits or EC keys on the curve P-256 or P-384",
                    e);
        }
    }

    /** Also refuses a renewal that drops the node's host. Otherwise a missing host is only logged: clients may use another name. */
    static Certificates read(NodeConfig config, UnaryOperator<Path> watch, @Nullable Certificates previous, Instant now)
            throws IOException {
        return read(config, watch, previous, now, problem -> LOG.warn("node={}: {}", config.nodeId(), problem));
    }

    static @Nullable Certificates ifValid(NodeConfig config, Instant now) {
        try {
            var files = config.security().tls();
            return files.isEmpty()
                    ? null
                    : new Certificates(files.get(), UnaryOperator.identity(), config.nodeId(), now);
        } catch (IOException e) {
            return null;
        }
    }

    /** Reads the files as a starting node does, and returns when the certificate or its CA expires. */
    public static Instant check(NodeConfig config, Instant now, Consumer<String> warnings) throws IOException {
        Certificates found = read(config, UnaryOperator.identity(), null, now, warnings);
        found.expiries.forEach(expiry -> expiry.warning(now).ifPresent(warnings));
        return found.validUntil();
    }

    private static Certificates read(
            NodeConfig config,
            UnaryOperator<Path> watch,
            @Nullable Certificates previous,
            Instant now,
            Consumer<String> warnings)
            throws IOException {
        SecurityConfig.TlsFiles files = config.security().tls().orElseThrow();
        Certificates found = new Certificates(files, watch, config.nodeId(), now);
        found.requireHandshake(files.certificate(), now);
        for (PeerConfig peer : config.peers()) {
            String host = peer.client().host();
            if (peer.id().equals(config.nodeId()) && !found.isFor(host)) {
                String problem = files.certificate() + " is not for " + host
                        + ", the host of this node's client-address; add it to the subject alternative names";
                if (previous != null && previous.isFor(host)) {
                    throw new IOException(problem);
                }
                warnings.accept(problem);
            }
        }
        if (Pem.isReadableByAll(files.key())) {
            warnings.accept("every user of this machine may read " + files.key() + "; set its mode to 0600");
        }
        return found;
    }

    /** Throws if an access file revokes the certificate that all nodes share, because they would then refuse each other. */
    void requireSharedNotRevoked(Set<BigInteger> serials, Path accessFile) throws IOException {
        for (X509Certificate each : chain) {
            if (isShared && serials.contains(each.getSerialNumber())) {
                throw new IOException(accessFile + " revokes " + named(each)
                        + ", which all nodes use, so the cluster would stop; give the nodes a new certificate");
            }
        }
    }

    public List<X509Certificate> chain() {
        return chain;
    }

    public PrivateKey key() {
        return key;
    }

    List<CertificateExpiry> expiries() {
        return expiries;
    }

    /** Returns when the first of the node's certificate, its chain and its CA expires. */
    Instant validUntil() {
        return expiries.stream()
                .filter(expiry -> expiry.use() != Use.OTHER_CA)
                .findFirst()
                .orElseThrow()
                .time();
    }

    /** Returns whether clients that connect to this host accept the certificate. */
    boolean isFor(String host) {
        try {
            Collection<List<?>> names = chain.getFirst().getSubjectAlternativeNames();
            return names != null
                    && names.stream().anyMatch(name -> matches(name.get(0), String.valueOf(name.get(1)), host));
        } catch (CertificateParsingException e) {
            return false;
        }
    }

    private static boolean matches(Object kind, String name, String host) {
        try {
            InetAddress address = InetAddress.ofLiteral(host);
            return IP_ADDRESS.equals(kind) && InetAddress.ofLiteral(name).equals(address);
        } catch (IllegalArgumentException notAnAddress) {
            return DNS_NAME.equals(kind)
                    && (name.equalsIgnoreCase(host) || name.equalsIgnoreCase(host.replaceFirst("^[^.]+\\.", "*.")));
        }
    }

    /** Returns the owner of a certificate, which is followed by those of intermediate CAs. */
    Principal verify(List<X509Certificate> shown, Instant now) throws AccessRefusedException {
        X509Certificate leaf = shown.getFirst();
        long length = shown.stream().distinct().count();
        if (length > LONGEST_CHAIN) {
            throw new AccessRefusedException(
                    named(leaf) + " has a chain of " + length + ", expected at most " + LONGEST_CHAIN);
        }
        for (X509Certificate each : shown) {
            if (now.isAfter(each.getNotAfter().toInstant())) {
                throw new AccessRefusedException(
                        named(each) + " expired at " + each.getNotAfter().toInstant() + "; renew it");
            }
            if (now.isBefore(each.getNotBefore().toInstant())) {
                throw new AccessRefusedException(named(each) + " is not valid before "
                        + each.getNotBefore().toInstant() + "; check the clocks");
            }
        }
        requireTrusted(shown, now);
        requireUsage(leaf, CLIENT_AUTH, "clientAuth");
        if (leaf.getKeyUsage() != null && !leaf.getKeyUsage()[0]) {
            throw new AccessRefusedException(
                    named(leaf) + " lacks the key usage digitalSignature; get one that has it");
        }
        String name = commonName(leaf);
        return Principal.parse(name)
                .or(() -> Principal.of(Principal.Role.CLIENT, name))
                .orElseThrow(() -> new AccessRefusedException(
                        named(leaf) + " names no principal; expected one common name, such as client:orders, of "
                                + Principal.EXPECTED_NAME));
    }

    /** Returns the empty text unless there is exactly one. */
    private static String commonName(X509Certificate leaf) {
        try {
            List<Rdn> names = new LdapName(leaf.getSubjectX500Principal().getName())
                    .getRdns().stream()
                            .filter(part -> part.getType().equals("CN"))
                            .toList();
            return names.size() == 1
                            && names.getFirst().size() == 1
                            && names.getFirst().getValue() instanceof String name
                    ? name
                    : "";
        } catch (InvalidNameException e) {
            return "";
        }
    }

    private void requireTrusted(List<X509Certificate> shown, Instant now) throws AccessRefusedException {
        X509Certificate leaf = shown.getFirst();
        try {
            X509CertSelector target = new X509CertSelector();
            target.setCertificate(leaf);
            PKIXBuilderParameters path = new PKIXBuilderParameters(authorities, target);
            path.addCertStore(CertStore.getInstance("Collection", new CollectionCertStoreParameters(shown)));
            path.setRevocationEnabled(false); // the access file has the revocations
            path.setDate(Date.from(now));
            CertPathBuilder.getInstance("PKIX").build(path);
        } catch (GeneralSecurityException e) {
            throw new AccessRefusedException(named(leaf)
                    + (leaf.getIssuerX500Principal().equals(leaf.getSubjectX500Principal())
                            ? " is self-signed"
                            : " has no valid chain from its issuer "
                                    + AccessRefusedException.quoted(leaf.getIssuerX500Principal())
                                    + " to a CA that the node trusts")
                    + "; get one from the cluster's CA, or append the certificates of intermediate CAs to its file");
        }
    }

    private static void requireUsage(X509Certificate leaf, String usage, String name) throws AccessRefusedException {
        try {
            if (leaf.getExtendedKeyUsage() != null
                    && !leaf.getExtendedKeyUsage().contains(usage)) {
                throw new AccessRefusedException(
                        named(leaf) + " lacks the extended key usage " + name + "; get one that has it");
            }
        } catch (CertificateParsingException e) {
            throw new AccessRefusedException(named(leaf) + " has a malformed extended key usage");
        }
    }

    static void requireNode(Principal who, String id) throws AccessRefusedException {
        if (!who.isNode(id)) {
            throw new AccessRefusedException(
                    (who.equals(Principal.ANYONE) ? "found no certificate" : "found the certificate of " + who)
                            + ", expected one with the common name " + AccessRefusedException.quoted("peer:" + id));
        }
    }

    static Instant expiry(List<X509Certificate> chain) {
        return chain.stream()
                .map(each -> each.getNotAfter().toInstant())
                .min(Comparator.naturalOrder())
                .orElse(Instant.MAX);
    }

    static String named(X509Certificate certificate) {
        return "the certificate " + AccessRefusedException.quoted(certificate.getSubjectX500Principal());
    }
}
