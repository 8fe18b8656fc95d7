package io.walnut.node;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.cli.WalnutCli;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.options.NameCompletion;
import io.walnut.cli.output.Terminal;
import io.walnut.client.JobQueue;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.Worker;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/** Four incidents on three node processes, as the HTTP API, the command line and the dashboard show them. The failover comes last. */
@Tag("process")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@SuppressWarnings("NullAway.Init")
class IncidentsTest {
    private static final Duration PATIENCE = Duration.ofMinutes(2);
    private static final Path CHART_FILES =
            Path.of("../../deploy/helm/walnut/files").toAbsolutePath();
    private static final String FLOODER = "flood <b>\033[2J";
    private static final List<String> NODES = List.of("n1", "n2", "n3");

    private final HttpClient http = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .followRedirects(HttpClient.Redirect.NORMAL)
            .build();
    private LocalCluster cluster;
    private Walnut walnut;
    private KafkaProducer<byte[], byte[]> producer;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        cluster = LocalCluster.create(
                directory.resolve("cluster"),
                LocalCluster.Settings.ofNodes(3)
                        .kafka()
                        .rest()
                        .with("http.console", "all")
                        .with("snapshot.every", "5s"));
        cluster.start();
        cluster.awaitReady(LocalCluster.START_TIMEOUT);
        walnut = cluster.client().clientId("shop").deadline(PATIENCE).build();
        for (String log : List.of("jobs", "orders", "bad-orders", "hooks")) {
            walnut.createLog(log);
        }
        walnut.partitioned("clicks").create(2, LogSettings.KEEP_ALL);
        producer = new KafkaProducer<>(
                Map.of("bootstrap.servers", cluster.kafkaEndpoints(), "client.id", FLOODER),
                new ByteArraySerializer(),
                new ByteArraySerializer());

