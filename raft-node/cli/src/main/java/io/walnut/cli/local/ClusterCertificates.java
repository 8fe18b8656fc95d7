package io.walnut.cli.local;

import io.walnut.cli.certs.DevAuthority;
import io.walnut.pem.Pem;
import io.walnut.pem.TlsIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/** A directory with the certificates of a local cluster, laid out as {@code certs dev} does it. */
record ClusterCertificates(Path directory) {
    private static final String ADMIN = "admin";
    private static final Duration RENEW_WITHIN = Duration.ofDays(30);

    ClusterCertificates {
        directory = directory.toAbsolutePath().normalize();
    }

    /** Returns those that belong to a cluster: they are made when it starts, and deleted with it. */
    static ClusterCertificates ownOf(Path cluster) {
        return new ClusterCertificates(cluster.resolve("dev-certs"));
    }

    Path of(String name) {
        return directory.resolve(name);
    }

    Path admin() {
        return of(ADMIN);
    }

    /** Issues the certificates of a node and of the admin, if they are missing or about to expire. */
    void renew(String node) throws IOException {
        renew(of(node), "peer:" + node, DevAuthority.LOOPBACK);
        renew(admin(), "admin:" + ADMIN, List.of());
    }

    private void renew(Path files, String who, List<String> hosts) throws IOException {
        Path certificate = files.resolve(Pem.CERTIFICATE_FILE);
        if (!Files.exists(certificate)
                || Pem.certificates(certificate)
                        .getFirst()
                        .getNotAfter()
                        .toInstant()
                        .isBefore(Instant.now().plus(RENEW_WITHIN))) {
            DevAuthority.at(directory).issue(files, who, hosts);
        }
    }

    /** Throws unless the files of so many nodes can be read. */
    void check(int nodes) throws IOException {
        for (int i = 1; i <= nodes; i++) {
            Path node = of("n" + i);
            Pem.certificates(node.resolve(Pem.CA_FILE));
            TlsIdentity.read(node.resolve(Pem.CERTIFICATE_FILE), node.resolve(Pem.KEY_FILE));
        }
    }
}
