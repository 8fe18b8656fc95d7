package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static io.walnut.testing.Await.awaitPresent;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.ClusterStatus;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/** Three processes, each with a {@link DiskGate}, and the checks of what must hold while one of their disks hangs. */
final class GatedCluster implements AutoCloseable {
    private static final String LOG = "witness";

    /** Several times what the manual promises, for a busy machine, but less than any timeout that could end a waiting call. */
    private static final Duration RECOVERY = Duration.ofSeconds(20);

    private static final Duration PATIENCE = Duration.ofSeconds(60);

    final Walnut walnut;
    private final LocalCluster cluster;
    private final Map<String, DiskGate> gates = new HashMap<>();
    private final HttpClient http = HttpClient.newHttpClient();
    private final List<String> appended = new ArrayList<>();

    /** Starts nothing yet. */
    GatedCluster(Path directory, LocalCluster.Settings settings) throws IOException {
        Path library = DiskGate.compile(directory);
        cluster = LocalCluster.create(
                directory.toRealPath().resolve("cluster"),
                settings.heap("256m").with("wal.segment-size", "16MiB").with("append.timeout", "1m"));
        walnut = LogContent.connect(cluster);
        for (NodeLayout node : cluster.nodes()) {
            gates.put(
                    node.id(),
                    new DiskGate(
                            library,
                            directory.resolve(node.id()),
                            Objects.requireNonNull(node.outputFile().getParent())));
        }
    }

    void start() throws Exception {
        for (NodeLayout node : cluster.nodes()) {
            start(node);
        }
        cluster.awaitReady(LocalCluster.START_TIMEOUT);
        walnut.createLog(LOG);
        write();
        assertWhole();
    }

    void start(NodeLayout node) throws IOException {
        cluster.start(node.id(), gate(node).environment());
    }

    void stop(NodeLayout node) throws IOException {
        cluster.stop(node.id());
    }

    DiskGate gate(NodeLayout node) {
        return Objects.requireNonNull(gates.get(node.id()));
    }

    boolean leads(NodeLayout node) {
        return status(node).role().equals("leader");
    }

    ClusterStatus status(NodeLayout node) {
        return walnut.status(node.endpoint());
    }

    /** Waits until all nodes are ready, and returns the leader. */
    NodeLayout awaitHealthy() {
        await(
                "all are ready",
                PATIENCE,
                () -> cluster.nodes().stream()
                        .allMatch(node -> status(node).notReady().isEmpty()));
        return awaitPresent(
                "a leader",
                PATIENCE,
                () -> cluster.nodes().stream().filter(this::leads).findFirst());
    }

    List<NodeLayout> otherThan(NodeLayout node) {
        return cluster.nodes().stream().filter(other -> !other.equals(node)).toList();
    }

    /** Runs a command of {@code walnut cluster}. */
    Program.Ended run(String... words) {
        List<String> arguments = new ArrayList<>(List.of("cluster"));
        arguments.addAll(List.of(words));
        arguments.addAll(List.of("--endpoints", cluster.endpoints()));
        return InlineProgram.run(arguments);
    }

    /** Sends an append and another kind of command at once, and expects both to be acknowledged in time. Returns that time. */
    Duration write() {
        long begin = System.nanoTime();
        String text = "record " + appended.size();
        assertThat(CompletableFuture.allOf(
                        walnut.appendAsync(LOG, Record.of(text.getBytes(UTF_8))),
                        walnut.commitCursorAsync(LOG, "reader", appended.size())))
                .as("an append and a cursor move")
                .succeedsWithin(RECOVERY);
        appended.add(text);
        return Duration.ofNanos(System.nanoTime() - begin);
    }

    HttpResponse<String> probe(NodeLayout node, String path) throws IOException, InterruptedException {
        return http.send(
                HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + node.httpPort() + path))
                        .timeout(RECOVERY)
                        .build(),
                HttpResponse.BodyHandlers.ofString());
    }

    /** Expects that a node reports its hanging disk, and that the others know of it. */
    void assertReported(NodeLayout hung) throws Exception {
        await(
                hung.id() + " names its disk",
                () -> status(hung).notReady().matches(".*(does not answer|has not answered).*"));
        await(hung.id() + " no longer claims to lead", () -> !leads(hung));
        assertThat(probe(hung, "/readyz").statusCode()).isEqualTo(503);
        assertThat(probe(hung, "/livez").statusCode()).isEqualTo(200);
        assertThat(probe(hung, "/metrics").body()).contains("walnut_storage_slow 1.0", "walnut_ready 0.0");
        await(
                "the alarm at another node",
                () -> probe(otherThan(hung).getFirst(), "/readyz?verbose")
                        .body()
                        .contains("\nalarm " + hung.id() + " slow-disk: "));
    }

    /** Expects that each node has each record of {@link #write} once. */
    void assertWhole() {
        for (NodeLayout node : cluster.nodes()) {
            assertThat(LogContent.at(walnut, node, LOG, appended.size())).isEqualTo(appended);
        }
        assertThat(LogContent.of(walnut, LOG)).isEqualTo(appended);
    }

    @Override
    public void close() throws IOException {
        try (cluster;
                walnut;
                http) {
            for (DiskGate gate : gates.values()) {
                gate.close();
            }
        }
    }
}
