package io.walnut.node.security;

import io.walnut.node.config.SecurityConfig;
import io.walnut.pem.Pem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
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
import java.util.Comparator;
import java.util.Date;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import javax.naming.InvalidNameException;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The certificate and key of this node, and the CAs that it trusts. Immutable. */
public final class Certificates {
    private static final Logger LOG = LoggerFactory.getLogger(Certificates.class);
    private static final String SERVER_AUTH = "1.3.6.1.5.5.7.3.1";
    private static final String CLIENT_AUTH = "1.3.6.1.5.5.7.3.2";
    private static final int LONGEST_CHAIN = 5;

    private final List<X509Certificate> chain;
    private final PrivateKey key;
    private final Set<TrustAnchor> authorities;

    /** Reads the files, and refuses a certificate that the other nodes would refuse. */
    Certificates(SecurityConfig.TlsFiles files, UnaryOperator<Path> watch, String nodeId, Instant now)
            throws IOException {
        authorities = Pem.certificates(watch.apply(files.ca())).stream()
                .map(authority -> new TrustAnchor(authority, null))
                .collect(Collectors.toUnmodifiableSet());
        chain = Pem.certificates(watch.apply(files.certificate()));
        key = Pem.privateKey(watch.apply(files.key()), chain.getFirst());
        try {
            requireNode(verify(chain, now), nodeId);
            requireUsage(chain.getFirst(), SERVER_AUTH, "serverAuth");
        } catch (RefusedException e) {
            throw new IOException(files.certificate() + ": " + e.getMessage(), e);
        }
        if (files.key().getFileSystem().supportedFileAttributeViews().contains("posix")
                && Files.getPosixFilePermissions(files.key()).contains(PosixFilePermission.OTHERS_READ)) {
            LOG.warn("node={}: every user of this machine may read {}; set its mode to 0600", nodeId, files.key());
        }
    }

    public List<X509Certificate> chain() {
        return chain;
    }

    public PrivateKey key() {
        return key;
    }

    /** Returns the owner of a certificate, which is followed by those of intermediate CAs. */
    Principal verify(List<X509Certificate> shown, Instant now) throws RefusedException {
        X509Certificate leaf = shown.getFirst();
        if (shown.size() > LONGEST_CHAIN) {
            throw new RefusedException(
                    named(leaf) + " has a chain of " + shown.size() + ", expected at most " + LONGEST_CHAIN);
        }
        for (X509Certificate each : shown) {
            if (now.isAfter(each.getNotAfter().toInstant())) {
                throw new RefusedException(
                        named(each) + " expired at " + each.getNotAfter().toInstant() + "; renew it");
            }
            if (now.isBefore(each.getNotBefore().toInstant())) {
                throw new RefusedException(named(each) + " is not valid before "
                        + each.getNotBefore().toInstant() + "; check the clocks");
            }
        }
        requireTrusted(shown, now);
        requireUsage(leaf, CLIENT_AUTH, "clientAuth");
        if (leaf.getKeyUsage() != null && !leaf.getKeyUsage()[0]) {
            throw new RefusedException(named(leaf) + " lacks the key usage digitalSignature; get one that has it");
        }
        String name = commonName(leaf);
        return Principal.parse(name)
                .or(() -> Principal.of(Principal.Role.CLIENT, name))
                .orElseThrow(() -> new RefusedException(
                        named(leaf) + " names nobody; expected one common name, such as client:orders, of "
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

    private void requireTrusted(List<X509Certificate> shown, Instant now) throws RefusedException {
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
            throw new RefusedException(named(leaf)
                    + (leaf.getIssuerX500Principal().equals(leaf.getSubjectX500Principal())
                            ? " is self-signed"
                            : " has no valid chain from its issuer "
                                    + RefusedException.quoted(leaf.getIssuerX500Principal())
                                    + " to a CA that the node trusts")
                    + "; get one from the cluster's CA");
        }
    }

    private static void requireUsage(X509Certificate leaf, String usage, String name) throws RefusedException {
        try {
            if (leaf.getExtendedKeyUsage() != null
                    && !leaf.getExtendedKeyUsage().contains(usage)) {
                throw new RefusedException(
                        named(leaf) + " lacks the extended key usage " + name + "; get one that has it");
            }
        } catch (CertificateParsingException e) {
            throw new RefusedException(named(leaf) + " has a malformed extended key usage");
        }
    }

    static void requireNode(Principal who, String id) throws RefusedException {
        if (!who.isNode(id)) {
            throw new RefusedException(
                    (who.equals(Principal.ANYONE) ? "found no certificate" : "found the certificate of " + who)
                            + ", expected one with the common name " + RefusedException.quoted("peer:" + id));
        }
    }

    static Instant expiry(List<X509Certificate> chain) {
        return chain.stream()
                .map(each -> each.getNotAfter().toInstant())
                .min(Comparator.naturalOrder())
                .orElse(Instant.MAX);
    }

    static String named(X509Certificate certificate) {
        return "the certificate " + RefusedException.quoted(certificate.getSubjectX500Principal());
    }
}
