package io.walnut.node.security;

import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * The end of the validity of a certificate in the node's files, and how to report it.
 *
 * <p>A trusted CA that did not issue the node's chain causes only a daily warning, and stays trusted after it has expired. If a CA is
 * listed twice with the same name and key, the later expiry applies.
 */
record CertificateExpiry(X509Certificate certificate, Use use) {
    private static final Duration NOTICE = Duration.ofDays(7);

    enum Use {
        /** The node's certificate, or one of its chain. */
        OWN,
        /** The trusted CA at which that chain ends. */
        OWN_CA,
        /** Any other trusted CA. */
        OTHER_CA
    }

    Instant time() {
        return certificate.getNotAfter().toInstant();
    }

    /** Returns a warning if the certificate has expired or expires within a week. */
    Optional<String> warning(Instant now) {
        if (!now.plus(NOTICE).isAfter(time())) {
            return Optional.empty();
        }
        String subject = AccessRefusedException.quoted(certificate.getSubjectX500Principal());
        String when = (now.isAfter(time()) ? " expired at " : " expires within a week, at ") + time();
        return Optional.of(
                switch (use) {
                    case OWN -> "the certificate " + subject + when + "; renew it";
                    case OWN_CA ->
                        "the certificate of this node's CA " + subject + when
                                + "; renew or replace the CA, because clients such as curl refuse an expired one";
                    case OTHER_CA ->
                        "the certificate of the trusted CA " + subject + when
                                + "; renew it, or remove it from the CA file";
                });
    }

    /**
     * Returns whether the expiry deserves an alarm. A short-lived certificate is always in its last week, so it counts only in the
     * last quarter of its life, when its renewal is overdue. A permanent alarm would hide a failed reload.
     */
    boolean isUrgent(Instant now) {
        Duration life = Duration.between(certificate.getNotBefore().toInstant(), time());
        return warning(now).isPresent()
                && switch (use) {
                    case OWN -> now.plus(life.dividedBy(4)).isAfter(time());
                    case OWN_CA -> true;
                    case OTHER_CA -> false;
                };
    }
}
