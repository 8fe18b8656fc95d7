package io.walnut.chaos.process;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.chaos.OldVersion;
import io.walnut.chaos.cluster.UpgradeCluster;
import io.walnut.cli.local.LocalCluster;
import io.walnut.client.AppendCondition;
import io.walnut.client.LogAppend;
import io.walnut.client.LogInfo;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.testing.Await;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Release 0.5.0 leaves a node in a bad condition, and this release takes it over. */
@Tag("slow")
@Timeout(value = 15, unit = TimeUnit.MINUTES)
class EarlierFaultsTest {
    @TempDir
    Path directory;

    private LocalCluster cluster;
    private UpgradeCluster versions;
    private Walnut walnut;

    @BeforeEach
    void startTheOldRelease() throws Exception {
        cluster = LocalCluster.create(
                directory.resolve("cluster"),
                LocalCluster.Settings.ofNodes(1).kafka().rest().with("snapshot.every", "1s"));
        versions = new UpgradeCluster(cluster, OldVersion.RELEASE_0_5.home());
        walnut = LogContent.connect(cluster);
        start();
    }

    @AfterEach
    void stop() throws Exception {
        walnut.close();
        versions.close();
    }

    private void start() throws Exception {
        versions.startAll();
        cluster.awaitReady(LocalCluster.START_TIMEOUT);
    }

    private void upgrade() throws Exception {
        cluster.stop();
        versions.nodes().forEach(versions::upgrade);
        start();
    }

    private void run(String... words) {
        List<String> arguments = new ArrayList<>(List.of(words));
        arguments.addAll(List.of("--endpoints", cluster.endpoints()));
        Program.Ended ended = InlineProgram.run(arguments);
        assertThat(ended.exitCode()).as("%s", ended).isZero();
    }

    private static Record record(String value) {
        return Record.of(value.getBytes(UTF_8), value.getBytes(UTF_8));
    }

    /** Restores the topic "old" in place of one of the three partitions of "orders". Returns the directory of the backups. */
    private String restoreIntoTheEmptyPartition(int number) throws Exception {
        String empty = "orders/" + number;
        walnut.partitioned("old").create(1, LogSettings.KEEP_ALL);
        walnut.partitioned("orders").create(3, LogSettings.KEEP_ALL);
        for (String log : List.of("old/0", "orders/0", "orders/1", "orders/2")) {
            if (!log.equals(empty)) {
                walnut.append(log, record(log));
            }
        }
        String backups = directory.resolve("backups").toString();
        run("backup", "create", backups);
        run("backup", "restore-log", backups, "old", "--as", empty);
        return backups;
    }

    @Test
    void aNodeThatARestoreIntoAPartitionHasEndedStartsWithAllItsRecords() throws Exception {
        String backups = restoreIntoTheEmptyPartition(1);
        run("backup", "create", backups);
        appendToOrdersWithAnEpoch();
        Await.await("the old release has ended", () -> !cluster.running("n1"));

        upgrade();

        assertThat(walnut.list("orders/")).extracting(LogInfo::name).contains("orders/0", "orders/1", "orders/2");
        assertThat(LogContent.of(walnut, "orders/0")).startsWith("orders/0");
        assertThat(LogContent.of(walnut, "orders/2")).startsWith("orders/2");
        assertThat(LogContent.of(walnut, "orders/1/0")).containsExactly("old/0");
        walnut.append("orders/1", AppendCondition.writerEpoch(1), record("b"));
        run("backup", "restore-log", backups, "orders", "--as", "copy");
        assertThat(walnut.list("copy/")).extracting(LogInfo::endOffset).containsExactly(1L, 0L, 1L);
    }

