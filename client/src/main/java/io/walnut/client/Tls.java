package io.walnut.client;

import io.walnut.pem.Pem;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Says which nodes a client trusts, and which certificate it shows them. The client speaks only TLS 1.3, and requires the
 * certificate of a node to name the host that it connects to. Immutable.
 *
 * <p>The files are in PEM format. A client uses changed files within a second. While they are unreadable or do not fit together,
 * as in the middle of a renewal, it keeps what it read last.
 *
 * <p>The client checks no revocation lists. Open streams keep their credentials when the files change.
 *
 * <p>On systems with musl, such as Alpine Linux, the client selects the JDK's TLS by setting the system property
 * {@code io.grpc.netty.shaded.io.netty.handler.ssl.noOpenSsl} to true, unless it is already set. This affects all users of
 * {@code grpc-netty-shaded} in the JVM. If one of them starts before the client, set the property on the command line.
 */
public final class Tls {
    final @Nullable Path authorities;
    final @Nullable Path certificate;
    final @Nullable Path key;

    private Tls(@Nullable Path authorities, @Nullable Path certificate, @Nullable Path key) {
        this.authorities = authorities;
        this.certificate = certificate;
        this.key = key;
    }

    /** Trusts {@code ca.crt} in a directory, and uses its {@code tls.crt} and {@code tls.key} if either exists now. */
    public static Tls fromDirectory(Path directory) {
        Tls tls = trusting(directory.resolve(Pem.CA_FILE));
        Path certificate = directory.resolve(Pem.CERTIFICATE_FILE);
        Path key = directory.resolve(Pem.KEY_FILE);
        return Files.exists(certificate) || Files.exists(key) ? tls.withIdentity(certificate, key) : tls;
    }

    /** Trusts the certificate authorities in a file, and no others. */
    public static Tls trusting(Path caFile) {
        return new Tls(Objects.requireNonNull(caFile, "caFile"), null, null);
    }

    /** Trusts the certificate authorities in the trust store of the JVM. */
    public static Tls trustingSystem() {
        return new Tls(null, null, null);
    }

    /**
     * Combines optional settings, as a configuration has them. Single files take precedence over those in the directory.
     *
     * @param ca a file, or {@code system} for the trust store of the JVM
     * @return empty if all are null
     * @throws IllegalArgumentException if they are incomplete
     */
    public static Optional<Tls> fromSettings(
            @Nullable String directory, @Nullable String ca, @Nullable String certificate, @Nullable String key) {
        if ((certificate == null) != (key == null)) {
            throw new IllegalArgumentException("only one of the TLS certificate and its key is set; set both");
        }
        if (directory == null && ca == null) {
            if (certificate != null) {
                throw new IllegalArgumentException(
                        "a TLS certificate is set, but no CA to check the nodes with; set its file, or 'system'");
            }
            return Optional.empty();
        }
        Tls tls = directory == null ? trustingSystem() : fromDirectory(Path.of(directory));
        if (ca != null) {
            tls = new Tls(ca.equals("system") ? null : Path.of(ca), tls.certificate, tls.key);
        }
        return Optional.of(
                certificate == null || key == null ? tls : tls.withIdentity(Path.of(certificate), Path.of(key)));
    }

    /**
     * Returns a copy that shows a certificate to the nodes.
     *
     * @param certificateFile the certificate and those of any intermediate authorities, in any order
     * @param keyFile its unencrypted key: RSA, or EC on the curve P-256 or P-384
     */
    public Tls withIdentity(Path certificateFile, Path keyFile) {
        return new Tls(
                authorities,
                Objects.requireNonNull(certificateFile, "certificateFile"),
                Objects.requireNonNull(keyFile, "keyFile"));
    }

    List<Path> files() {
        return Stream.of(authorities, certificate, key).filter(Objects::nonNull).toList();
    }

    @Override
    public String toString() {
        return "Tls" + files();
    }
}
