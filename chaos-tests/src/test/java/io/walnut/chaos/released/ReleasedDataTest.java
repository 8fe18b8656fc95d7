package io.walnut.chaos.released;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.OldVersion;
import io.walnut.chaos.cluster.UpgradeCluster;
import io.walnut.chaos.process.InlineProgram;
import io.walnut.chaos.process.LogContent;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.Header;
import io.walnut.client.JobQueue;
import io.walnut.client.LogDetails;
import io.walnut.client.LogInfo;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.QueueStatus;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.testing.Await;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Each release writes a data directory, and if it can, an archive and a backup. Today's code must find in them what that release has shown. */
@Tag("slow")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
class ReleasedDataTest {
    @TempDir
    Path directory;

    private int state;

    @ParameterizedTest
    @EnumSource
    void itsDirectoryArchiveAndBackupOpenWhole(OldVersion release) throws Exception {
        state = release.stateVersion;
        Path backup = directory.resolve("backup");
        LocalCluster cluster = LocalCluster.create(directory.resolve("old"), settings("archive"));
        Map<String, Object> written;
        try (UpgradeCluster versions = new UpgradeCluster(cluster, release.home());
                Walnut walnut = LogContent.connect(cluster)) {
            versions.startAll();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            write(walnut);
            long index = walnut.status().appliedIndex();
            Await.await("a snapshot", () -> walnut.status().snapshotIndex() >= index);
            walnut.append("plain", record("late", "only in the WAL"));
            written = contents(walnut);
            assertThat(written.get("plain")).asString().contains("value 9", "only in the WAL");
            if (state >= 2) {
                release.walnut("backup", "create", backup.toString(), "--endpoints", cluster.endpoints());
            }
            cluster.killAll();

            versions.nodes().forEach(versions::upgrade);
            check(cluster, written);
        }
        if (state >= 2) {
            try (LocalCluster restored = restore(backup, cluster.nodes().getFirst())) {
                check(restored, written);
            }
        }
    }

    private LocalCluster.Settings settings(String archive) throws Exception {
        var settings = LocalCluster.Settings.ofNodes(1).with("snapshot.every", "2s");
        return state < 3
                ? settings
                : settings.with(
                                "tier.location",
                                Files.createDirectories(directory.resolve(archive))
                                        .toString())
                        .with("tier.max-delay", "100ms")
                        .with("index.heap-batches", "10");
    }

    private void write(Walnut walnut) throws Exception {
        LogSettings none = LogSettings.KEEP_ALL;
        for (String log : List.of("plain", "trimmed", "sealed", "deleted")) {
            fill(walnut, log, none);
        }
        walnut.trim("trimmed", 3);
        walnut.seal("sealed");
        walnut.delete("deleted");
        if (state >= 2) {
            fill(
                    walnut,
                    "limited",
                    none.withMaxAge(Duration.ofDays(9))
                            .withMaxRecords(900)
                            .withMaxBytes(90_000)
                            .withIdleSeal(Duration.ofDays(8))
                            .withCompression(LogSettings.Compression.ZSTD)
                            .withMaxRecordBytes(800)
                            .withMaxBytesPerSecond(80_000)
                            .withMaxAppendsPerSecond(700));
            walnut.fence("limited", 7);
            walnut.commitCursor("plain", "reader", 4);
            fill(walnut, "compacted", none.withCompactByKey(true).withKeepDeletes(Duration.ofDays(7)));
            walnut.append("compacted", Record.delete("key 0".getBytes(UTF_8)));
            assertThat(walnut.compact("compacted").compactedRecords()).isPositive();
        }
        if (state >= 3) {
            walnut.alter(
                    "compacted",
                    LogSettings.UNCHANGED
                            .withMinCompactionLag(Duration.ofDays(6))
                            .withIdempotencyWindow(Duration.ofDays(5)));
            walnut.partitioned("topic").create(2, none);
            walnut.append("topic/1", record("key", "in a partition"));
            fill(walnut, "archived", none.withKeepLocalBytes(1));
            Await.await(
                    "the archive has the log", () -> walnut.details("archived").archivedEndOffset() == 10);
        }
        if (state >= 4) {
            JobQueue queue = walnut.queue("plain", "jobs");
            queue.create();
            queue.take(3, Duration.ofSeconds(30)).forEach(queue::ack);
        }
        if (state >= 5) {
            fill(walnut, "indexed", none.withIndexKeys(true));
            walnut.queue("plain", "jobs").pause();
        }
    }

