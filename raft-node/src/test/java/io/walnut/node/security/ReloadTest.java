package io.walnut.node.security;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.pem.Pem;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Certificates and permissions change while clients work. */
@Tag("full")
class ReloadTest {
    private static final Duration LIMIT = Duration.ofSeconds(60);

    @TempDir
    Path directory;

    @Test
    void theCaAndAllCertificatesAreReplacedUnderLoadAndNoAppendFails() throws Exception {
        try (SecureCluster cluster = new SecureCluster(directory, 3, "")) {
            Path own = cluster.issue("admin:root");
            List<Path> all = List.of(own, cluster.tls(1), cluster.tls(2), cluster.tls(3));
            for (int n = 1; n <= 3; n++) {
                cluster.start(n, Map.of());
            }
            TestAuthority next = TestAuthority.at(directory.resolve("next"));
            String newCa = Files.readString(directory.resolve("next/ca.crt"));
            String bothCas = Files.readString(own.resolve("ca.crt")) + newCa;
            try (Walnut walnut = cluster.client(own).build()) {
                walnut.createLogIfAbsent("log");
                AtomicBoolean stop = new AtomicBoolean();
                var load = CompletableFuture.supplyAsync(
                        () -> {
                            long count = 0;
                            while (!stop.get()) {
                                assertThat(walnut.append("log", Record.of(new byte[100]))
                                                .firstOffset())
                                        .isEqualTo(count++);
                            }
                            return count;
                        },
                        Thread::startVirtualThread);
                for (int step = 1; step <= 3; step++) {
                    for (int n = 0; n <= 3; n++) {
                        if (step == 2) {
                            Path issued = next.issue(
                                    directory.resolve("issued"),
                                    n == 0 ? "admin:root" : "peer:n" + n,
                                    SecureCluster.HOSTS);
                            for (String file : List.of("tls.crt", "tls.key")) {
                                Files.move(
                                        issued.resolve(file), all.get(n).resolve(file), StandardCopyOption.ATOMIC_MOVE);
                            }
                        } else {
                            Files.writeString(all.get(n).resolve("ca.crt"), step == 1 ? bothCas : newCa);
                        }
                    }
                    int reloads = step;
                    await(
                            "reload " + step,
                            () -> IntStream.rangeClosed(1, 3)
                                    .allMatch(n -> cluster.audit(n)
                                                    .lines()
                                                    .filter(line ->
                                                            line.contains("\"certificates\",\"outcome\":\"ok\""))
                                                    .count()
                                            >= reloads));
                }
                await(
                        "the client's old connection is closed",
                        () -> IntStream.rangeClosed(1, 3)
                                .anyMatch(n -> cluster.audit(n).contains("'CN=admin:root' has no valid chain")));
                stop.set(true);
                long appended = load.get();
                assertThat(walnut.append("log", Record.of(new byte[1])).firstOffset())
                        .isPositive()
                        .isEqualTo(appended);
            }
        }
    }

