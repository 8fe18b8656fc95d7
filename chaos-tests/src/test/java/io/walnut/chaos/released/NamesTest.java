package io.walnut.chaos.released;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.chaos.process.InlineProgram;
import io.walnut.cli.local.LocalCluster;
import io.walnut.testing.Await;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Every name that a script, a dashboard or a client of the last release can use still exists. */
@Tag("process")
class NamesTest {
    private static final Path RELEASED = Path.of("src/test/resources/released");
    private static final ObjectMapper JSON = new ObjectMapper();

    private final Listing answered = new Listing();

    @TempDir
    Path directory;

    @Test
    void declaredNamesStay() throws Exception {
        Path file = RELEASED.resolve("declared-names.txt");
        Listing today = DeclaredNames.list();
        if (Listing.isRecording()) {
            today.write(file);
        }
        assertThat(Listing.read(file).missingIn(today)).isEmpty();
    }

    @Test
    void aNodeAnswersWithTheSameKeysFieldsAndKafkaVersions() throws Exception {
        Path file = RELEASED.resolve("answered-names.txt");
        Files.writeString(directory.resolve("lines"), "a=1\nb=2\nc=3\n");
        try (LocalCluster cluster = LocalCluster.create(
                directory.resolve("cluster"),
                LocalCluster.Settings.ofNodes(1).kafka().with("http.console", "all"))) {
            cluster.start();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            addKafkaVersions(cluster);
            for (JsonNode row : ask(cluster, "walnut config show --config DIR/cluster/n1/walnut.yaml")) {
                answered.add("configuration keys", row.required("key").asText());
            }
            Listing released = Listing.isRecording() ? new Listing() : Listing.read(file);
            for (String request : Files.readAllLines(RELEASED.resolve("requests.txt"))) {
                // The console learns of a change after a while, and the use of the disk is measured periodically.
                if (request.startsWith("GET ") || request.equals("walnut explain disk")) {
                    Await.await("the released fields of " + request, () -> {
                        addFields(request, "", ask(cluster, request));
                        return released.select(
                                        (subject, name) -> subject.equals(request) && !answered.has(subject, name))
                                .isEmpty();
                    });
                } else if (request.startsWith("walnut ")) {
                    addFields(request, "", ask(cluster, request));
                }
            }
        }
        if (Listing.isRecording()) {
            answered.write(file);
        }
        assertThat(Listing.read(file).missingIn(answered)).isEmpty();
    }

    private JsonNode ask(LocalCluster cluster, String request) throws IOException {
        List<String> words = new ArrayList<>(List.of(request.split(" ")));
        if (words.removeFirst().equals("GET")) {
            var node = cluster.nodes().getFirst();
            try (var body = URI.create("http://" + node.host() + ":" + node.httpPort() + words.getFirst())
                    .toURL()
                    .openStream()) {
                return JSON.readTree(body);
            }
        }
        words.replaceAll(word -> word.replace("DIR", directory.toString()));
        words.addAll(0, List.of("--endpoints", cluster.endpoints(), "--deadline", "2m", "--output", "json"));
        var ended = InlineProgram.run(words);
        // An explanation also has its fields if the answer is no.
        return JSON.readTree(ended.expect(ended.exitCode() == 8 ? 8 : 0).out());
    }

    private void addFields(String request, String prefix, JsonNode value) {
        if (value.isArray()) {
            value.forEach(item -> addFields(request, prefix, item));
        }
        value.forEachEntry((name, field) -> {
            answered.add(request, prefix + name);
            addFields(request, prefix + name + ".", field);
        });
    }

    /** Sends version 0 of ApiVersions. */
    private void addKafkaVersions(LocalCluster cluster) throws IOException {
        URI address = URI.create("kafka://" + cluster.kafkaEndpoints());
        try (var socket = new Socket(address.getHost(), address.getPort())) {
            socket.setSoTimeout(60_000);
            var out = new DataOutputStream(socket.getOutputStream());
            out.writeInt(10); // length
            out.writeShort(18); // key
            out.write(new byte[8]); // version, correlation id, and an empty client id
            var in = new DataInputStream(socket.getInputStream());
            in.skipNBytes(8); // length and correlation id
            assertThat(in.readShort()).as("error code").isZero();
            for (int left = in.readInt(); left > 0; left--) {
                String request = "versions of Kafka's request " + in.readShort();
                for (int version = in.readShort(), last = in.readShort(); version <= last; version++) {
                    answered.add(request, Integer.toString(version));
                }
            }
        }
    }
}
