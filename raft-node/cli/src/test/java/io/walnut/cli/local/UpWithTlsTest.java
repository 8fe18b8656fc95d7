package io.walnut.cli.local;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.walnut.client.Appender;
import io.walnut.client.LogAppend;
import io.walnut.client.Record;
import io.walnut.client.Tls;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.client.Worker;
import io.walnut.node.Main;
import io.walnut.node.net.FreePorts;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class UpWithTlsTest {
    private static final Record RECORD = Record.of(new byte[1]);

    @TempDir
    Path dir;

    @Test
    void aMovedClusterServesClientsWithTheDocumentedRightsAndLeavesNothingBehind() throws Exception {
        Path token = dir.resolve("token");
        Path access = Files.writeString(
                dir.resolve("access.yaml"), """
        rights:
          - {who: "client:writer", logs: in, verbs: [append]}
          - {who: "client:worker", logs: in, verbs: [read, consume]}
          - {who: "client:worker", logs: out, verbs: [append]}
          - {who: "client:worker", logs: workers/g, verbs: [create, consume]}
        tokens:
        """ + walnut(0, "certs", "token", "client:writer", token));
        Path first = dir.resolve("first place");
        String endpoint;
        try (LocalCluster created = LocalCluster.create(
                first, LocalCluster.Settings.ofNodes(1).tls(first).with("access.file", access.toString()))) {
            endpoint = created.endpoints();
        }
        Path cluster = Files.move(first, dir.resolve("cluster"));
        Path certs = cluster.resolve("dev-certs");
        try {
            assertThat(walnut(0, "up", "--tls", "--dir", cluster))
                    .contains("export WALNUT_CLIENT_TLS_DIR='" + certs.resolve("admin") + "'");
            assertReadyOnlyWithItsLastPort(LocalCluster.open(cluster, LocalCluster.DEFAULT_HEAP)
                    .nodes()
                    .getFirst());
            walnut(0, "certs", "dev", certs, "--client", "worker");
            try (Walnut admin = client(endpoint, certs.resolve("admin")).build();
                    Walnut writer =
                            client(endpoint, certs).accessTokenFile(token).build();
                    Walnut worker = client(endpoint, certs.resolve("worker")).build()) {
                admin.createLog("in");
                admin.createLog("out");
                writer.append("in", RECORD);
                try (Appender resumed = writer.resume("in", "name")) {
                    resumed.add(RECORD);
                }
                assertThat(writer.list("walnut-health"))
                        .as("the health check of the starter")
                        .isEmpty();
                assertThatExceptionOfType(WalnutException.PermissionDenied.class)
                        .isThrownBy(() -> writer.append("out", RECORD))
                        .matches(e -> !e.mayHaveBeenApplied());
                assertThat(worker.offsetAt("in", Instant.EPOCH)).isZero();
                try (Worker _ =
                        worker.worker("g", List.of("in")).start((_, _) -> List.of(LogAppend.to("out", RECORD)))) {
                    await("the worker's results", () -> admin.describe("out").endOffset() > 0);
                }
            }
            assertThat(walnut(
                            9, "read", "in", "--endpoints", endpoint, "--tls-dir", certs, "--access-token-file", token))
                    .contains("n1", "client:writer");
            assertThat(walnut(9, "cluster", "status", "--endpoints", endpoint)).contains("n1", "TLS");
        } finally {
            walnut(0, "down", "--delete", "--dir", cluster);
        }
        assertThat(cluster).doesNotExist();
    }

    @Test
    void aPlaintextClusterIsNotPassedOffAsSecured() throws IOException {
        LocalCluster.create(dir, LocalCluster.Settings.ofNodes(1)).close();
        assertThat(walnut(2, "up", "--tls", "--dir", dir)).contains("created without TLS");
        assertThat(walnut(2, "up", "--access-file", "access.yaml", "--dir", dir))
                .contains("set access.file");
    }

    /** With another HTTP port in its layout, a running node looks as it does before it has opened all its ports. */
    private static void assertReadyOnlyWithItsLastPort(NodeLayout node) throws Exception {
        int port = FreePorts.onLoopback(1).getFirst();
        NodeLayout starting = NodeLayout.onLoopback(
                node.id(), node.directory(), node.dataDirectory(), node.clientPort(), node.peerPort(), port);
        try (HttpClient http = HttpClient.newHttpClient()) {
            ReadyWait wait = new ReadyWait(
                    Objects.requireNonNull(ConfigFile.value(node, "cluster.id")),
                    List.of(new NodeProcess(starting, http)));
            assertThat(wait.await(Duration.ZERO, _ -> {}).get("n1")).contains("was not ready");
            try (ServerSocket _ = new ServerSocket(port, 50, InetAddress.getLoopbackAddress())) {
                assertThat(wait.await(LocalCluster.START_TIMEOUT, _ -> {})).isEmpty();
            }
        }
    }

    private static Walnut.Builder client(String endpoint, Path files) {
        return Walnut.builder().endpoints(endpoint).tls(Tls.fromDirectory(files));
    }

    private static String walnut(int exitCode, Object... arguments) {
        StringWriter text = new StringWriter();
        int code = Main.commandLine()
                .setOut(new PrintWriter(text))
                .setErr(new PrintWriter(text))
                .execute(Stream.of(arguments).map(String::valueOf).toArray(String[]::new));
        assertThat(code).as("%s", text).isEqualTo(exitCode);
        return text.toString();
    }
}
