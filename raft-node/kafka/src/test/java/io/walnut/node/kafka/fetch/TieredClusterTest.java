package io.walnut.node.kafka.fetch;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.kafka.KafkaCluster;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.OffsetAndTimestamp;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tiered storage in a cluster of three nodes, through gRPC and Kafka's clients. */
@Tag("full")
class TieredClusterTest {
    private static Path root;
    private static Path store;
    private static KafkaCluster cluster;
    private static Walnut walnut;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        root = directory;
        store = Files.createDirectory(directory.resolve("store"));
        cluster = new KafkaCluster(
                directory,
                3,
                Map.of(
                        "tier.location",
                        store.toString(),
                        "tier.interval",
                        "20ms",
                        "tier.max-delay",
                        "50ms",
                        "tier.block-size",
                        "1KiB",
                        "tier.read-timeout",
                        "1s"));
        walnut = cluster.walnut();
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    @Test
    void kafkaClientsReadAndSearchArchivedTransactions() throws Exception {
        var partition = new TopicPartition("orders", 0);
        List<String> committed = new ArrayList<>();
        try (Admin admin = cluster.admin(Map.of());
                var producer = cluster.producer(Map.of("transactional.id", "t", "compression.type", "gzip"));
                var consumer = cluster.consumer(Map.of("isolation.level", "read_committed"))) {
            admin.createTopics(List.of(new NewTopic("orders", 1, (short) 3)
                            .configs(Map.of("remote.storage.enable", "true", "local.retention.bytes", "0"))))
                    .all()
                    .get();
            producer.initTransactions();
            for (int n = 0; n < 30; n++) {
                producer.beginTransaction();
                String value = (n + ",").repeat(200);
                producer.send(new ProducerRecord<>("orders", 0, n == 19 ? 9_000L : 1_000L + n, "k", value))
                        .get();
                if (n % 3 == 0) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                    committed.add(value);
                }
            }
            awaitArchived("orders/0");
            consumer.assign(List.of(partition));
            assertThat(KafkaCluster.poll(consumer, committed.size()))
                    .extracting(ConsumerRecord::value)
                    .isEqualTo(committed);
            assertThat(consumer.offsetsForTimes(Map.of(partition, 1_009L)).values())
                    .extracting(OffsetAndTimestamp::timestamp)
                    .containsExactly(1_010L);
            assertThat(admin.listOffsets(Map.of(partition, OffsetSpec.maxTimestamp()))
                            .partitionResult(partition)
                            .get()
                            .timestamp())
                    .isEqualTo(9_000);
        }
        assertThat(read(walnut, "orders/0", 0)).isEqualTo(committed);
        walnut.commitCursor("orders/0", "billing", 0);
        assertThat(walnut.details("orders/0").cursorInfos().getFirst().lag()).isEqualTo(committed.size());
    }

    @Test
    void outageOfTheStoreFailsOnlyColdReadsAndRaisesAnAlarm() throws Exception {
        walnut.createLog("events", LogSettings.KEEP_ALL.withKeepLocalBytes(1));
        append("events", "old");
        awaitArchived("events");
        Path away = Files.move(store, store.resolveSibling("away"));
        try (Walnut hasty = client(cluster)) {
            append("events", "new");
            assertThat(read(walnut, "events", 1)).containsExactly("new");
            await("a cold read fails", () -> failure(hasty, "events") instanceof WalnutException.ArchiveUnavailable);
            assertThat(readOverHttp("events")).startsWith("503").contains("archive_unavailable", "is mounted");
            await(
                    "all members report an outage, and none reports damage",
                    () -> alarms(cluster, "archive") == 3 && alarms(cluster, "archive_damage") == 0);
            assertThat(walnut.details("events").archivedEndOffset()).isEqualTo(1);
        } finally {
            Files.move(away, store);
        }
        int leader = cluster.leader();
        cluster.stop(leader);
        awaitArchived("events");
        cluster.start(leader);
        cluster.awaitReady();
        assertThat(read(walnut, "events", 0)).containsExactly("old", "new");
        assertThat(walnut.offsetAt(
                        "events", walnut.details("events").log().lastAppend().orElseThrow()))
                .isEqualTo(1);
        await("the alarms have ended", () -> alarms(cluster, "archive") + alarms(cluster, "archive_damage") == 0);
    }

    @Test
    void theHistoryOfAKeyIncludesArchivedRecordsAndATrimWaitsForTheStore() throws Exception {
        byte[] key = {'k'};
        walnut.partitioned("ledger").create(2, LogSettings.KEEP_ALL.withIndexKeys(true));
        appendAndAwaitKeyFiles("ledger/0", Record.of(key, new byte[] {1}));
        appendAndAwaitKeyFiles("ledger/1", Record.of(key, new byte[] {2}));
        walnut.alter("ledger", LogSettings.UNCHANGED.withKeepLocalBytes(1));
        awaitArchived("ledger/0");
        awaitArchived("ledger/1");

        Path away = Files.move(store, store.resolveSibling("away"));
        try (Walnut hasty = client(cluster)) {
            await(
                    "the trim fails",
                    () -> catchThrowable(() -> hasty.trim("ledger/1", 1))
                            instanceof WalnutException.ArchiveUnavailable);
        } finally {
            Files.move(away, store);
        }

        assertThat(walnut.history("ledger", key).all())
                .extracting(each -> each.record().value()[0])
                .containsExactly((byte) 1, (byte) 2);
        await("the alarms have ended", () -> alarms(cluster, "archive") + alarms(cluster, "archive_damage") == 0);
    }

    @Test
    void retentionWithinAnArchivedExtentUncoversNoOlderValue() throws Exception {
        byte[] key = {'k'};
        walnut.partitioned("accounts").create(2, LogSettings.KEEP_ALL.withIndexKeys(true));
        walnut.append("accounts/0", Record.of(key, new byte[] {1}));
        walnut.append("accounts/1", Record.of(key, new byte[100]));
        walnut.append("accounts/1", Record.of(new byte[100]));
        walnut.alter("accounts/1", LogSettings.UNCHANGED.withKeepLocalBytes(1));
        awaitArchived("accounts/1");

        walnut.alter("accounts/1", LogSettings.UNCHANGED.withMaxBytes(1));

        await("the newer value is removed", () -> walnut.describe("accounts/1").startOffset() == 1);
        assertThat(walnut.get("accounts", key)).isEmpty();
    }

    @Test
    void everyMemberReportsAMissingPackAsDamageWithoutARead() throws Exception {
        walnut.createLog("missing", LogSettings.KEEP_ALL.withKeepLocalBytes(1));
        append("missing", "archived");
        awaitArchived("missing");
        Path packs = store.resolve("packs");
        Path away = Files.move(packs, store.resolveSibling("packs"));
        try {
            await("the alarms are raised", () -> alarms(cluster, "archive_damage") == 3);
        } finally {
            Files.move(away, packs);
        }
        await("the alarms have ended", () -> alarms(cluster, "archive_damage") == 0);
        assertThat(readOverHttp("missing")).startsWith("200").contains("\"archived\"", "\"next_offset\":1");
    }

    /** Opening a named pipe hangs until it has a writer, and ignores interrupts, as a hanging file system does. */
    @Test
    @Tag("slow")
    void silentStoreFailsATailInSpiteOfItsHeartbeats() throws Exception {
        walnut.createLog("silent", LogSettings.KEEP_ALL.withKeepLocalBytes(1));
        append("silent", "old");
        awaitArchived("silent");
        Path pack;
        try (Stream<Path> files = Files.walk(store)) {
            pack = files.filter(Files::isRegularFile)
                    .max(Comparator.naturalOrder())
                    .orElseThrow();
        }
        Path saved = Files.move(pack, store.resolveSibling("saved"));
        assertThat(new ProcessBuilder("mkfifo", pack.toString()).start().waitFor())
                .isZero();
        try (Walnut hasty = client(cluster)) {
            await("the tail fails", () -> {
                try (LogReader tail = hasty.tail("silent", 0)) {
                    return assertThrows(
                                    WalnutException.class, () -> tail.iterator().next())
                            instanceof WalnutException.ArchiveUnavailable;
                }
            });
            assertThat(readOverHttp("silent")).startsWith("503").contains("archive_unavailable");
            append("silent", "new");
        } finally {
            try (var _ = FileChannel.open(pack, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
                Files.move(saved, pack, StandardCopyOption.ATOMIC_MOVE);
            }
        }
        assertThat(read(walnut, "silent", 0)).containsExactly("old", "new");
        awaitArchived("silent");
    }

    @Test
    void nodeWithoutALocationSaysSo(@TempDir Path directory) throws Exception {
        Map<String, String> settings = new HashMap<>(Map.of(
                "tier.location",
                directory.toString(),
                "tier.interval",
                "20ms",
                "tier.max-delay",
                "20ms",
                "raft.election-timeout",
                "300ms"));
        try (var single = new KafkaCluster(directory, 1, settings);
                Walnut hasty = client(single)) {
            single.walnut().createLog("a", LogSettings.KEEP_ALL.withKeepLocal(Duration.ofMillis(1)));
            single.walnut().append("a", Record.of(new byte[1]));
            await("the record is archived", () -> single.walnut().details("a").archivedEndOffset() == 1);
            single.stop(1);
            settings.remove("tier.location");
            single.start(1);
            assertThatThrownBy(() -> single.walnut().createLog("b", LogSettings.KEEP_ALL.withKeepLocalBytes(1)))
                    .isInstanceOf(WalnutException.Refused.class)
                    .hasMessageContaining("set tier.location");
            await("a cold read fails", () -> failure(hasty, "a").toString().contains("tier.location is not set"));
            await("the alarm is raised", () -> alarms(single, "archive") == 1);
        }
    }

    /** On a busy machine, its deadline may pass for another reason, so the callers repeat their reads. */
    private static Walnut client(KafkaCluster of) {
        return Walnut.builder()
                .endpoints("127.0.0.1:" + of.port(1, "client"))
                .deadline(Duration.ofSeconds(1))
                .build();
    }

    private static WalnutException failure(Walnut client, String log) {
        return assertThrows(WalnutException.class, () -> read(client, log, 0));
    }

    /** Returns the status and the body. */
    private static String readOverHttp(String log) throws Exception {
        try (HttpClient http = HttpClient.newHttpClient()) {
            URI records = URI.create("http://127.0.0.1:" + cluster.port(1, "rest") + "/v1/records/" + log);
            var response = http.send(HttpRequest.newBuilder(records).build(), HttpResponse.BodyHandlers.ofString());
            return response.statusCode() + " " + response.body();
        }
    }

    private static double alarms(KafkaCluster of, String kind) {
        return of.metric(1, "walnut_alarms_" + kind);
    }

    private static void append(String log, String value) {
        walnut.append(log, Record.of(value.getBytes(StandardCharsets.UTF_8)));
    }

    /**
     * Appends a record, and enough others for each node to write a key file at once. A node would otherwise write that file after the records
     * have been archived, and reading them for it would put them into its cache.
     */
    private static void appendAndAwaitKeyFiles(String log, Record record) {
        Record[] batch = new Record[1000];
        Arrays.fill(batch, Record.of(new byte[1]));
        batch[0] = record;
        walnut.append(log, batch);
        String glob = walnut.describe(log).id() + "-*.history";
        for (String node : List.of("n1", "n2", "n3")) {
            Path keys = root.resolve(node).resolve("keys");
            await(node + " has a key file of " + log, () -> Files.isDirectory(keys) && hasFile(keys, glob));
        }
    }

    private static boolean hasFile(Path directory, String glob) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, glob)) {
            return files.iterator().hasNext();
        }
    }

    private static void awaitArchived(String log) {
        long end = walnut.details(log).log().endOffset();
        await("all of " + log + " is archived", () -> walnut.details(log).archivedEndOffset() == end);
    }

    private static List<String> read(Walnut client, String log, long from) {
        List<String> values = new ArrayList<>();
        try (LogReader reader = client.read(log, from)) {
            reader.forEach(record -> values.add(new String(record.value(), StandardCharsets.UTF_8)));
        }
        return values;
    }
}
