package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.Worker;
import io.walnut.node.metrics.Metric;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordingFile;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/** The metrics of a live cluster, and the page, rules and dashboard that name them. The tests that stop nodes come last. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@SuppressWarnings("NullAway.Init")
@Tag("full")
class MonitoringTest {
    private static final Path PAGE = Path.of("../docs/reference/metrics.md");
    private static final Path DASHBOARD = Path.of("../deploy/helm/walnut/files/dashboard.json");
    private static final Record RECORD = Record.of(new byte[1_000]);
    private static final int LAST = Integer.MAX_VALUE;

    private Path directory;
    private ObservedCluster cluster;
    private Walnut client;

    @BeforeAll
    void start(@TempDir Path temporary) throws Exception {
        directory = temporary;
        cluster = new ObservedCluster(directory, _ -> Map.of("snapshot.every", "1s"));
        cluster.start();
        client = cluster.client().build();
        client.createLog("log");
        client.append("log", RECORD);
        client.createLog("jobs");
        var _ = client.queue("jobs", "workers").create();
        await("the queue is measured", () -> cluster.scrape(cluster.leader()).contains("walnut_queue_locked_jobs{"));
        await(
                "all nodes have a snapshot",
                () -> IntStream.rangeClosed(1, 3).allMatch(n -> cluster.value(n, "walnut_snapshot_size_bytes") > 0));
        await(
                "all nodes have measured the lag",
                () -> IntStream.rangeClosed(1, 3)
                        .allMatch(n -> cluster.value(n, "walnut_cursor_measurement_age_seconds") >= 0));
    }

    @AfterAll
    void stop() {
        client.close();
        cluster.close();
    }

    @Test
    void thePageIsGeneratedFromTheClass() throws IOException {
        String expected = MetricsPage.withCurrentTables(Files.readString(PAGE));
        if (Boolean.getBoolean("walnut.write-docs")) {
            Files.writeString(PAGE, expected);
        }

        assertThat(PAGE)
                .as("run this test with -Dwalnut.write-docs=true to update the page")
                .hasContent(expected);
    }

    @Test
    void theLeaderExportsExactlyTheMetricsOfTheClass() throws Exception {
        client.createLog("poison");
        client.append("poison", RECORD);
        try (Worker _ = client.worker("failing", "poison").start((_, _) -> {
            throw new IllegalStateException();
        })) {
            await(
                    "the report",
                    () -> cluster.scrape(cluster.leader()).contains("error_type=\"IllegalStateException\""));
        }
        List<String> lines = cluster.scrape(cluster.leader()).lines().toList();
        client.delete("poison");

        assertThat(lines.stream().filter(line -> line.matches("# (TYPE|HELP) (?!jvm_|process_).*")))
                .containsExactlyInAnyOrderElementsOf(Stream.of(Metric.values())
                        .flatMap(metric -> Stream.of(
                                "# TYPE " + metric + " " + metric.type().name().toLowerCase(Locale.ROOT),
                                "# HELP " + metric + " " + metric.help()))
                        .toList());
        assertThat(Metric.values())
                .allSatisfy(metric -> assertThat(lines.stream()
                                .filter(line -> line.startsWith(metric + "{"))
                                .flatMap(line -> matches("\\w+(?==\")", line))
                                .filter(label -> !label.equals("quantile"))
                                .distinct())
                        .containsExactlyElementsOf(metric.labels()));
    }

    @Test
    void theDashboardShowsTheConnectionsOfEveryPortAndAllDeadLetters() throws IOException {
        String dashboard = Files.readString(DASHBOARD);

        assertThat(Stream.of(Metric.values()).map(Metric::toString))
                .filteredOn(name -> name.endsWith("_connections_open") || name.endsWith("_dead_letters_total"))
                .hasSizeGreaterThanOrEqualTo(5)
                .allMatch(dashboard::contains);
    }

    @Test
    void thePageNamesExactlyTheMetricsOfTheJvm() throws IOException {
        assertThat(matches("(?<=# TYPE )(jvm|process)_\\w+", cluster.scrape(1)))
                .containsExactlyInAnyOrderElementsOf(matches("(?<=`)(jvm|process)_\\w+(?=`)", Files.readString(PAGE))
                        .toList());
    }

    @Test
    void theFiguresOfTheDiskAndOfTheSnapshotAreThoseOfTheFiles() throws Exception {
        assertThat(cluster.value(1, "walnut_disk_size_bytes"))
                .isEqualTo((double) Files.getFileStore(directory).getTotalSpace());
        await("the snapshot ages", () -> cluster.value(1, "walnut_snapshot_age_seconds") > 1.5);
        double index = cluster.value(1, "walnut_raft_snapshot_index");
        try (Stream<Path> files = Files.walk(directory.resolve("n1"))) {
            long bytes = files.filter(file -> file.toString().matches(".*/snapshots/\\d+-" + (long) index + "/.+"))
                    .mapToLong(file -> file.toFile().length())
                    .sum();
            assertThat(cluster.value(1, "walnut_snapshot_size_bytes")).isEqualTo((double) bytes);
        }
    }

    @Test
    void eachHistogramCountsWhatItsSummaryCounts() throws Exception {
        int leader = cluster.leader();

        for (String name : List.of("append", "append_entry", "wal_sync", "wal_append_queue")) {
            await(name + " has the same count in both forms", () -> {
                double count = cluster.value(leader, "walnut_" + name + "_seconds_count");
                return count > 0 && count == cluster.value(leader, "walnut_" + name + "_duration_seconds_count");
            });
        }
    }

    /** With the shipped rule, but seconds in place of its minutes. {@link AlertRulesTest} checks the thresholds. */
    @Test
    @Order(LAST - 2)
    void alertForAStuckConsumerFiresAndEndsWhenTheCursorMoves(@TempDir Path own) throws Exception {
        Path rules = Files.writeString(
                own.resolve("rules.yaml"),
                Files.readString(Prometheus.RULES).replaceFirst("(stalled_seconds\\) > )600(\\s+for: )1m", "$12$21s"));
        client.createLog("orders");
        client.append("orders", RECORD, RECORD, RECORD);
        client.commitCursor("orders", "stuck", 1);
        client.commitCursor("orders", "idle", 3);
        String firing = "ALERTS{alertname='WalnutConsumerStuck', alertstate='firing'}";
        try (Prometheus prometheus = new Prometheus(
                own, IntStream.rangeClosed(1, 3).mapToObj(cluster::httpAddress).toList(), rules)) {
            prometheus.awaitReady();
            await("the alert fires", () -> !prometheus.query(firing).isEmpty());
            assertThat(prometheus.get("alerts").findValuesAsText("description"))
                    .filteredOn(text -> text.contains("has not moved"))
                    .singleElement()
                    .asString()
                    .startsWith("Cursor stuck of log orders has not moved for ");
            assertThat(prometheus.query("max(walnut_cursor_lag_records{cursor='stuck'})"))
                    .containsExactly(2.0);

            client.commitCursor("orders", "stuck", 3);
            await("the alert ends", () -> prometheus.query(firing).isEmpty());
        }
    }

    @Test
    @Order(LAST - 1)
    void everyQueryOfTheDashboardAndOfTheRulesHasData() throws Exception {
        List<String> targets =
                IntStream.rangeClosed(1, 3).mapToObj(cluster::httpAddress).toList();
        try (Prometheus prometheus = new Prometheus(directory, targets)) {
            prometheus.awaitReady();
            for (String query : queries()) {
                await("data for " + query, () -> {
                    client.append("log", RECORD);
                    return !prometheus.query(query).isEmpty();
                });
            }
            assertThat(prometheus.get("rules").findValuesAsText("health"))
                    .hasSize(Prometheus.rules().size())
                    .doesNotContain("err");

            int follower = cluster.leader() % 3 + 1;
            cluster.stop(follower);
            client.append("log", RECORD);
            for (String symptom : List.of(
                    "ALERTS{alertname='WalnutNodeDown', instance='" + cluster.httpAddress(follower) + "'}",
                    "ALERTS{alertname='WalnutAlarmUnreachable', member='n" + follower + "'}",
                    "walnut_follower_lag_entries{member='n" + follower + "'} > 0",
                    "walnut_follower_answering{member='n" + follower + "'} == 0",
                    "walnut_follower_lag_entries{member!='n" + follower + "'} == 0")) {
                await(symptom, () -> !prometheus.query(symptom).isEmpty());
            }
            cluster.start(follower);
        }
    }

    @Test
    @Order(LAST)
    void aNewLeaderIsCountedAndRecorded() throws Exception {
        int old = cluster.leader();
        int other = old % 3 + 1;
        await("the first leader is counted", () -> cluster.value(other, "walnut_leader_changes_total") > 0);
        double changes = cluster.value(other, "walnut_leader_changes_total");
        double term = cluster.value(other, "walnut_raft_term");
        Path file = directory.resolve("events.jfr");

        try (Recording recording = new Recording()) {
            recording.start();
            cluster.stop(old);
            await("a new leader is counted", () -> cluster.value(other, "walnut_leader_changes_total") > changes);
            for (int i = 0; i < 10; i++) {
                client.append("log", RECORD);
            }
            recording.dump(file);
        }

        assertThat(cluster.value(other, "walnut_leader_changes_total") - changes)
                .isLessThanOrEqualTo(cluster.value(other, "walnut_raft_term") - term);
        assertThat(RecordingFile.readAllEvents(file))
                .filteredOn(event -> event.getEventType().getName().equals("walnut.LeaderChange"))
                .anySatisfy(event -> {
                    assertThat(event.getLong("term")).isGreaterThan((long) term);
                    assertThat(event.getString("leader")).matches("n[1-3]").isNotEqualTo("n" + old);
                });
    }

    /**
     * A rule has no result in a healthy cluster, so its comparisons are made to return 0 or 1. Each metric is also queried by itself,
     * because one side of an {@code or} would hide a wrong name on the other.
     */
    private static List<String> queries() throws IOException {
        List<String> queries = new ArrayList<>();
        JsonNode dashboard = new ObjectMapper().readTree(DASHBOARD.toFile());
        for (JsonNode panel : dashboard.get("panels")) {
            List<String> own = panel.findValuesAsText("expr");
            assertThat(own.isEmpty())
                    .as(panel.get("title").asText())
                    .isEqualTo(panel.get("type").asText().equals("row"));
            queries.addAll(own);
        }
        queries.addAll(dashboard.get("templating").findValuesAsText("query").stream()
                .flatMap(query -> matches("(?<=^label_values\\().*(?=, \\w+\\)$)", query))
                .toList());
        for (JsonNode rule : Prometheus.rules()) {
            String expression = rule.get("expr").asText();
            queries.add(expression.replaceAll(" (==|<|>) ", " $1 bool "));
            queries.addAll(matches("walnut_\\w+", expression).toList());
        }
        return queries.stream()
                .map(query -> query.replace("$namespace", ".*")
                        .replace("$job", "walnut")
                        .replace("$__rate_interval", "1m"))
                .toList();
    }

    private static Stream<String> matches(String pattern, String text) {
        return Pattern.compile(pattern).matcher(text).results().map(MatchResult::group);
    }
}
