package io.walnut.node;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import io.walnut.node.net.FreePorts;
import io.walnut.testing.Prerequisites;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.URLConnection;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** A real Prometheus on loopback that scrapes some nodes and evaluates the alert rules. */
final class Prometheus implements AutoCloseable {
    static final Path RULES = Path.of("../deploy/helm/walnut/files/alerts.yaml").toAbsolutePath();

    private final String address;
    private final Process process;
    private final Path output;

    Prometheus(Path directory, List<String> targets) throws IOException {
        this(directory, targets, RULES);
    }

    Prometheus(Path directory, List<String> targets, Path rules) throws IOException {
        String program = program("prometheus");
        Path config = Files.writeString(
                directory.resolve("prometheus.yml"), """
                global: {scrape_interval: 2s, scrape_timeout: 2s, evaluation_interval: 1s}
                rule_files: ['%s']
                scrape_configs:
                  - job_name: walnut
                    static_configs: [{targets: ['%s']}]
                """.formatted(rules, String.join("', '", targets)));
        address = "127.0.0.1:" + FreePorts.onLoopback(1).getFirst();
        output = directory.resolve("prometheus.log");
        process = new ProcessBuilder(
                        program,
                        "--config.file=" + config,
                        "--storage.tsdb.path=" + directory.resolve("series"),
                        "--web.listen-address=" + address)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
    }

    void awaitReady() throws InterruptedException {
        await("Prometheus is ready; see " + output, () -> {
            assertThat(process.isAlive())
                    .as(() -> "Prometheus runs: " + read(output))
                    .isTrue();
            try {
                return get("query?query=1").has("result");
            } catch (UncheckedIOException e) {
                return false;
            }
        });
    }

    /** Returns the current values of an expression, without those that are not numbers. */
    List<Double> query(String expression) {
        return get("query?query=" + URLEncoder.encode(expression, UTF_8))
                .get("result")
                .valueStream()
                .map(series -> series.get("value").get(1).asText())
                .filter(value -> !value.equals("NaN") && !value.endsWith("Inf"))
                .map(Double::valueOf)
                .toList();
    }

    JsonNode get(String path) {
        try {
            URLConnection connection =
                    URI.create("http://" + address + "/api/v1/" + path).toURL().openConnection();
            connection.setReadTimeout(30_000);
            return new ObjectMapper().readTree(connection.getInputStream()).get("data");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static List<JsonNode> rules() throws IOException {
        return new YAMLMapper().readTree(RULES.toFile()).findParents("alert");
    }

    /** Runs promtool, requires success, and returns its output. */
    static String promtool(Path directory, String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(arguments));
        command.addFirst(program("promtool"));
        Path output = directory.resolve("promtool.log");
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(process.waitFor(2, TimeUnit.MINUTES))
                    .as("promtool has ended")
                    .isTrue();
            assertThat(process.exitValue()).as(() -> read(output)).isZero();
            return read(output);
        } finally {
            process.destroyForcibly();
        }
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Without the program, skips the test. */
    private static String program(String name) {
        if (Stream.of(System.getenv("PATH").split(File.pathSeparator, -1))
                .noneMatch(directory -> Files.isExecutable(Path.of(directory, name)))) {
            Prerequisites.missing("the alert rules and the dashboard are not checked: " + name + " is not on the PATH");
        }
        return name;
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}
