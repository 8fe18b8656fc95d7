package io.walnut.node.security;

import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.cert.CertificateEncodingException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Base64;
import java.util.Date;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.bouncycastle.util.IPAddress;
import org.jspecify.annotations.Nullable;

/** A certificate with its keys. Tests can make chains with intermediate CAs, other kinds of keys, or a CA that expires. */
record TestCertificate(String name, KeyPair keys, X509Certificate certificate) {
    static final Instant FAR_FUTURE = Instant.parse("2200-01-01T00:00:00Z");

    private static final AtomicLong SERIALS = new AtomicLong();

    static KeyPair keys(String algorithm, int bits) throws Exception {
        KeyPairGenerator generator = KeyPairGenerator.getInstance(algorithm);
        generator.initialize(bits);
        return generator.generateKeyPair();
    }

    static TestCertificate root(String name) throws Exception {
        return root(name, keys("EC", 256), FAR_FUTURE);
    }

    static TestCertificate root(String name, KeyPair keys, Instant until) throws Exception {
        return sign(name, keys, name, keys, until);
    }

    /** Issues a certificate for 127.0.0.1 if the name has a role, and that of a CA otherwise. */
    TestCertificate issue(String subject) throws Exception {
        return issue(subject, keys("EC", 256));
    }

    TestCertificate issue(String subject, KeyPair subjectKeys) throws Exception {
        return sign(name, keys, subject, subjectKeys, FAR_FUTURE);
    }

    TestCertificate issue(String subject, List<String> hosts, Instant from, Instant until) throws Exception {
        return sign(name, keys, subject, keys("EC", 256), hosts, from, until);
    }

    private static TestCertificate sign(String issuer, KeyPair issuerKeys, String name, KeyPair keys, Instant until)
            throws Exception {
        return sign(
                issuer, issuerKeys, name, keys, name.contains(":") ? List.of("127.0.0.1") : null, Instant.EPOCH, until);
    }

    /** @param hosts null for a CA */
    private static TestCertificate sign(
            String issuer,
            KeyPair issuerKeys,
            String name,
            KeyPair keys,
            @Nullable List<String> hosts,
            Instant from,
            Instant until)
            throws Exception {
        var draft = new JcaX509v3CertificateBuilder(
                commonName(issuer),
                BigInteger.valueOf(SERIALS.incrementAndGet()),
                Date.from(from),
                Date.from(until),
                commonName(name),
                keys.getPublic());
        if (hosts == null) {
            draft.addExtension(Extension.basicConstraints, true, new BasicConstraints(true));
        } else if (!hosts.isEmpty()) {
            GeneralName[] names = hosts.stream()
                    .map(host -> new GeneralName(
                            IPAddress.isValid(host) ? GeneralName.iPAddress : GeneralName.dNSName, host))
                    .toArray(GeneralName[]::new);
            draft.addExtension(Extension.subjectAlternativeName, false, new GeneralNames(names));
        }
        String algorithm = switch (issuerKeys.getPublic().getAlgorithm()) {
            case "EC" -> "SHA256withECDSA";
            case "RSA" -> "SHA256withRSA";
            default -> "Ed25519";
        };
        return new TestCertificate(
                name,
                keys,
                new JcaX509CertificateConverter()
                        .getCertificate(
                                draft.build(new JcaContentSignerBuilder(algorithm).build(issuerKeys.getPrivate()))));
    }

    private static X500Name commonName(String name) {
        return new X500Name("CN=" + name);
    }

    void writeKey(Path file) throws IOException {
        replace(file, pem("PRIVATE KEY", keys.getPrivate().getEncoded()));
    }

    /** Writes this key, a certificate file and a CA file into a directory, and returns the directory. */
    Path install(Path directory, List<TestCertificate> chain, TestCertificate... trusted) throws Exception {
        Files.createDirectories(directory);
        writeKey(directory.resolve("tls.key"));
        write(directory.resolve("tls.crt"), chain);
        write(directory.resolve("ca.crt"), List.of(trusted));
        return directory;
    }

    static void write(Path file, List<TestCertificate> certificates) throws IOException {
        StringBuilder text = new StringBuilder();
        for (TestCertificate each : certificates) {
            try {
                text.append(pem("CERTIFICATE", each.certificate.getEncoded()));
            } catch (CertificateEncodingException e) {
                throw new IOException(e);
            }
        }
        replace(file, text.toString());
    }

    private static void replace(Path file, String text) throws IOException {
        Path draft = Files.createTempFile(file.getParent(), "draft", "");
        Files.move(Files.writeString(draft, text), file, StandardCopyOption.ATOMIC_MOVE);
    }

    private static String pem(String label, byte[] der) {
        return "-----BEGIN %s-----\n%s\n-----END %s-----\n"
                .formatted(label, Base64.getMimeEncoder().encodeToString(der), label);
    }
}
