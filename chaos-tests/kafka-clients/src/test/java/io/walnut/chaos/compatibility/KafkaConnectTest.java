package io.walnut.chaos.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.node.net.FreePorts;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

@Tag("process")
@ExtendWith(DistributionCluster.Shared.class)
class KafkaConnectTest {
    private static final String TOPIC = "connect-lines";

    @Test
    @Tag("slow")
    void connectorsContinueAfterARestartOfTheWorker(KafkaProbe kafka, @TempDir Path directory) throws Exception {
        String url = "http://127.0.0.1:" + FreePorts.onLoopback(1).getFirst();
        // The last setting saves a scan of every class on the class path.
        Path settings = Files.writeString(directory.resolve("worker.properties"), """
                bootstrap.servers=%s
                listeners=%s
                group.id=connect
                config.storage.topic=connect-configs
                offset.storage.topic=connect-offsets
                status.storage.topic=connect-status
                key.converter=org.apache.kafka.connect.storage.StringConverter
                value.converter=org.apache.kafka.connect.storage.StringConverter
                plugin.discovery=service_load
                """.formatted(kafka.servers(), url));
        List<String> program = ChildProcess.java("org.apache.kafka.connect.cli.ConnectDistributed");
        List<String> lines = IntStream.range(0, 1000).mapToObj(n -> "line " + n).toList();
        Path input = Files.write(directory.resolve("input"), lines.subList(0, 500));
        Path output = Files.createFile(directory.resolve("output"));

        try (var worker = new ChildProcess("connect-first", program, settings.toString())) {
            put(
                    worker,
                    url + "/connectors/source/config",
                    Map.of("connector.class", "FileStreamSource", "file", input.toString(), "topic", TOPIC));
            put(
                    worker,
                    url + "/connectors/sink/config",
                    Map.of("connector.class", "FileStreamSink", "file", output.toString(), "topics", TOPIC));
            worker.await("the first half is copied")
                    .until(() -> Files.readAllLines(output).contains(lines.get(499)));
            worker.stop();
        }
        Files.write(input, lines.subList(500, 1000), StandardOpenOption.APPEND);
        // The new worker finds the connectors and both of their positions in Walnut.
        try (var worker = new ChildProcess("connect-second", program, settings.toString())) {
            worker.await("the second half is copied")
                    .until(() -> Files.readAllLines(output).contains(lines.getLast()));
            worker.stop();
        }

        assertThat(Files.readAllLines(output)).isEqualTo(lines);
        assertThat(kafka.read(TOPIC)).extracting(TopicEntry::value).isEqualTo(lines);
    }

    /** Repeats the request, because the worker refuses it while it starts or rebalances. */
    static void put(ChildProcess worker, String url, Map<String, String> body) throws IOException {
        var request = HttpRequest.newBuilder(URI.create(url))
                .timeout(ChildProcess.TIMEOUT)
                .header("Content-Type", "application/json")
                .PUT(HttpRequest.BodyPublishers.ofString(new ObjectMapper().writeValueAsString(body)))
                .build();
        try (HttpClient http = HttpClient.newHttpClient()) {
            worker.await("PUT " + url)
                    .ignoreExceptionsInstanceOf(IOException.class)
                    .untilAsserted(() -> {
                        var response = http.send(request, HttpResponse.BodyHandlers.ofString());
                        assertThat(response.statusCode()).as(response.body()).isIn(200, 201);
                    });
        }
    }
}