    @Test
    void aChangeOfTheAccessFileReachesOpenStreams() throws Exception {
        String access =
                "rights: [{who: [%s], logs: log, verbs: [read, append]}]\ntokens: [{who: client:b, sha256: %s}]\nrevoked: [%s]";
        AtomicReference<String> token = new AtomicReference<>("first-secret");
        try (SecureCluster cluster = new SecureCluster(
                        directory, 1, access.formatted("client:a, client:b", AccessRules.sha256("first-secret"), ""));
                Walnut loses = cluster.client(cluster.issue("client:a")).build();
                Walnut revoked = cluster.client(cluster.issue("admin:former")).build();
                Walnut keepsToken = cluster.client(cluster.anonymous())
                        .accessToken(() -> "first-secret")
                        .build();
                Walnut renewsToken = cluster.client(cluster.anonymous())
                        .accessToken(token::get)
                        .build()) {
            cluster.start(1, Map.of());
            revoked.createLog("log");
            Record record = Record.of("payload".getBytes(UTF_8));
            List<Walnut> clients = List.of(renewsToken, loses, revoked, keepsToken);
            clients.forEach(client -> client.append("log", record));
            List<LogReader> tails =
                    clients.stream().map(client -> client.tail("log", 3)).toList();
            tails.forEach(tail -> assertThat(tail.poll(LIMIT)).isNotNull());

            // A token is replaced in two steps, so that its client always has a valid one.
            cluster.access(access.formatted(
                    "client:b",
                    AccessRules.sha256("first-secret") + "}, {who: client:b, sha256: "
                            + AccessRules.sha256("second-secret"),
                    "admin:former"));
            cluster.awaitAudit(1, "admin:former is revoked");
            token.set("second-secret");
            cluster.access(access.formatted("client:b", AccessRules.sha256("second-secret"), "admin:former"));
            await(
                    "the second reload",
                    () -> cluster.audit(1)
                                    .lines()
                                    .filter(line -> line.contains("\"reload\""))
                                    .count()
                            == 2);

            assertThat(renewsToken.append("log", record).firstOffset()).isEqualTo(4);
            assertThat(tails.getFirst().poll(LIMIT)).isNotNull();
            List<String> reasons = List.of(
                    "client:a has no permission on any log|client:a lacks the permission",
                    "admin:former is revoked",
                    "the access token is unknown");
            for (int i = 0; i < reasons.size(); i++) {
                Walnut client = clients.get(i + 1);
                LogReader tail = tails.get(i + 1);
                assertThatThrownBy(() -> client.append("log", record)).hasMessageFindingMatch(reasons.get(i));
                assertThatThrownBy(() -> tail.poll(LIMIT)).hasMessageFindingMatch(reasons.get(i));
            }
            tails.forEach(LogReader::close);
            assertThat(renewsToken.describe("log").endOffset()).isEqualTo(5);
            cluster.awaitAudit(1, "the access token is unknown");
            assertThat(cluster.audit(1))
                    .contains(
                            "\"event\":\"change\",\"who\":\"admin:former\",\"from\":\"127.0.0.1\",\"call\":\"CreateLog\",\"log\":\"log\"")
                    .contains("\"event\":\"close\",\"who\":\"admin:former\"")
                    .doesNotContain("secret", "payload");
        }
    }

    @Test
    void wrongFilesLeaveTheOldOnesInForceAndCertificatesExpireOnOpenConnections() throws Exception {
        SecureCluster files = new SecureCluster(directory, 1, "revoked: [admin:former]");
        NodeMetrics metrics = new NodeMetrics();
        AtomicReference<Instant> now = new AtomicReference<>(Instant.now());
        try (AccessControl accessControl =
                AccessControl.start(files.config(1, Map.of("audit.file", "none")), metrics, now::get)) {
            Certificates before = accessControl.certificates();
            AccessControl.Proof proof = accessControl.verify(before.chain());
            files.access("revoked: [former");
            Files.writeString(files.tls(1).resolve("tls.key"), "");
            accessControl.poll();
            accessControl.poll();

            assertThat(accessControl.certificates()).isSameAs(before);
            assertThat(accessControl.rules().revoked()).hasSize(1);
            assertThat(metrics.registry().gauge("walnut_reload_failed").getValue())
                    .isEqualTo(1);
            proof.check();
            now.set(Instant.now().plus(Duration.ofDays(366)));
            assertThatThrownBy(proof::check).hasMessageContaining("expired at");
        }
    }

    @Test
    void aNodeThatIsRevokedSaysWhyItIsNotReady() throws Exception {
        SecureCluster files = new SecureCluster(directory, 1, "revoked: [peer:n2]");
        try (AccessControl accessControl = AccessControl.start(
                files.config(1, Map.of("audit.file", "none")), new NodeMetrics(), InstantSource.system())) {
            assertThat(accessControl.whyNotReady()).isEmpty();
            for (String entry : List.of(
                    "peer:n1",
                    "serial:%X"
                            .formatted(accessControl
                                    .certificates()
                                    .chain()
                                    .getFirst()
                                    .getSerialNumber()))) {
                files.access("revoked: [" + entry + "]");
                accessControl.poll();
                accessControl.poll();
                assertThat(accessControl.whyNotReady().orElseThrow())
                        .contains("is revoked", entry.startsWith("peer") ? entry : "serial number");
            }
        }
    }

