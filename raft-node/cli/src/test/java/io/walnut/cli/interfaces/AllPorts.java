package io.walnut.cli.interfaces;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.cli.WalnutCli;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import io.walnut.node.Members;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Nodes in this process with all their ports, and a client for each interface. */
final class AllPorts implements AutoCloseable {
    static final ObjectMapper JSON = new ObjectMapper();

    final Members members;
    final Walnut java;
    final Admin kafka;
    final KafkaProducer<String, String> producer;
    private final HttpClient http = HttpClient.newHttpClient();

    record Run(int code, String out, String err) {}

    AllPorts(Path directory, int count) throws Exception {
        members = new Members(count)
                .withPort("kafka")
                .withPort("rest")
                .with("http.console", "all")
                .with("raft.election-timeout", "5s");
        members.startAll(directory);
        java = members.client().build();
        kafka = Admin.create(settings(Map.of()));
        producer =
                new KafkaProducer<>(settings(Map.of("linger.ms", 0)), new StringSerializer(), new StringSerializer());
    }

    private Map<String, Object> settings(Map<String, Object> more) {
        Map<String, Object> all = new HashMap<>(more);
        all.put("bootstrap.servers", members.addresses("kafka"));
        return all;
    }

    KafkaConsumer<String, String> consumer(String group, String protocol) {
        return new KafkaConsumer<>(
                settings(Map.of(
                        "group.id",
                        group,
                        "group.protocol",
                        protocol,
                        "auto.offset.reset",
                        "earliest",
                        "enable.auto.commit",
                        false,
                        "fetch.max.wait.ms",
                        20)),
                new StringDeserializer(),
                new StringDeserializer());
    }

    /** Runs a command, whose words are separated by spaces. */
    Run run(String input, String command) {
        return run(input, command, false);
    }

    Run run(String input, String command, boolean atTerminal) {
        var out = new ByteArrayOutputStream();
        var err = new ByteArrayOutputStream();
        var errors = new PrintStream(err, true, UTF_8);
        String[] arguments = command.split(" ", -1);
        var terminal = new Terminal(
                new ByteArrayInputStream(input.getBytes(UTF_8)), out, errors, atTerminal, (_, _) -> members.client());
        int code = WalnutCli.commandLineFor(terminal, arguments)
                .setErr(new PrintWriter(errors, true, UTF_8))
                .execute(arguments);
        return new Run(code, out.toString(UTF_8), err.toString(UTF_8));
    }

    String cli(String input, String command) {
        Run run = run(input, command);
        assertThat(run.code).as(command + ": " + run.err).isZero();
        return run.out;
    }

    JsonNode cli(String command) throws IOException {
        return JSON.readTree(cli("", command + " --output json"));
    }

    JsonNode rest(String method, String target, String body) throws Exception {
        return send(method, members.port(1, "rest") + "/v1/" + target, body.replace('\'', '"'));
    }

    JsonNode rest(String target) throws Exception {
        return rest("GET", target, "");
    }

    /** Asks the leader, because the console shows what a node has applied. */
    JsonNode console(String target) throws Exception {
        return send("GET", members.port(members.leader(), "http") + "/api/v1/" + target, "");
    }

    /** Returns an error only if it is a 404. */
    private JsonNode send(String method, String portAndPath, String body) throws Exception {
        var response = http.send(
                HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + portAndPath))
                        .method(method, HttpRequest.BodyPublishers.ofString(body))
                        .build(),
                HttpResponse.BodyHandlers.ofString());
        assertThat(response.statusCode())
                .as(response.body())
                .isIn(method.equals("GET") ? List.of(200, 404) : List.of(200, 201, 204));
        return JSON.readTree(response.body());
    }

    @Override
    public void close() {
        producer.close();
        kafka.close();
        http.shutdownNow();
        java.close();
        members.close();
    }
}