    private static void fill(Walnut walnut, String log, LogSettings settings) {
        walnut.createLog(log, settings);
        for (int i = 0; i < 10; i++) {
            walnut.append(log, record("key " + i % 3, "value " + i));
        }
    }

    private static Record record(String key, String value) {
        return Record.of(key.getBytes(UTF_8), value.getBytes(UTF_8))
                .withHeaders(Header.of("of", value.getBytes(UTF_8)));
    }

    /** Asks only for what the release under test can answer. */
    private Map<String, Object> contents(Walnut walnut) {
        Map<String, Object> all = new TreeMap<>();
        for (LogInfo log : walnut.list()) {
            all.put(log.name(), List.of(log, records(walnut, log)));
            if (state >= 2) {
                LogDetails details = walnut.details(log.name());
                all.put(
                        log.name() + " details",
                        List.of(
                                details.settings(),
                                details.writerEpoch(),
                                details.cursors(),
                                details.compactedRecords()));
            }
        }
        if (state >= 4) {
            QueueStatus queue = walnut.queue("plain", "jobs").describe();
            all.put(
                    "queue",
                    List.of(queue.depth(), queue.lock(), queue.maxAttempts(), queue.deadLetterLog(), queue.paused()));
        }
        if (state >= 5) {
            all.put(
                    "deleted logs",
                    walnut.listDeleted("").stream()
                            .map(log -> log.name() + " " + log.recordCount())
                            .toList());
            all.put(
                    "get",
                    walnut.get("indexed", "key 1".getBytes(UTF_8)).orElseThrow().offset());
        }
        return all;
    }

    private static List<String> records(Walnut walnut, LogInfo log) {
        List<String> records = new ArrayList<>();
        try (LogReader reader = walnut.read(log.name(), log.startOffset())) {
            for (StoredRecord each : reader) {
                records.add(List.of(
                                each.offset(),
                                each.timestamp(),
                                new String(each.key().orElseThrow(), UTF_8),
                                new String(each.value(), UTF_8),
                                each.isDelete(),
                                each.headers().stream()
                                        .map(header -> header.name() + "=" + new String(header.value(), UTF_8))
                                        .toList())
                        .toString());
            }
        }
        return records;
    }

    /** Compares before the switch to today's version of the state, and after it and a restart. */
    private void check(LocalCluster cluster, Map<String, Object> written) throws Exception {
        try (Walnut walnut = LogContent.connect(cluster)) {
            cluster.start();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            assertThat(contents(walnut)).isEqualTo(written);

            InlineProgram.run(List.of("upgrade", "finalize", "--endpoints", cluster.endpoints()))
                    .expect(0);
            cluster.stop();
            cluster.start();
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            assertThat(contents(walnut)).isEqualTo(written);
            assertThat(walnut.append("plain", record("new", "today")).firstOffset())
                    .isEqualTo(11);
        }
    }

    /** The restored node takes over the ports of the old one, which has stopped. */
    private LocalCluster restore(Path backup, NodeLayout old) throws Exception {
        Path home = directory.resolve("restored");
        Path data = home.resolve("n1/data");
        var node = new NodeLayout(
                "n1",
                home.resolve("n1"),
                data,
                old.host(),
                old.clientPort(),
                old.peerPort(),
                old.httpPort(),
                List.of());
        List<String> command = new ArrayList<>(List.of(
                "restore",
                backup.toString(),
                "--dir",
                data.toString(),
                "--peers",
                "n1=" + node.host() + ":" + node.peerPort() + ":" + node.clientPort()));
        LocalCluster.Settings settings = settings("restored-archive");
        if (state >= 3) {
            command.addAll(List.of("--set", "tier.location=" + settings.config().get("tier.location")));
        }
        InlineProgram.run(command).expect(0);
        try (Stream<Path> groups = Files.list(data.resolve("raft"))) {
            String id = groups.findAny().orElseThrow().getFileName().toString();
            LocalCluster.create(home, List.of(node), settings.with("cluster.id", id))
                    .close();
        }
        return LocalCluster.open(home, "384m");
    }
}
