package io.walnut.chaos.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * Three nodes that run through {@code bin/walnut}. They have only the jars of the distribution, which has a part of Kafka's. The class
 * path of the tests would hide a missing one.
 */
final class DistributionCluster implements AutoCloseable {
    private final Path directory;
    private final LocalCluster layout;
    private final Map<String, ChildProcess> running = new HashMap<>();
    private final List<ChildProcess> started = new ArrayList<>();
    private final KafkaProbe probe;

    /** Gives all tests the same cluster, or its {@link KafkaProbe}, and closes it after the last test. */
    static final class Shared implements ParameterResolver {
        @Override
        public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
            return Set.of(DistributionCluster.class, KafkaProbe.class)
                    .contains(parameter.getParameter().getType());
        }

        @Override
        public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
            var cluster = context.getRoot()
                    .getStore(ExtensionContext.Namespace.GLOBAL)
                    .getOrComputeIfAbsent(DistributionCluster.class);
            return parameter.getParameter().getType() == KafkaProbe.class ? cluster.probe : cluster;
        }
    }

    DistributionCluster() throws IOException {
        directory = Files.createTempDirectory(Path.of("target").toAbsolutePath(), "cluster");
        // Several clients are not idempotent by default, so an election on a busy machine would duplicate their
        // records.
        layout = LocalCluster.create(
                directory, LocalCluster.Settings.ofNodes(3).kafka().with("raft.election-timeout", "5s"));
        startNodes();
        probe = new KafkaProbe(layout.kafkaEndpoints());
    }

    /** Starts the nodes that are not running, and waits until all are ready. */
    void startNodes() throws IOException {
        for (NodeLayout node : layout.nodes()) {
            if (!running.containsKey(node.id())) {
                started.add(new ChildProcess(
                        node.id() + "-" + started.size(),
                        List.of(program()),
                        "server",
                        "--config",
                        node.directory().resolve("walnut.yaml").toString()));
                running.put(node.id(), started.getLast());
            }
        }
        try (HttpClient http = HttpClient.newHttpClient()) {
            running.forEach((id, process) -> {
                var request = HttpRequest.newBuilder(
                                URI.create("http://127.0.0.1:" + layout.node(id).httpPort() + "/readyz"))
                        .timeout(ChildProcess.TIMEOUT)
                        .build();
                process.await(id + " is ready")
                        .ignoreExceptionsInstanceOf(IOException.class)
                        .until(() -> http.send(request, HttpResponse.BodyHandlers.discarding())
                                        .statusCode()
                                == 200);
            });
        }
    }

    private static String program() throws IOException {
        try (Stream<Path> files = Files.list(Path.of("../../deploy/target"))) {
            return files.map(home -> home.resolve("bin/walnut"))
                    .filter(Files::isExecutable)
                    .findFirst()
                    .orElseThrow(() -> new IOException(
                            "deploy/target has no distribution; run these tests with 'mvn verify', not 'mvn test'"))
                    .toString();
        }
    }

    /** Kills the leader with SIGKILL. The calling test must be {@code @Isolated}, and must call {@link #startNodes} afterwards. */
    void killLeader() {
        try (Walnut walnut = layout.client().build()) {
            Objects.requireNonNull(running.remove(walnut.status().leaderId()), "the leader")
                    .close();
        }
    }

    @Override
    public void close() throws IOException {
        probe.close();
        started.forEach(ChildProcess::close);
        layout.close();
        MoreFiles.deleteRecursively(directory, RecursiveDeleteOption.ALLOW_INSECURE);
        for (ChildProcess node : started) {
            // No client notices if a background task of the group coordinator fails.
            assertThat(node.log()).doesNotContain("NoClassDefFoundError", "ClassNotFoundException");
        }
    }
}