    @Test
    void withoutAnAccessFileEveryClientOfTheCaMayDoEverythingAndNobodyElse() throws Exception {
        NodeConfig config =
                new SecureCluster(directory, 1, "").config(1, Map.of("audit.file", "none", "access.file", "none"));
        try (AccessControl accessControl = AccessControl.start(config, new NodeMetrics(), InstantSource.system())) {
            assertThat(accessControl
                            .identify(new Principal(Principal.Role.CLIENT, "a"), null)
                            .may(Permission.DELETE, "x"))
                    .isTrue();
            assertThat(accessControl
                            .identify(new Principal(Principal.Role.PEER, "n1"), null)
                            .may(Permission.READ, "x"))
                    .isFalse();
            assertThat(accessControl.identify(Principal.ANYONE, null).may(Permission.STATUS, ""))
                    .isFalse();
            assertThatThrownBy(() -> accessControl.identify(Principal.ANYONE, "Bearer x"))
                    .isInstanceOf(AccessRefusedException.class);
        }
    }

    @Test
    void aNodeWhoseOwnCertificateExpiresGivesUpItsConnections() throws Exception {
        SecureCluster files = new SecureCluster(directory, 2, "");
        Instant start = Instant.now();
        files.authority.issue(
                files.tls(1), "peer:n1", SecureCluster.HOSTS, start.minusSeconds(60), start.plusSeconds(60));
        AtomicReference<Instant> now = new AtomicReference<>(start);
        try (AccessControl accessControl =
                AccessControl.start(files.config(1, Map.of("audit.file", "none")), new NodeMetrics(), now::get)) {
            AccessControl.Proof member =
                    accessControl.verify(Pem.certificates(files.tls(2).resolve("tls.crt")));
            assertThat(accessControl.whyNotReady()).isEmpty();
            now.set(start.plusSeconds(61));
            assertThat(accessControl.whyNotReady().orElseThrow()).contains("own certificate expired");
            assertThatThrownBy(member::check).hasMessageContaining("own certificate expired");
        }
    }

    @ParameterizedTest
    @CsvSource({"127.0.0.1, 127.0.0.1, 127.0.0.2", "n1.shop.example, *.Shop.example, *.example", "[::1], ::1, localhost"
    })
    void aRenewalMustKeepTheHostOfTheClientAddress(String host, String fits, String other) throws Exception {
        SecureCluster files = new SecureCluster(directory, 1, "");
        NodeConfig config = files.config(1, Map.of("cluster.peers", "n1=" + host + ":1:2"));
        files.authority.issue(files.tls(1), "peer:n1", List.of(fits));
        Certificates first = Certificates.read(config, file -> file, null, Instant.now());
        files.authority.issue(files.tls(1), "peer:n1", List.of(other));

        assertThatThrownBy(() -> Certificates.read(config, file -> file, first, Instant.now()))
                .hasMessageContaining("the host of this node's client-address");
        assertThat(Certificates.read(config, file -> file, null, Instant.now()).chain())
                .isNotEqualTo(first.chain());
    }

    @Test
    void eachWrongEditIsReportedOnce() throws Exception {
        SecureCluster files = new SecureCluster(directory, 1, "");
        Files.createDirectory(directory.resolve("n1"));
        AccessControl accessControl =
                AccessControl.start(files.config(1, Map.of()), new NodeMetrics(), InstantSource.system());
        try (accessControl) {
            for (String wrong : List.of("revoked: [a]", "revoked: [ab]")) {
                files.access(wrong);
                IntStream.range(0, 4).forEach(_ -> accessControl.poll());
            }
        }
        Objects.requireNonNull(accessControl.audit().writer).join();

        assertThat(files.audit(1).lines())
                .hasSize(2)
                .allMatch(line -> line.contains("the previous version stays in force"));
    }
}
