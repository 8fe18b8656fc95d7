package io.walnut.node.security;

import io.walnut.pem.Pem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;

/** A certificate authority in a directory, like that of {@code walnut certs dev}. */
record TestAuthority(TestCertificate own) {
    /** Opens the authority in a directory, or creates one there. */
    static TestAuthority at(Path directory) throws IOException {
        Path certificateFile = directory.resolve("ca.crt");
        Path keyFile = directory.resolve("ca.key");
        if (!Files.exists(certificateFile)) {
            TestCertificate root = unchecked(() -> TestCertificate.root("CA " + UUID.randomUUID()));
            Files.createDirectories(directory);
            root.writeKey(keyFile);
            TestCertificate.write(certificateFile, List.of(root));
        }
        X509Certificate certificate = Pem.certificates(certificateFile).getFirst();
        return new TestAuthority(new TestCertificate(
                certificate.getSubjectX500Principal().getName().substring("CN=".length()),
                new KeyPair(certificate.getPublicKey(), Pem.privateKey(keyFile, certificate)),
                certificate));
    }

    /** Issues a certificate for a year. */
    Path issue(Path directory, String who, List<String> hosts) throws IOException {
        Instant now = Instant.now();
        return issue(directory, who, hosts, now.minus(Duration.ofHours(1)), now.plus(Duration.ofDays(365)));
    }

    /** Writes a new key and its certificate into a directory, and returns it. A ca.crt that has this authority stays as it is. */
    Path issue(Path directory, String who, List<String> hosts, Instant from, Instant until) throws IOException {
        TestCertificate issued = unchecked(() -> own.issue(who, hosts, from, until));
        Path trusted = Files.createDirectories(directory).resolve("ca.crt");
        if (!Files.exists(trusted) || !Pem.certificates(trusted).contains(own.certificate())) {
            TestCertificate.write(trusted, List.of(own));
        }
        issued.writeKey(directory.resolve("tls.key"));
        TestCertificate.write(directory.resolve("tls.crt"), List.of(issued));
        return directory;
    }

    private static TestCertificate unchecked(Callable<TestCertificate> signing) {
        try {
            return signing.call();
        } catch (Exception e) {
            throw new IllegalStateException("cannot sign a certificate", e);
        }
    }
}
