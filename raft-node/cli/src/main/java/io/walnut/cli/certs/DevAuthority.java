package io.walnut.cli.certs;

import io.walnut.pem.Pem;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.Collection;
import java.util.Date;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.X500NameBuilder;
import org.bouncycastle.asn1.x500.style.BCStyle;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.bouncycastle.util.IPAddress;

/** A certificate authority whose key lies unencrypted in a directory. All files that it writes have mode 0600. */
public final class DevAuthority {
    public static final List<String> LOOPBACK = List.of("localhost", "127.0.0.1", "::1");

    private static final String KEY_FILE = "ca.key";
    private static final Duration CA_LIFE = Duration.ofDays(3650);
    private static final Duration LIFE = Duration.ofDays(365);
    /** Certificates are dated back, for machines whose clocks are behind. */
    private static final Duration SKEW = Duration.ofHours(1);

    private static final SecureRandom RANDOM = new SecureRandom();

    private final X509Certificate certificate;
    private final PrivateKey key;
    /** The text of ca.crt, which has a second CA while one replaces the other. */
    private final String trusted;

    private DevAuthority(X509Certificate certificate, PrivateKey key, String trusted) {
        this.trusted = trusted;
        this.certificate = certificate;
        this.key = key;
    }

    /** Opens the authority in a directory, or creates one there. */
    public static DevAuthority at(Path directory) throws IOException {
        if (!Files.exists(directory.resolve(Pem.CA_FILE))) {
            if (Files.exists(directory.resolve(KEY_FILE))) {
                throw new IOException(
                        directory + " has ca.key but no ca.crt; restore that, or delete the key to start anew");
            }
            create(directory);
        }
        Path file = directory.resolve(Pem.CA_FILE);
        IOException mismatch = null;
        for (X509Certificate each : Pem.certificates(file)) {
            try {
                return new DevAuthority(each, Pem.privateKey(directory.resolve(KEY_FILE), each), Pem.text(file));
            } catch (IOException e) {
                mismatch = e;
            }
        }
        throw Objects.requireNonNull(mismatch);
    }

    /** Returns the hosts of the certificate in a directory, if there is one, and those of loopback. */
    static List<String> hostsIn(Path directory) throws IOException {
        Path file = directory.resolve(Pem.CERTIFICATE_FILE);
        try {
            Collection<List<?>> names =
                    Files.exists(file) ? Pem.certificates(file).getFirst().getSubjectAlternativeNames() : null;
            return names == null
                    ? LOOPBACK
                    : Stream.concat(
                                    names.stream()
                                            .map(name -> String.valueOf(name.get(1)))
                                            .filter(host -> !host.equals("0:0:0:0:0:0:0:1")),
                                    LOOPBACK.stream())
                            .distinct()
                            .toList();
        } catch (GeneralSecurityException e) {
            throw new IOException(file + " has malformed host names; delete it", e);
        }
    }

