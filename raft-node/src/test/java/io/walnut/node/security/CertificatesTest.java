package io.walnut.node.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.walnut.client.Walnut;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.LoggerFactory;

/** Which certificate files a node accepts, and what it reports about their expiry. */
@Tag("full")
class CertificatesTest {
    private static final long SEED = Long.getLong("seed", 1);

    private final TestCertificate root = TestCertificate.root("root");
    private final NodeMetrics metrics = new NodeMetrics();
    private final SecureCluster cluster;
    private final NodeConfig config;
    private final Path files;
    private volatile Instant now = Instant.now().truncatedTo(ChronoUnit.SECONDS);

    CertificatesTest(@TempDir Path directory) throws Exception {
        cluster = new SecureCluster(directory, 1, "");
        config = cluster.config(1, Map.of("audit.file", "none"));
        files = cluster.tls(1);
    }

    private AccessControl start() throws IOException {
        return AccessControl.start(config, metrics, () -> now);
    }

    private void installNodeOf(TestCertificate ca, TestCertificate... trusted) throws Exception {
        TestCertificate node = ca.issue("peer:n1");
        node.install(files, List.of(node), trusted);
    }

    private List<String> warningsOfValidate() throws IOException {
        List<String> warnings = new ArrayList<>();
        var _ = Certificates.check(config, now, warnings::add);
        return warnings;
    }

    private Object expiryMetric() {
        return metrics.registry().gauge("walnut_tls_expiry_timestamp_seconds").getValue();
    }

    @Test
    @Tag("slow")
    void orderRepetitionsAndUnrelatedCertificatesDoNotMatter() throws Exception {
        TestCertificate upper = root.issue("upper");
        TestCertificate lower = upper.issue("lower");
        TestCertificate node = lower.issue("peer:n1");
        List<TestCertificate> chain = List.of(node, lower, upper, root);
        List<TestCertificate> extras = new ArrayList<>(chain);
        extras.addAll(List.of(root.issue("lower"), lower.issue("peer:n1"), TestCertificate.root("other")));
        Random random = new Random(SEED);
        for (int round = 0; round < 20; round++) {
            List<TestCertificate> file = new ArrayList<>(chain);
            random.ints(random.nextInt(6), 0, extras.size()).forEach(i -> file.add(extras.get(i)));
            Collections.shuffle(file, random);
            node.install(files, file, root);

            assertThat(Certificates.read(config, path -> path, null, now).chain())
                    .as("-Dseed=%d, round %d", SEED, round)
                    .isEqualTo(chain.stream().map(TestCertificate::certificate).toList());
        }
    }

    @Test
    void aCrossSignedRootLeadsToTheOlderRoot() throws Exception {
        TestCertificate newRoot = TestCertificate.root("new root");
        TestCertificate crossSigned = root.issue("new root", newRoot.keys());
        TestCertificate node = newRoot.issue("peer:n1");
        node.install(files, List.of(newRoot, node, crossSigned), root);

        assertThat(Certificates.read(config, path -> path, null, now).chain())
                .containsExactly(node.certificate(), crossSigned.certificate());
    }

    @Test
    void aClientWithAnUnorderedChainConnectsAfterARenewalWithOne() throws Exception {
        TestCertificate middle = root.issue("middle");
        TestCertificate node = middle.issue("peer:n1");
        TestCertificate admin = middle.issue("admin:alice");
        node.install(files, List.of(node, middle, root), root);
        Path own = admin.install(files.resolveSibling("admin"), List.of(root, middle, admin, middle), root);
        try (cluster) {
            cluster.start(1, Map.of());
            TestCertificate.write(files.resolve("tls.crt"), List.of(node, root, middle));
            cluster.awaitAudit(1, "\"certificates\",\"outcome\":\"ok\"");

            try (Walnut walnut = cluster.client(own).build()) {
                walnut.createLog("log");
                assertThat(walnut.describe("log").endOffset()).isZero();
            }
        }
    }

    @ParameterizedTest
    @CsvSource({
        "EC, 256, EC, 521, P-256 or P-384",
        "Ed25519, 255, EC, 256, a trial TLS handshake with this certificate failed",
        "EC, 256, RSA, 512, tls.crt"
    })
    void unusableCertificatesAreRefusedByTheStartAReloadAndValidate(
            String caType, int caBits, String type, int bits, String reason) throws Exception {
        TestCertificate ca =
                TestCertificate.root("ca", TestCertificate.keys(caType, caBits), TestCertificate.FAR_FUTURE);
        TestCertificate node = ca.issue("peer:n1", TestCertificate.keys(type, bits));
        try (AccessControl access = start()) {
            Certificates before = access.certificates();
            node.install(files, List.of(node), ca);
            access.poll();
            access.poll();

            assertThat(access.certificates()).isSameAs(before);
            assertThat(access.warnings()).singleElement().asString().contains("cannot reload its certificates");
        }
        assertThatThrownBy(this::start).isInstanceOf(IOException.class).hasMessageContaining(reason);
        assertThatThrownBy(this::warningsOfValidate).hasMessageContaining(reason);
    }

    @ParameterizedTest
    @CsvSource({"RSA, 2048, EC, 384", "EC, 521, RSA, 2048"})
    void theUsualKindsOfKeysPassTheTrialHandshake(String caType, int caBits, String type, int bits) throws Exception {
        TestCertificate ca =
                TestCertificate.root("ca", TestCertificate.keys(caType, caBits), TestCertificate.FAR_FUTURE);
        TestCertificate node = ca.issue("peer:n1", TestCertificate.keys(type, bits));
        node.install(files, List.of(node), ca);

        assertThat(warningsOfValidate()).isEmpty();
    }

