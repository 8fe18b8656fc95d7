package io.walnut.pem;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The certificate and key that one end of a TLS connection presents.
 *
 * @param chain the certificate of the key first; each further certificate is that of the issuer of the one before
 */
public record TlsIdentity(List<X509Certificate> chain, PrivateKey key) {
    /** BoringSSL does not accept handshake signatures on other curves. */
    private static final List<Integer> CURVE_BITS = List.of(256, 384);

    /** A cross-signed CA comes before its self-signed twin, because it also leads to the older root. */
    private static final Comparator<X509Certificate> PREFERRED_FIRST = Comparator.comparing(TlsIdentity::isSelfIssued)
            .thenComparing(X509Certificate::getNotAfter, Comparator.reverseOrder());

    public TlsIdentity {
        chain = List.copyOf(chain);
    }

    /** Reads the files. The certificates may be in any order; repeated ones and those outside the chain are ignored. */
    public static TlsIdentity read(Path certificateFile, Path keyFile) throws IOException {
        List<X509Certificate> candidates = Pem.certificates(certificateFile).stream()
                .distinct()
                .sorted(PREFERRED_FIRST)
                .toList();
        Pem.Block encodedKey = Pem.keyBlock(keyFile); // only once, because the file may be a pipe
        IOException mismatch = null;
        for (X509Certificate candidate : candidates) {
            PrivateKey key;
            try {
                key = Pem.privateKey(keyFile, encodedKey, candidate);
            } catch (IOException e) {
                boolean isCa = candidate.getBasicConstraints() >= 0;
                mismatch = mismatch != null && isCa ? mismatch : e;
                continue;
            }
            requireSupportedCurve(keyFile, candidate);
            return new TlsIdentity(chainOf(candidate, candidates), key);
        }
        throw Objects.requireNonNull(mismatch);
    }

    private static void requireSupportedCurve(Path keyFile, X509Certificate certificate) throws IOException {
        if (certificate.getPublicKey() instanceof ECPublicKey key) {
            int bits = key.getParams().getCurve().getField().getFieldSize();
            if (!CURVE_BITS.contains(bits)) {
                throw new IOException(
                        keyFile + " has an EC key of " + bits
                                + " bits, which nodes do not accept in a TLS handshake; use the curve P-256 or P-384, or an RSA key");
            }
        }
    }

    private static List<X509Certificate> chainOf(X509Certificate leaf, List<X509Certificate> candidates) {
        List<X509Certificate> chain = new ArrayList<>();
        Optional<X509Certificate> next = Optional.of(leaf);
        while (next.isPresent()) {
            X509Certificate last = next.get();
            chain.add(last);
            next = candidates.stream()
                    .filter(each -> !chain.contains(each) && !isSameCa(each, last) && hasIssued(each, last))
                    .findFirst();
        }
        return chain;
    }

    /** Returns whether two certificates have the same name and key, as after a renewal that kept the key. */
    public static boolean isSameCa(X509Certificate one, X509Certificate other) {
        return one.getSubjectX500Principal().equals(other.getSubjectX500Principal())
                && one.getPublicKey().equals(other.getPublicKey());
    }

    /** Returns whether a certificate names this issuer and is signed with its key. */
    public static boolean hasIssued(X509Certificate issuer, X509Certificate certificate) {
        if (!issuer.getSubjectX500Principal().equals(certificate.getIssuerX500Principal())) {
            return false;
        }
        try {
            certificate.verify(issuer.getPublicKey());
            return true;
        } catch (GeneralSecurityException e) {
            return false;
        }
    }

    private static boolean isSelfIssued(X509Certificate certificate) {
        return certificate.getSubjectX500Principal().equals(certificate.getIssuerX500Principal());
    }

    /** Leaves out the key. */
    @Override
    public String toString() {
        return chain.get(0).getSubjectX500Principal().toString();
    }
}