    @Test
    void theStepsOfTheManualRepairATopicWhoseFirstPartitionARestoreHasReplaced() throws Exception {
        var _ = restoreIntoTheEmptyPartition(0);
        upgrade();
        run("upgrade", "finalize");
        assertThat(LogContent.of(walnut, "orders/0/0")).containsExactly("old/0");

        run("log", "rm", "orders/0");
        run("log", "create", "orders/0");
        run("log", "declare", "orders");

        assertThat(walnut.partitioned("orders").logs()).containsExactly("orders/0", "orders/1", "orders/2");
        walnut.partitioned("orders").append(AppendCondition.writerEpoch(1), record("new"));
        assertThat(LogContent.of(walnut, "orders/1")).startsWith("orders/1");
        assertThat(LogContent.of(walnut, "orders/2")).startsWith("orders/2");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aSkipBeforeTheUpgradeIsFinalizedRulesOutARollback(boolean switchIsRefused) throws Exception {
        walnut.createLog("fatal");
        cluster.stop();
        String bug = FailingEntries.bugAsJvmOption(directory);
        cluster.start("n1", Map.of("JAVA_TOOL_OPTIONS", bug));
        try (Walnut sender = LogContent.connect(cluster)) {
            var _ = sender.appendAsync("fatal", record("x"));
            Await.await("the node has ended", LocalCluster.START_TIMEOUT, () -> !cluster.running("n1"));
        }

        String entry = FailingEntries.entryInLastWords(cluster.node("n1"));
        var environment = new HashMap<>(Map.of("JAVA_TOOL_OPTIONS", bug, "WALNUT_RAFT_SKIP_ENTRY", entry));
        if (switchIsRefused) {
            environment.put("WALNUT_RAFT_REFUSE_COMMANDS", "Upgrade");
        }
        cluster.start("n1", environment);
        cluster.awaitReady(LocalCluster.START_TIMEOUT);

        assertThat(walnut.describe("fatal").endOffset()).isZero();
        Await.await("the status says whether the upgrade is finalized", () -> {
            String status = InlineProgram.run(List.of("upgrade", "status", "--endpoints", cluster.endpoints()))
                    .out();
            return status.contains("release 0.6.0 or later")
                    && status.matches("(?s).*state_version\\W+" + (switchIsRefused ? 5 : 6) + ".*");
        });

        String backups = directory.resolve("backups").toString();
        Process oldBackup = new ProcessBuilder(
                        OldVersion.RELEASE_0_5.home().resolve("bin/walnut").toString(),
                        "backup",
                        "create",
                        backups,
                        "--endpoints",
                        cluster.endpoints())
                .redirectErrorStream(true)
                .start();
        assertThat(oldBackup.getInputStream()).asString(UTF_8).contains("the snapshot has version 3");
        assertThat(oldBackup.waitFor()).isNotZero();

        cluster.kill("n1");
        versions.startAll();
        Await.await("the old release has ended", LocalCluster.START_TIMEOUT, () -> !cluster.running("n1"));
        assertThat(Files.readAllLines(cluster.node("n1").outputFile()).getLast())
                .containsAnyOf("the state has version 6", "the snapshot has version 3");
    }

    @Test
    void anEntryThatTheOldReleaseAcknowledgedJustBeforeAKillIsNotSkipped() throws Exception {
        walnut.createLog("fatal");
        walnut.append("fatal", record("acknowledged"));
        cluster.kill("n1");
        String bug = FailingEntries.bugAsJvmOption(directory);
        cluster.start("n1", Map.of("JAVA_TOOL_OPTIONS", bug));
        Await.await("the node has ended", LocalCluster.START_TIMEOUT, () -> !cluster.running("n1"));

        String entry = FailingEntries.entryInLastWords(cluster.node("n1"));
        cluster.start("n1", Map.of("JAVA_TOOL_OPTIONS", bug, "WALNUT_RAFT_SKIP_ENTRY", entry));
        // The log lacks the commit mark, unless the kill came late. The node gives this reason in both cases.
        Path output = cluster.node("n1").outputFile();
        Await.await(
                "the node has decided",
                LocalCluster.START_TIMEOUT,
                () -> Files.readString(output).matches("(?s).*(may have been acknowledged|skips the commands).*"));
        assertThat(Files.readString(output)).doesNotContain("skips the commands");

        cluster.kill("n1");
        start();
        assertThat(LogContent.of(walnut, "fatal")).containsExactly("acknowledged");
    }

    /** Tries several keys, because some belong to the missing partition. */
    private void appendToOrdersWithAnEpoch() throws Exception {
        try (HttpClient http = HttpClient.newHttpClient()) {
            for (String key : List.of("a", "b", "c", "d")) {
                var request = HttpRequest.newBuilder(URI.create(
                                "http://127.0.0.1:" + cluster.restPort("n1") + "/v1/records/orders?key=" + key))
                        .header("Walnut-Writer-Epoch", "1")
                        .timeout(Duration.ofSeconds(20))
                        .POST(HttpRequest.BodyPublishers.ofString(key));
                var _ = http.sendAsync(request.build(), HttpResponse.BodyHandlers.discarding())
                        .exceptionally(_ -> null)
                        .join();
            }
        }
    }

    @ParameterizedTest(name = "finalized: {0}")
    @ValueSource(booleans = {false, true})
    void aLogThatTheOldReleaseHasRenamedDropsNoRecord(boolean finalized) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", cluster.kafkaEndpoints());
        try (var kafka = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            walnut.createLog("a");
            kafka.send(new ProducerRecord<>("a", "kafka")).get();
            walnut.append("a", AppendCondition.idempotencyKey("1"), record("java"));
            walnut.delete("a");
            walnut.undelete(walnut.listDeleted("a").getFirst(), "b");
            long renamed = walnut.status().commitIndex();
            Await.await("a snapshot hides the rename", () -> walnut.status().snapshotIndex() >= renamed);

            upgrade();
            if (finalized) {
                run("upgrade", "finalize");
            }

            walnut.createLog("other");
            walnut.appendAll(List.of(LogAppend.to("b", record("java")), LogAppend.to("other", record("java"))));
            assertThatThrownBy(
                            () -> kafka.send(new ProducerRecord<>("b", "kafka")).get())
                    .hasCauseInstanceOf(PolicyViolationException.class);
            kafka.send(new ProducerRecord<>("b", "kafka")).get();
        }
        assertThat(LogContent.of(walnut, "b")).containsExactly("kafka", "java", "java", "kafka");
    }
}