    @Test
    void aClientRefusesAKeyOfItsOwnThatNoNodeAccepts() throws Exception {
        TestCertificate admin = root.issue("admin:alice", TestCertificate.keys("EC", 521));
        Path own = admin.install(files.resolveSibling("admin"), List.of(admin), root);

        assertThatThrownBy(() -> cluster.client(own).build()).hasMessageContaining("P-256 or P-384");
    }

    @Test
    void theExpiryOfTheCaIsReportedUntilItIsRenewed() throws Exception {
        Instant end = now.plus(Duration.ofDays(10));
        TestCertificate ca = TestCertificate.root("ending", root.keys(), end);
        installNodeOf(ca, ca);
        Logger logger = (Logger) LoggerFactory.getLogger(AccessControl.class);
        ListAppender<ILoggingEvent> log = new ListAppender<>();
        log.list = new CopyOnWriteArrayList<>();
        log.start();
        logger.addAppender(log);
        try (AccessControl access = start()) {
            assertThat(expiryMetric()).isEqualTo(end.getEpochSecond());
            assertThat(access.warnings()).isEmpty();

            for (String state : List.of("expires within a week, at ", "expired at ")) {
                now = now.plus(Duration.ofDays(6));
                access.poll();
                String warning = "this node's CA 'CN=ending' " + state + end;
                assertThat(access.warnings()).singleElement().asString().contains(warning);
                assertThat(warningsOfValidate()).singleElement().asString().contains(warning);
                assertThat(log.list)
                        .filteredOn(event -> event.getFormattedMessage().contains(warning))
                        .hasSize(1);
                assertThat(access.whyNotReady()).isEmpty();
            }

            TestCertificate renewed = TestCertificate.root("ending", ca.keys(), TestCertificate.FAR_FUTURE);
            TestCertificate.write(files.resolve("ca.crt"), List.of(ca, renewed));
            access.poll();
            access.poll();
            assertThat(access.warnings()).isEmpty();
            assertThat(expiryMetric()).isEqualTo(TestCertificate.FAR_FUTURE.getEpochSecond());
        } finally {
            logger.detachAppender(log);
        }
    }

    @Test
    void anotherTrustedCaThatHasExpiredIsOnlyAWarning() throws Exception {
        installNodeOf(root, root, TestCertificate.root("former", TestCertificate.keys("EC", 256), now.minusSeconds(1)));
        try (AccessControl access = start()) {
            assertThat(warningsOfValidate()).singleElement().asString().contains("trusted CA 'CN=former' expired");
            assertThat(access.warnings()).isEmpty();
            assertThat(expiryMetric()).isEqualTo(TestCertificate.FAR_FUTURE.getEpochSecond());
        }
    }

    @Test
    void aShortLivedCertificateRaisesTheAlarmOnlyInItsLastQuarter() throws Exception {
        cluster.authority.issue(files, "peer:n1", SecureCluster.HOSTS, now, now.plus(Duration.ofHours(24)));
        try (AccessControl access = start()) {
            now = now.plus(Duration.ofHours(17));
            assertThat(access.warnings()).isEmpty();
            now = now.plus(Duration.ofHours(2));
            assertThat(access.warnings()).singleElement().asString().contains("'CN=peer:n1' expires within a week");
        }
    }

    @Test
    void theSharedCertificateIsRevokedOnlyOnceItHasBeenReplaced() throws Exception {
        cluster.authority.issue(files, "peer:*", SecureCluster.HOSTS);
        cluster.access("revoked: []");
        try (AccessControl access = start()) {
            var old = access.certificates().chain();
            Map<Path, byte[]> oldFiles = new HashMap<>();
            for (String name : List.of("tls.crt", "tls.key")) {
                oldFiles.put(files.resolve(name), Files.readAllBytes(files.resolve(name)));
            }
            cluster.access("revoked: [serial:%X]".formatted(old.getFirst().getSerialNumber()));
            access.poll();
            access.poll();
            access.verify(old).check();
            assertThat(access.warnings()).anyMatch(warning -> warning.contains("cannot reload its access file"));
            assertThatThrownBy(this::start).hasMessageContaining("which all nodes use");
            assertThatThrownBy(() -> AccessFile.check(cluster.config(1, Map.of()), Instant.now()))
                    .hasMessageContaining("which all nodes use");

            cluster.authority.issue(files, "peer:*", SecureCluster.HOSTS);
            access.poll();
            access.poll();
            assertThatThrownBy(() -> access.verify(old).check()).hasMessageContaining("is revoked");
            assertThat(access.warnings()).isEmpty();

            for (var file : oldFiles.entrySet()) {
                Files.write(file.getKey(), file.getValue());
            }
            access.poll();
            access.poll();
            assertThat(access.warnings()).anyMatch(warning -> warning.contains("cannot reload its certificates"));
            assertThat(access.whyNotReady()).isEmpty();
        }
    }

    @Test
    void aNodeWithTheSharedCertificateIsRevokedByItsIdAlone() throws Exception {
        cluster.authority.issue(files, "peer:*", SecureCluster.HOSTS);
        cluster.access("revoked: [peer:n3]");
        try (AccessControl access = start()) {
            access.admit(() -> List.of("n1", "n2"), _ -> true);
            Principal shared = access.verify(access.certificates().chain()).who();

            access.requireMember(shared, "n2");
            assertThatThrownBy(() -> access.requireMember(shared, "n3")).hasMessageContaining("peer:n3 is revoked");
            assertThat(access.whyNotReady()).isEmpty();
        }
    }
}
