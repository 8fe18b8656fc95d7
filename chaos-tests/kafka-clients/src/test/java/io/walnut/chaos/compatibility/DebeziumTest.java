package io.walnut.chaos.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.common.hash.Hashing;
import io.walnut.node.net.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

@Tag("process")
@Isolated
class DebeziumTest {
    private static final String TOPIC = "shop.public.orders";
    private static final String MAX_RECORD_BYTES = "6000000";
    private static final int LARGE_ROW_BYTES = 5_000_000;
    private static final String INSERT_LARGE_ROW =
            "INSERT INTO orders (body) SELECT string_agg(md5(random()::text), '') FROM generate_series(1, "
                    + LARGE_ROW_BYTES / 32 + ")";
    private static final String CREATE_TABLES = """
            CREATE TABLE finished ();
            CREATE TABLE orders (id serial PRIMARY KEY, body text);
            INSERT INTO orders (body) SELECT 'before the snapshot ' || n FROM generate_series(1, 100) n
            """;
    private static final String INSERT_UNTIL_FINISHED = """
            DO $$ BEGIN
              FOR n IN 1..50000 LOOP
                EXIT WHEN EXISTS (SELECT FROM finished);
                INSERT INTO orders (body) VALUES ('order ' || n);
                COMMIT;
                PERFORM pg_sleep(0.02);
              END LOOP;
            END $$
            """;

    private record Change(int partition, int id, String body) {
        String asRow() {
            return id + " " + Hashing.sha256().hashString(body, UTF_8);
        }
    }

    @Test
    @Tag("slow")
    void eachRowArrivesOnceThroughKillsOfTheLeaderAndTheWorker(@TempDir Path directory) throws Exception {
        Path plugins = Files.createDirectory(directory.resolve("plugins"));
        Files.createSymbolicLink(plugins.resolve("debezium"), InstalledPrograms.home("debezium"));
        List<String> program = ChildProcess.java("org.apache.kafka.connect.cli.ConnectDistributed");
        try (var postgres = new PostgresServer();
                var cluster = DistributionCluster.secure(3, Map.of())) {
            KafkaProbe kafka = cluster.probe();
            kafka.create(TOPIC, Map.of("max.message.bytes", MAX_RECORD_BYTES));
            postgres.run(CREATE_TABLES);
            String url = "http://127.0.0.1:" + FreePorts.onLoopback(1).getFirst();
            String settings = InstalledPrograms.writeSettings(
                    directory.resolve("worker.properties"), workerSettings(cluster, url, plugins));

            try (var first = new ChildProcess("debezium-first", program, settings)) {
                KafkaConnectTest.put(first, url + "/connectors/orders/config", connectorSettings(postgres));
                first.await("the snapshot is copied")
                        .until(() -> kafka.read(TOPIC).size() >= 100);
                postgres.run(INSERT_LARGE_ROW);
                try (var inserts = postgres.start("psql-inserts", INSERT_UNTIL_FINISHED)) {
                    cluster.killLeaderDuring(first, TOPIC);
                    first.kill();
                    try (var second = new ChildProcess("debezium-second", program, settings)) {
                        kafka.awaitProgress(second, TOPIC);
                        postgres.run("INSERT INTO finished DEFAULT VALUES");
                        inserts.awaitSuccess();
                        int last = Integer.parseInt(
                                postgres.run(INSERT_LARGE_ROW + " RETURNING id").getFirst());
                        second.await("the last row is copied")
                                .until(() -> changes(kafka).stream().anyMatch(change -> change.id() == last));
                    }
                }
            }

            List<Change> changes = changes(kafka);
            assertThat(changes.stream()
                            .sorted(Comparator.comparingInt(Change::id))
                            .map(Change::asRow)
                            .toList())
                    .isEqualTo(postgres.run(
                            "SELECT id, encode(sha256(convert_to(body, 'UTF8')), 'hex') FROM orders ORDER BY id"));
            assertThat(changes.stream()
                            .map(change -> List.of(change.partition(), change.id()))
                            .toList())
                    .as("the partitions and ids")
                    .isSortedAccordingTo(Comparator.<List<Integer>>comparingInt(List::getFirst)
                            .thenComparingInt(List::getLast));
            assertThat(changes.stream().map(change -> change.body().length()))
                    .filteredOn(size -> size == LARGE_ROW_BYTES)
                    .hasSize(2);
            System.out.printf("%d rows%n", changes.size());
        }
    }

    private static Map<String, Object> workerSettings(DistributionCluster cluster, String url, Path plugins) {
        Map<String, Object> settings = new HashMap<>(cluster.probe()
                .settings(Map.ofEntries(
                        entry("listeners", url),
                        entry("group.id", "connect"),
                        entry("config.storage.topic", "connect-configs"),
                        entry("offset.storage.topic", "connect-offsets"),
                        entry("status.storage.topic", "connect-status"),
                        entry("exactly.once.source.support", "enabled"),
                        entry("key.converter", "org.apache.kafka.connect.json.JsonConverter"),
                        entry("value.converter", "org.apache.kafka.connect.json.JsonConverter"),
                        entry("value.converter.schemas.enable", "false"),
                        entry("plugin.path", plugins.toString()),
                        entry("plugin.discovery", "service_load"))));
        for (String client : List.of("producer.", "consumer.", "admin.")) {
            cluster.credentials().forEach((name, value) -> settings.put(client + name, value));
        }
        return settings;
    }

    private static Map<String, String> connectorSettings(PostgresServer postgres) {
        return Map.of(
                "connector.class", "io.debezium.connector.postgresql.PostgresConnector",
                "exactly.once.support", "required",
                "plugin.name", "pgoutput",
                "database.hostname", "127.0.0.1",
                "database.port", Integer.toString(postgres.port()),
                "database.user", PostgresServer.NAME,
                "database.dbname", PostgresServer.NAME,
                "table.include.list", "public.orders",
                "topic.prefix", "shop",
                "producer.override.max.request.size", MAX_RECORD_BYTES);
    }

    private static List<Change> changes(KafkaProbe kafka) throws IOException {
        var json = new ObjectMapper();
        List<Change> changes = new ArrayList<>();
        for (TopicEntry event : kafka.read(TOPIC)) {
            JsonNode row = json.readTree(event.value()).required("after");
            changes.add(new Change(
                    event.partition(),
                    row.required("id").asInt(),
                    row.required("body").asText()));
        }
        return changes;
    }
}
