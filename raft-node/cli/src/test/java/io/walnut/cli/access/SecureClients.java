package io.walnut.cli.access;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.cli.WalnutCli;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import io.walnut.node.security.SecureCluster;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A client for each interface of a node with TLS, all with one token. A request that fails throws. */
final class SecureClients implements AutoCloseable {
    final Walnut java;
    final Admin kafka;
    final KafkaProducer<String, String> producer;
    private final SecureCluster cluster;
    private final int restPort;
    private final int kafkaPort;
    private final String token;
    private final HttpClient http;

    SecureClients(SecureCluster cluster, int restPort, int kafkaPort, String token) throws Exception {
        this.cluster = cluster;
        this.restPort = restPort;
        this.kafkaPort = kafkaPort;
        this.token = token;
        java = builder().build();
        kafka = Admin.create(kafkaSettings(Map.of()));
        producer = new KafkaProducer<>(kafkaSettings(Map.of("linger.ms", 0, "enable.idempotence", false)));
        http = HttpClient.newBuilder()
                .sslContext(cluster.context(cluster.anonymous()))
                .build();
    }

    private Walnut.Builder builder() {
        return cluster.client(cluster.anonymous()).accessToken(() -> token);
    }

    Map<String, Object> kafkaSettings(Map<String, Object> more) {
        Map<String, Object> all = new HashMap<>(more);
        all.put("bootstrap.servers", "127.0.0.1:" + kafkaPort);
        all.put("security.protocol", "SASL_SSL");
        all.put("ssl.truststore.type", "PEM");
        all.put("ssl.truststore.location", cluster.anonymous().resolve("ca.crt").toString());
        all.put("sasl.mechanism", "PLAIN");
        all.put(
                "sasl.jaas.config",
                "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"any\" password=\"" + token
                        + "\";");
        all.put("key.serializer", StringSerializer.class);
        all.put("value.serializer", StringSerializer.class);
        all.put("key.deserializer", StringDeserializer.class);
        all.put("value.deserializer", StringDeserializer.class);
        return all;
    }

    /** Runs a command, whose words are separated by spaces, with one line of input. */
    String command(String words) throws IOException {
        var out = new ByteArrayOutputStream();
        var errors = new PrintStream(out, true, UTF_8);
        String[] arguments = words.split(" ", -1);
        var terminal = new Terminal(
                new ByteArrayInputStream("line\n".getBytes(UTF_8)), out, errors, false, (_, _) -> builder());
        int code = WalnutCli.commandLineFor(terminal, arguments)
                .setErr(new PrintWriter(errors, true, UTF_8))
                .execute(arguments);
        if (code != 0) {
            throw new IOException(out.toString(UTF_8));
        }
        return out.toString(UTF_8);
    }

    /** Sends a request such as {@code PUT logs/a {'partitions': 2}}. */
    String rest(String request) throws Exception {
        String[] parts = request.split(" ", 3);
        String body = parts.length < 3 ? "" : parts[2].replace('\'', '"');
        return send(parts[0], restPort + "/v1/" + parts[1], body);
    }

    String console(String target) throws Exception {
        return send("GET", cluster.port(1, "http") + "/api/v1/" + target, "");
    }

    private String send(String method, String portAndPath, String body) throws Exception {
        var request = HttpRequest.newBuilder(URI.create("https://127.0.0.1:" + portAndPath))
                .method(method, HttpRequest.BodyPublishers.ofString(body));
        if (!portAndPath.contains("access_token=")) {
            request.header("Authorization", "Bearer " + token);
        }
        var response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() >= 300) {
            throw new IOException("status " + response.statusCode() + ": " + response.body());
        }
        return response.body();
    }

    @Override
    public void close() {
        producer.close();
        kafka.close();
        http.shutdownNow();
        java.close();
    }
}