    private static void create(Path directory) throws IOException {
        try {
            KeyPair pair = newKey();
            X500Name name = name("Walnut development CA " + HexFormat.of().toHexDigits(RANDOM.nextInt()));
            var draft = draft(
                            name,
                            name,
                            pair,
                            Instant.now().minus(SKEW),
                            Instant.now().plus(CA_LIFE))
                    .addExtension(Extension.basicConstraints, true, new BasicConstraints(0))
                    .addExtension(
                            Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign | KeyUsage.digitalSignature));
            write(directory.resolve(KEY_FILE), "PRIVATE KEY", pair.getPrivate().getEncoded());
            write(
                    directory.resolve(Pem.CA_FILE),
                    "CERTIFICATE",
                    sign(draft, pair.getPrivate()).getEncoded());
        } catch (GeneralSecurityException | OperatorCreationException e) {
            throw new IOException("cannot create a certificate authority: " + e.getMessage(), e);
        }
    }

    /** Issues a certificate for a year. */
    public Path issue(Path directory, String who, List<String> hosts) throws IOException {
        return issue(
                directory, who, hosts, Instant.now().minus(SKEW), Instant.now().plus(LIFE));
    }

    /**
     * Writes a new key, its certificate and that of the authority into a directory, and returns the directory. A ca.crt that
     * already has this authority stays as it is.
     *
     * @param who the common name, such as {@code client:orders}
     * @param hosts the names and addresses under which clients reach a node; empty for a client
     */
    public Path issue(Path directory, String who, List<String> hosts, Instant from, Instant until) throws IOException {
        try {
            KeyPair pair = newKey();
            var draft = draft(
                            X500Name.getInstance(
                                    certificate.getSubjectX500Principal().getEncoded()),
                            name(who),
                            pair,
                            from,
                            until)
                    .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature))
                    .addExtension(
                            Extension.authorityKeyIdentifier,
                            false,
                            new JcaX509ExtensionUtils().createAuthorityKeyIdentifier(certificate.getPublicKey()))
                    .addExtension(
                            Extension.extendedKeyUsage,
                            false,
                            hosts.isEmpty()
                                    ? new ExtendedKeyUsage(KeyPurposeId.id_kp_clientAuth)
                                    : new ExtendedKeyUsage(new KeyPurposeId[] {
                                        KeyPurposeId.id_kp_clientAuth, KeyPurposeId.id_kp_serverAuth
                                    }));
            if (!hosts.isEmpty()) {
                draft.addExtension(
                        Extension.subjectAlternativeName,
                        false,
                        new GeneralNames(hosts.stream()
                                .map(host -> new GeneralName(
                                        IPAddress.isValid(host) ? GeneralName.iPAddress : GeneralName.dNSName, host))
                                .toArray(GeneralName[]::new)));
            }
            byte[] signed = sign(draft, key).getEncoded();
            Path authorities = directory.resolve(Pem.CA_FILE);
            if (!Files.exists(authorities) || !Pem.certificates(authorities).contains(certificate)) {
                replace(authorities, trusted);
            }
            write(
                    directory.resolve(Pem.KEY_FILE),
                    "PRIVATE KEY",
                    pair.getPrivate().getEncoded());
            write(directory.resolve(Pem.CERTIFICATE_FILE), "CERTIFICATE", signed);
            return directory;
        } catch (GeneralSecurityException | OperatorCreationException e) {
            throw new IOException("cannot issue a certificate for " + who + ": " + e.getMessage(), e);
        }
    }

    private static KeyPair newKey() throws GeneralSecurityException {
        KeyPairGenerator keys = KeyPairGenerator.getInstance("EC");
        keys.initialize(new ECGenParameterSpec("secp256r1"));
        return keys.generateKeyPair();
    }

    private static X500Name name(String commonName) {
        return new X500NameBuilder().addRDN(BCStyle.CN, commonName).build();
    }

    private static X509v3CertificateBuilder draft(
            X500Name issuer, X500Name subject, KeyPair pair, Instant from, Instant until)
            throws GeneralSecurityException, IOException {
        return new JcaX509v3CertificateBuilder(
                        issuer,
                        new BigInteger(127, RANDOM),
                        Date.from(from),
                        Date.from(until),
                        subject,
                        pair.getPublic())
                .addExtension(
                        Extension.subjectKeyIdentifier,
                        false,
                        new JcaX509ExtensionUtils().createSubjectKeyIdentifier(pair.getPublic()));
    }

    private static X509Certificate sign(X509v3CertificateBuilder draft, PrivateKey key)
            throws GeneralSecurityException, OperatorCreationException {
        String algorithm = key.getAlgorithm().equals("EC") ? "SHA256withECDSA" : "SHA256withRSA";
        return new JcaX509CertificateConverter()
                .getCertificate(draft.build(new JcaContentSignerBuilder(algorithm).build(key)));
    }

    private static void write(Path file, String label, byte[] der) throws IOException {
        String base64 = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(der);
        replace(file, "-----BEGIN " + label + "-----\n" + base64 + "\n-----END " + label + "-----\n");
    }

    /** Replaces a file in one step, because a node may be reading it. Temporary files have mode 0600 from the start. */
    static void replace(Path file, String text) throws IOException {
        Path draft = Files.createTempFile(
                Files.createDirectories(file.toAbsolutePath().resolveSibling("")), ".new", "");
        try {
            Files.move(Files.writeString(draft, text), file, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(draft);
        }
    }
}