        JobQueue queue = walnut.queue("jobs", "mailer");
        var _ = queue.create();
        walnut.append("jobs", Record.of(new byte[1]));
        queue.reject(List.of(queue.take(1, PATIENCE).getFirst().receipt()), "no such address");
        walnut.append("orders", Record.of(new byte[1]));
        try (Worker _ = walnut.worker("billing", "orders")
                .deadLetters("bad-orders", 1)
                .start((_, _) -> {
                    throw new IllegalStateException("no such currency");
                })) {
            await(
                    "both letters are written",
                    PATIENCE,
                    () -> run("group ls -o json")
                            .findValuesAsText("letters_to_replay")
                            .equals(List.of("1", "1")));
        }
        try (var consumer = new KafkaConsumer<>(
                Map.of("bootstrap.servers", cluster.kafkaEndpoints(), "group.id", "audit"),
                new ByteArrayDeserializer(),
                new ByteArrayDeserializer())) {
            consumer.commitSync(Map.of(new TopicPartition("clicks", 0), new OffsetAndMetadata(0)));
        }
        useAllProtocols();
    }

    @AfterAll
    void stop() throws IOException {
        producer.close(Duration.ZERO);
        walnut.close();
        http.shutdownNow();
        cluster.close();
    }

    private void useAllProtocols() throws Exception {
        producer.send(new ProducerRecord<>("clicks", 0, null, new byte[100_000]))
                .get();
        walnut.append("hooks", Record.of(new byte[1]));
        URI records = URI.create("http://127.0.0.1:" + cluster.restPort("n1") + "/v1/records/hooks");
        assertThat(http.send(
                                HttpRequest.newBuilder(records)
                                        .POST(HttpRequest.BodyPublishers.ofString("x"))
                                        .build(),
                                HttpResponse.BodyHandlers.ofString())
                        .statusCode())
                .isLessThan(300);
    }

    private JsonNode api(String node, String route) throws Exception {
        URI uri = URI.create("http://127.0.0.1:" + cluster.node(node).httpPort() + "/api/v1/" + route);
        return new ObjectMapper()
                .readTree(http.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString())
                        .body());
    }

    private String print(String command) {
        var out = new ByteArrayOutputStream();
        var terminal =
                new Terminal(null, out, System.err, false, Terminal.system().connect());
        String[] args = (command + " --deadline=2m --endpoints=" + cluster.endpoints()).split(" ", -1);
        assertThat(WalnutCli.commandLineFor(terminal, args).execute(args)).isZero();
        return out.toString(UTF_8);
    }

    private JsonNode run(String command) throws IOException {
        return new ObjectMapper().readTree(print(command));
    }

    @Test
    void everyNodeShowsTheStoppedKafkaGroupAndItsLagOverTime() throws Exception {
        for (String node : NODES) {
            await(
                    node + " has the lag",
                    PATIENCE,
                    () -> api(node, "group?name=kafka/audit")
                                    .path("lag_history")
                                    .size()
                            > 0);
            await(
                    node + " knows of no member",
                    PATIENCE,
                    () -> api(node, "groups?contains=audit")
                            .at("/groups/0/active")
                            .toString()
                            .equals("false"));
            assertThat(api(node, "group?name=nobody").path("error").asText()).isEqualTo("not_found");
        }
        assertThat(print("group ls")).containsPattern("kafka/audit .* stopped");
    }

    @Test
    void deadLettersAreShownWithTheirReasonsUntilTheyAreReplayed() throws Exception {
        assertThat(print("group describe billing"))
                .contains("no such currency", "walnut group redeliver billing bad-orders");
        assertThat(print("group describe mailer")).contains("failing", "no such address");
        for (String node : NODES) {
            await(
                    node + " has the letter",
                    PATIENCE,
                    () -> api(node, "group?name=mailer")
                                    .path("letters_to_replay")
                                    .asInt()
                            == 1);
        }

        print("group replay mailer jobs.dead-letters");
        print("queue pause jobs mailer");

        assertThat(print("group ls")).containsPattern("mailer .* 0 +paused");
    }

    @Test
    void topNamesTheClientsOfAllProtocolsAsText() throws Exception {
        await("three clients", PATIENCE, () -> {
            useAllProtocols();
            return api("n2", "load")
                    .path("clients")
                    .findValuesAsText("name")
                    .containsAll(List.of(FLOODER + "@127.0.0.1", "shop@127.0.0.1", "127.0.0.1"));
        });
        await("the flood comes first", PATIENCE, () -> {
            useAllProtocols();
            return run("top -o json").at("/topics/0/name").asText().equals("clicks");
        });
        assertThat(print("top")).contains("flood <b>").doesNotContain("\033");
    }

    @Test
    void namesAreCompleted() {
        assertThat(complete("read", "--endpoints", cluster.endpoints(), "cl")).containsExactly("clicks");
        assertThat(complete("--endpoints", cluster.endpoints(), "group", "describe", "k"))
                .containsExactly("kafka/audit");
        assertThat(complete("--endpoints", cluster.endpoints(), "queue", "pause", "jobs", ""))
                .containsExactly("mailer");
        assertThat(complete("--endpoints", cluster.endpoints(), "append", "jobs", ""))
                .isEmpty();
    }

    private static List<String> complete(String... words) {
        var terminal = new Terminal(
                null,
                new ByteArrayOutputStream(),
                System.err,
                false,
                Terminal.system().connect());
        return NameCompletion.of(WalnutCli.commandLineFor(terminal, words), terminal, words);
    }

    @Test
    void everyPanelHasDataUnderLoadOnAllProtocols(@TempDir Path own) throws Exception {
        List<String> targets = cluster.nodes().stream()
                .map(node -> "127.0.0.1:" + node.httpPort())
                .toList();
        try (Prometheus prometheus = new Prometheus(own, targets, CHART_FILES.resolve("alerts.yaml"))) {
            prometheus.awaitReady();
            for (String expression : new ObjectMapper()
                    .readTree(CHART_FILES.resolve("dashboard.json").toFile())
                    .findValuesAsText("expr")) {
                String query = expression
                        .replace("$namespace", ".*")
                        .replace("$job", "walnut")
                        .replace("$__rate_interval", "1m");
                double least = query.contains("connections_open") ? 1 : 0;
                await("data for " + query, PATIENCE, () -> {
                    useAllProtocols();
                    return prometheus.query(query).stream().anyMatch(value -> value >= least);
                });
            }
        }
    }

    @Test
    @Order(Integer.MAX_VALUE)
    void aRestartedLeaderKnowsOfTheFailover() throws Exception {
        String leader = walnut.status().leaderId();
        String stopped = leader + ", the leader, stopped answering";
        for (String node : NODES) {
            await(
                    node + " has seen the leader",
                    PATIENCE,
                    () -> api(node, "timeline?age_ms=6000")
                            .at("/samples/0/leader")
                            .asText()
                            .equals(leader));
        }
        cluster.kill(leader);
        for (String node : NODES) {
            await(
                    node + " has seen the election",
                    PATIENCE,
                    () -> node.equals(leader)
                            || api(node, "timeline").toString().matches(".*" + stopped + ".*became the leader.*"));
        }
        cluster.start(leader);
        cluster.awaitReady(LocalCluster.START_TIMEOUT);

        await(
                "the earlier events",
                PATIENCE,
                () -> api(leader, "timeline").findValuesAsText("text").contains(stopped));
        await(
                "the command has them",
                PATIENCE,
                () -> print("explain what-happened").contains(stopped));
        assertThat(print("group describe billing"))
                .as("the worker's dead-letter log is stored")
                .contains("no such currency");
    }
}
