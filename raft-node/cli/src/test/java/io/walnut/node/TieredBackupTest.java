package io.walnut.node;

import static io.walnut.node.BackupTest.json;
import static io.walnut.node.BackupTest.run;
import static io.walnut.node.RestoreLogTest.content;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.objects.ObjectStores;
import io.walnut.wal.logs.archive.PackId;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Backups, restores and clones of a node whose log "orders" is archived in an encrypted directory. */
@Tag("full")
class TieredBackupTest {
    @TempDir
    Path directory;

    private final Random random = new Random(1);
    private Path backups;
    private Path tier;
    private Map<String, String> settings;
    private Members source;
    private Walnut walnut;

    @BeforeEach
    void prepare() throws Exception {
        backups = directory.resolve("backups");
        tier = Files.createDirectory(directory.resolve("tier"));
        run(0, "key-file", "create", directory.resolve("keys.json"));
        settings = new HashMap<>(Map.of(
                "tier.location",
                tier.toString(),
                "tier.encryption.key-file",
                directory.resolve("keys.json").toString(),
                "tier.interval",
                "20ms",
                "tier.max-delay",
                "50ms",
                "wal.segment-size",
                "16MiB"));
        settings.put("storage.keep-deleted", "0s"); // RecoveryGuideTest covers deletions that can be undone
        source = new Members(1);
        walnut = Walnut.connect(source.endpoints());
    }

    private void start(String deleteDelay) throws Exception {
        settings.put("tier.delete-delay", deleteDelay);
        source.start(1, source.config(1, "test", directory.resolve("n1"), settings));

        walnut.createLog("orders");
    }

    @AfterEach
    void stop() {
        walnut.close();
        source.close();
    }

    private Record randomRecord(int bytes) {
        byte[] value = new byte[bytes];
        random.nextBytes(value);
        return Record.of(value);
    }

    /** Appends records, and has them archived together. */
    private void archive(Walnut client, int count, int bytes) throws InterruptedException {
        client.alter("orders", LogSettings.KEEP_ALL);
        for (int i = 0; i < count; i++) {
            client.append("orders", randomRecord(bytes));
        }
        long end = client.alter("orders", LogSettings.UNCHANGED.withKeepLocal(Duration.ofMillis(1)))
                .log()
                .endOffset();
        await("the log is archived", () -> client.details("orders").archivedEndOffset() == end);
    }

    private JsonNode backUp() throws IOException {
        return json("backup", "create", backups, "--endpoints", source.endpoints(), "--keep-entries=0s");
    }

    private String restore(int exitCode, Members target, Map<String, String> keys, String... more) {
        List<Object> arguments = new ArrayList<>(
                List.of("restore", backups, "--dir", directory.resolve("restored"), "--peers", target.peers()));
        keys.forEach((key, value) -> arguments.add("--set=" + key + "=" + value));
        arguments.addAll(List.of(more));
        return run(exitCode, arguments.toArray());
    }

    /** Returns the folder with the packs of the new cluster. */
    private Path restoreAndStart(Members target, String... more) throws Exception {
        JsonNode restored = new ObjectMapper().readTree(restore(0, target, settings, more));
        int n = 0;
        for (JsonNode file : restored.get("files")) {
            target.start(++n, NodeConfig.load(Path.of(file.asText()), Map.of(), Map.of()));
        }
        target.awaitReady();
        return tier.resolve("packs", restored.get("cluster").asText());
    }

    private static List<Path> filesIn(Path folder) {
        return Stream.of(folder.toFile().list()).sorted().map(folder::resolve).toList();
    }

    @Test
    void packsAreCopiedOnceAndOutliveTheirStore() throws Exception {
        start("1h");
        archive(walnut, 5, 1_000_000);
        List<String> records = content(walnut, "orders");
        assertThat(backUp().get("copied_bytes").asLong()).isGreaterThan(5_000_000);
        walnut.commitCursor("orders", "billing", 1);
        DurableFiles.deleteTree(tier.resolve("packs"));
        backUp(); // would fail if it read a pack again
        run(0, "backup", "prune", backups, "--keep=1");
        run(0, "backup", "verify", backups);
        source.stopAll();

        try (Members target = new Members(3);
                Walnut client = Walnut.connect(target.endpoints())) {
            assertThat(restore(1, target, Map.of("wal.segment-size", "16MiB"))).contains("--set tier.location");
            assertThat(directory.resolve("restored")).doesNotExist();
            Path own = restoreAndStart(target);
            target.stop(1);
            assertThat(content(client, "orders")).isEqualTo(records);

            run(0, "backup", "restore-log", backups, "orders", "--as=again", "--endpoints", target.endpoints());
            await("the new log is archived", () -> client.details("again").archivedEndOffset() == 5);
            assertThat(content(client, "again")).isEqualTo(records);
            run(
                    0,
                    "backup",
                    "restore-log",
                    backups,
                    "orders",
                    "--as=rest",
                    "--skip-to=3",
                    "--endpoints",
                    target.endpoints());
            assertThat(content(client, "rest")).isEqualTo(records.subList(3, 5));
            assertThat(filesIn(tier.resolve("packs"))).containsExactly(own);
        }
    }

    @Test
    void aPlaintextBackupOfAnEncryptedArchiveWarns() throws Exception {
        start("1h");
        assertThat(warningsOfBackup(backups)).contains("this backup is plaintext", "--key-file");
        assertThat(warningsOfBackup(directory.resolve("encrypted"), "--key-file", directory.resolve("keys.json")))
                .isEmpty();
    }

    private String warningsOfBackup(Object... arguments) {
        var err = new StringWriter();
        run(
                0,
                err,
                Stream.concat(Stream.of("backup", "create", "--endpoints", source.endpoints()), Stream.of(arguments))
                        .toArray());
        return err.toString();
    }

    @Test
    void aRestoredClusterAndItsSourceShareALocationButNoObject() throws Exception {
        start("100ms");
        archive(walnut, 1, 1000);
        List<String> records = content(walnut, "orders");
        Path original = filesIn(tier.resolve("packs")).getFirst();
        List<Path> packs = filesIn(original);
        backUp();

        try (Members target = new Members(1);
                Walnut client = Walnut.connect(target.endpoints())) {
            Path own = restoreAndStart(target);
            assertThat(content(client, "orders")).isEqualTo(records);
            client.delete("orders");
            await("the copies are deleted", () -> filesIn(own).isEmpty());
        }
        assertThat(filesIn(original)).isEqualTo(packs).isNotEmpty();

        Path clone = directory.resolve("clone");
        String endpoints = json(
                        "cluster",
                        "clone",
                        clone,
                        "--nodes=2",
                        "--endpoints",
                        source.endpoints(),
                        "--set=wal.segment-size=16MiB")
                .get("endpoints")
                .asText();
        walnut.delete("orders");
        await("the originals are deleted", () -> filesIn(original).isEmpty());
        try (Members copy = new Members(2);
                Walnut client = Walnut.connect(endpoints)) {
            for (int n = 1; n <= 2; n++) {
                copy.start(n, NodeConfig.load(clone.resolve("n" + n, "walnut.yaml"), Map.of(), Map.of()));
            }
            assertThat(content(client, "orders")).isEqualTo(records);
        }
    }

    @Test
    void aPointBetweenBackupsGetsAPackThatNeitherOfThemUses() throws Exception {
        start("1h");
        backUp();
        walnut.createLog("local");
        walnut.append("local", randomRecord(900_000)); // keeps the segment with the following entries
        archive(walnut, 1, 1000);
        List<String> records = content(walnut, "orders");
        walnut.commitCursor("orders", "billing", 1);
        long index = walnut.status().appliedIndex();
        walnut.delete("orders");
        backUp();
        source.stopAll();
        DurableFiles.deleteTree(tier.resolve("packs"));

        try (Members target = new Members(1);
                Walnut client = Walnut.connect(target.endpoints())) {
            assertThat(restoreAndStart(target, "--to-index=" + index)).isNotEmptyDirectory();
            assertThat(content(client, "orders")).isEqualTo(records);
        }
        try (Members untiered = new Members(1);
                Walnut client = Walnut.connect(untiered.endpoints())) {
            untiered.startAll(directory.resolve("untiered"));
            run(0, "backup", "restore-log", backups, "orders", "--as=orders", "--endpoints", untiered.endpoints());
            assertThat(content(client, "orders")).isEqualTo(records);
        }
    }

    /** Without the first pack, the replay archives nothing, and so does not keep the log after its deletion, as the last backup does. */
    @Test
    void aDeletedLogReturnsAlthoughItsReplayLacksAPack() throws Exception {
        start("1h");
        backUp();
        walnut.createLog("local");
        walnut.append("local", randomRecord(900_000)); // keeps the segment with the following entries
        archive(walnut, 3, 500_000); // too much to be merged into the next pack
        Path first = filesIn(filesIn(tier.resolve("packs")).getFirst()).getFirst();
        archive(walnut, 1, 1000);
        walnut.trim("orders", 3);
        Files.delete(first);
        List<String> records = content(walnut, "orders");
        walnut.delete("orders");
        backUp();

        restoreLog(0, "orders", "--as=again");

        assertThat(content(walnut, "again")).hasSize(1).isEqualTo(records);
    }

    @Test
    void aReplayRefusesWhatTheClusterHasRefusedBecauseOfAPackThatIsGone() throws Exception {
        start("100ms");
        backUp();
        walnut.createLog("local");
        walnut.append("local", randomRecord(900_000)); // keeps the segment with the following entries
        archive(walnut, 1, 1000);
        walnut.alter("orders", LogSettings.KEEP_ALL);
        assertThatThrownBy(() -> walnut.alter("orders", LogSettings.UNCHANGED.withCompactByKey(true)))
                .hasMessageContaining("archived records");
        walnut.append("orders", randomRecord(10)); // a compacted log would refuse a record without a key
        List<String> records = content(walnut, "orders");
        long index = walnut.status().appliedIndex();
        walnut.trim("orders", 2);
        Path folder = filesIn(tier.resolve("packs")).getFirst();
        await("the pack is deleted", () -> filesIn(folder).isEmpty());
        backUp();

        restoreLog(0, "orders", "--as=again", "--to-index=" + index);
        assertThat(content(walnut, "again")).isEqualTo(records);
        assertThat(walnut.details("again").settings().compactByKey()).isFalse();
    }

    @Test
    void aCopyKeepsTheOrderOfAKeyInArchivedAndLocalPartitions() throws Exception {
        start("1h");
        walnut.partitioned("events").create(3, LogSettings.KEEP_ALL.withIndexKeys(true));
        Record event = Record.of(new byte[] {'k'}, new byte[1]);
        for (List<Integer> order : List.of(List.of(2, 1, 0), List.of(0, 1, 2), List.of(1, 2, 0))) {
            walnut.appendAll(order.stream()
                    .map(number -> LogAppend.to("events/" + number, event))
                    .toList());
        }
        List<String> history = RestoreLogTest.history(walnut, "events", "k");
        for (String partition : List.of("events/0", "events/1")) {
            walnut.alter(partition, LogSettings.UNCHANGED.withKeepLocal(Duration.ofMillis(1)));
            await("the partition is archived", () -> walnut.details(partition).archivedEndOffset() == 3);
        }
        backUp();

        restoreLog(0, "events", "--as=again");

        assertThat(RestoreLogTest.history(walnut, "again", "k")).hasSize(9).isEqualTo(history);
        assertThat(restoreLog(1, "events/0", "--as=one-by-one/0")).contains("in the same millisecond");
    }

    private String restoreLog(int exitCode, String log, String... more) {
        return run(
                exitCode,
                Stream.concat(
                                Stream.of("backup", "restore-log", backups, log, "--endpoints", source.endpoints()),
                                Stream.of(more))
                        .toArray());
    }

    /** The cleaner removes only the dead entries that follow a live one. Earlier ones are deleted at a time that a test cannot control. */
    private void startWithAnOldRecord() throws Exception {
        start("1h");
        walnut.createLog("old");
        walnut.append("old", randomRecord(1));
    }

    /** Makes the node give up the entries that no log needs. */
    private void dropDeadEntries() {
        run(0, "cluster", "snapshot", "--endpoints", source.endpoints());
        walnut.createLog("later"); // the segment with the last entry always stays
        run(0, "cluster", "snapshot", "--endpoints", source.endpoints());
        run(0, "cluster", "clean", "--endpoints", source.endpoints());
    }

    @Test
    void aRestoredClusterDoesNotOfferADeletedLogWhosePacksItLacks() throws Exception {
        startWithAnOldRecord();
        archive(walnut, 3, 500_000);
        walnut.delete("orders");
        dropDeadEntries();
        backUp();
        Path later = directory.resolve("later");

        try (Members target = new Members(1)) {
            restoreAndStart(target);
            run(0, "backup", "create", later, "--endpoints", target.endpoints());

            assertThat(run(
                            1,
                            "backup",
                            "restore-log",
                            later,
                            "orders",
                            "--as=again",
                            "--endpoints",
                            target.endpoints()))
                    .contains("no backup has a log 'orders'");
            run(0, "backup", "restore-log", backups, "orders", "--as=again", "--endpoints", target.endpoints());
        }
    }

    @Test
    void aDeletedArchivedLogReturnsWholeAlthoughItsEntriesAreGone() throws Exception {
        startWithAnOldRecord();
        backUp();
        archive(walnut, 3, 500_000);
        walnut.alter("orders", LogSettings.UNCHANGED.withKeepLocal(Duration.ofHours(6)));
        walnut.append("orders", randomRecord(1000));
        walnut.commitCursor("orders", "billing", 2);
        List<String> records = content(walnut, "orders");
        walnut.delete("orders");
        dropDeadEntries();
        backUp();

        restoreLog(0, "orders", "--as=again");

        assertThat(content(walnut, "again")).isEqualTo(records);
        assertThat(walnut.cursor("again", "billing")).hasValue(2);
        walnut.createLog("orders");
        backUp();
        assertThat(restoreLog(1, "orders", "--as=orders")).contains("--deleted");
        restoreLog(0, "orders", "--as=orders", "--deleted");
        assertThat(content(walnut, "orders")).isEqualTo(records);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aDeletedArchivedTopicWhoseEntriesAreGoneReturnsPartitionByPartition(boolean hasEarlierBackup)
            throws Exception {
        startWithAnOldRecord();
        walnut.partitioned("events").create(2, LogSettings.KEEP_ALL.withKeepLocal(Duration.ofMillis(1)));
        if (hasEarlierBackup) {
            backUp();
        }
        List<List<String>> records = new ArrayList<>();
        for (String partition : List.of("events/0", "events/1")) {
            walnut.append(partition, randomRecord(900_000));
            await("the partition is archived", () -> walnut.details(partition).archivedEndOffset() == 1);
            records.add(content(walnut, partition));
        }
        walnut.partitioned("events").delete();
        dropDeadEntries();
        String index = backUp().get("index").asText();
        String[] advice = {"2 of its deleted partitions", "'events/0'", "--deleted --to-index "};

        assertThat(restoreLog(1, "events", "--as=again")).contains(advice).contains("--deleted --to-index " + index);
        assertThat(restoreLog(1, "events", "--as=again", "--to-index", index)).contains(advice);
        walnut.partitioned("events").create(1, LogSettings.KEEP_ALL);
        backUp();
        assertThat(restoreLog(1, "events", "--as=again")).contains("and a new one of that name");
        assertThat(restoreLog(1, "events", "--as=again", "--deleted")).contains(advice);

        for (int number = 0; number < 2; number++) {
            restoreLog(0, "events/" + number, "--as=again/" + number, "--deleted", "--to-index", index);
            assertThat(content(walnut, "again/" + number)).isEqualTo(records.get(number));
        }
    }

    @Test
    void aLogWhoseLastRecordsAreGoneIsRestoredOnlyOnRequest() throws Exception {
        startWithAnOldRecord();
        walnut.append("orders", randomRecord(10));
        String index = backUp().get("index").asText();
        walnut.append("orders", randomRecord(900_000));
        walnut.delete("orders");
        dropDeadEntries();
        backUp();

        assertThat(restoreLog(1, "orders", "--as=again")).contains("up to offset 1", "--to-index");

        assertThat(walnut.list("again")).isEmpty();
        restoreLog(0, "orders", "--as=again", "--to-index", index);
    }

    @Test
    void aNodeWithoutAStoreForgetsDeletedLogs() throws Exception {
        start("1h");
        archive(walnut, 1, 1000);
        walnut.alter("orders", LogSettings.KEEP_ALL);
        walnut.append("orders", randomRecord(1000));
        walnut.delete("orders");
        source.stopAll();

        source.start(1, source.config(1, "test", directory.resolve("n1"), Map.of()));

        source.awaitReady();
        await(
                "the WAL is released",
                () -> walnut.status()
                        .disk()
                        .filter(disk -> disk.oldestLog().isEmpty())
                        .isPresent());
    }

    /** Archives four records in two packs, and returns the files. */
    private List<Path> twoPacks() throws InterruptedException {
        archive(walnut, 3, 500_000);
        archive(walnut, 1, 1000);
        return filesIn(filesIn(tier.resolve("packs")).getFirst());
    }

    private ObjectStore openTier() throws Exception {
        return ObjectStores.open(
                source.config(1, "test", directory, settings).tierStore().orElseThrow());
    }

    private String restorePacks(int exitCode, String... more) {
        List<Object> arguments = new ArrayList<>(List.of(
                "backup",
                "restore-packs",
                backups,
                "--endpoints",
                source.endpoints(),
                "--set=node.id=n1",
                "--set=node.data-dir=" + directory,
                "--set=node.bind-host=127.0.0.1",
                "--set=cluster.id=test",
                "--set=cluster.peers=" + source.peers()));
        settings.forEach((key, value) -> arguments.add("--set=" + key + "=" + value));
        arguments.addAll(List.of(more));
        return run(exitCode, arguments.toArray());
    }

    @Test
    void aLostPackMakesBackupsIncompleteButSavesAllOtherRecords() throws Exception {
        start("1h");
        backUp();
        String name = tier.relativize(twoPacks().getLast()).toString();
        walnut.createLog("local");
        walnut.append("local", randomRecord(10));
        try (ObjectStore store = openTier();
                Members target = new Members(1);
                Walnut client = Walnut.connect(target.endpoints())) {
            byte[] pack = store.get(name).orElseThrow();
            store.put(name, new byte[pack.length]);
            assertThat(run(7, "backup", "create", backups, "--endpoints", source.endpoints()))
                    .contains("the archive is damaged", name);
            store.delete(name);
            assertThat(run(7, "backup", "create", backups, "--endpoints", source.endpoints()))
                    .contains("the archive is damaged", name);

            assertThat(run(7, "backup", "verify", backups)).contains("\"incomplete\"");
            assertThat(json("backup", "prune", backups, "--keep=1").get("kept").asInt())
                    .isEqualTo(3);
            assertThat(restorePacks(1, "--set=cluster.id=other")).contains("is for the cluster 'other'");
            assertThat(restorePacks(7)).contains(name, "lost");
            assertThat(run(
                            7,
                            "backup",
                            "restore-log",
                            backups,
                            "orders",
                            "--as=again",
                            "--endpoints",
                            source.endpoints()))
                    .contains("--skip-to 4");
            assertThat(restore(7, target, settings)).contains(name, "--allow-incomplete");
            restoreAndStart(target, "--allow-incomplete");
            assertThat(content(client, "local")).isEqualTo(content(walnut, "local"));

            store.put(name, pack);
        }
        backUp();
        run(0, "backup", "verify", backups);
        assertThat(json("backup", "prune", backups, "--keep=1").get("kept").asInt())
                .isOne();
    }

    @Test
    void aDamagedPackInTheBackupsCostsOnlyItsRecords() throws Exception {
        start("1h");
        Path damaged = backups.resolve("archived").resolve(twoPacks().getLast().getFileName());
        walnut.createLog("local");
        walnut.append("local", randomRecord(10));
        backUp();
        Files.write(damaged, new byte[(int) Files.size(damaged)]);

        try (Members target = new Members(1);
                Walnut client = Walnut.connect(target.endpoints())) {
            assertThat(restore(7, target, settings)).contains("--allow-incomplete");
            assertThat(filesIn(restoreAndStart(target, "--allow-incomplete"))).hasSize(1);
            assertThat(content(client, "local")).isEqualTo(content(walnut, "local"));
        }
    }

    @Test
    void lostAndDamagedPacksArePutBackFromABackup() throws Exception {
        start("1h");
        List<Path> packs = twoPacks();
        backUp();
        Files.delete(packs.getFirst());
        Files.write(packs.getLast(), Arrays.copyOf(Files.readAllBytes(packs.getLast()), 500));
        run(0, "backup", "create", backups, "--endpoints", source.endpoints(), "--full");
        run(0, "backup", "prune", backups, "--keep=1");
        String first = tier.relativize(packs.getFirst()).toString();
        String last = tier.relativize(packs.getLast()).toString();

        assertThat(restorePacks(2, "other.pack")).contains("needs no pack");
        assertThat(restorePacks(1, "--set=tier.location=" + Files.createDirectory(directory.resolve("wrong"))))
                .contains("still cannot read");
        assertThat(restorePacks(0, first)).contains(first, "restored").doesNotContain(last);
        assertThat(restorePacks(0)).contains(last, "restored").doesNotContain(first);

        assertThat(content(walnut, "orders")).hasSize(4);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aFailedRestoreContinuesFromItsIntactCopies(boolean intact) throws Exception {
        start("1h");
        Path block = backups.resolve("archived").resolve(twoPacks().getLast().getFileName());
        backUp();
        byte[] pack = Files.readAllBytes(block);
        Files.write(block, new byte[pack.length]);
        run(7, "backup", "verify", backups);
        run(7, "backup", "restore-log", backups, "orders", "--as=again", "--endpoints", source.endpoints());
        tier = Files.createDirectory(directory.resolve("other"));
        settings.put("tier.location", tier.toString());

        try (Members target = new Members(1);
                Walnut client = Walnut.connect(target.endpoints())) {
            // The packs are copied in parallel, and the damaged one may fail before the other has begun.
            await("a copy is kept", () -> restore(7, target, settings).contains("continues from the copied packs"));
            Path copy = filesIn(filesIn(tier.resolve("packs")).getFirst()).getFirst();
            Path before = Files.createLink(directory.resolve("before"), copy);
            Path unfinished = Files.createFile(Path.of(copy + ".1.tmp"));
            if (!intact) {
                Files.write(copy, new byte[100]);
            }
            Files.write(block, pack);

            assertThat(restoreAndStart(target)).isEqualTo(copy.getParent());

            assertThat(Files.isSameFile(copy, before)).isEqualTo(intact);
            assertThat(unfinished).doesNotExist();
            assertThat(content(client, "orders")).isEqualTo(content(walnut, "orders"));
        }
    }

    @Test
    void anInterruptedBackupContinuesWithThePacksThatItLacks() throws Exception {
        start("1h");
        List<Path> packs = twoPacks();
        backUp();
        Files.delete(filesIn(backups.resolve("backups")).getFirst());
        Path first = backups.resolve("archived").resolve(packs.getFirst().getFileName());
        Path second = first.resolveSibling(packs.getLast().getFileName());
        Path before = Files.createLink(directory.resolve("before"), first);
        Path unfinished = Files.move(second, Path.of(second + ".1.tmp"));
        Path unneeded = Files.createFile(first.resolveSibling(new PackId(0, 1).fileName()));

        backUp();
        run(0, "backup", "prune", backups, "--keep=1");

        assertThat(Files.isSameFile(first, before)).isTrue();
        assertThat(filesIn(backups.resolve("archived")).toArray())
                .contains(first, second)
                .doesNotContain(unfinished, unneeded);
        run(0, "backup", "verify", backups);
        Files.delete(second);
        run(7, "backup", "verify", backups);
        run(7, "backup", "prune", backups, "--keep=1");
    }

    @Test
    void aPruneKeepsTheLastGoodBackup() throws Exception {
        start("1h");
        backUp();
        walnut.append("orders", Record.of("first order".getBytes(StandardCharsets.UTF_8)));
        backUp();
        BackupTest.damageBelow(backups);

        assertThat(run(7, "backup", "prune", backups, "--keep=1")).contains("does not match its hash");

        assertThat(json("backup", "ls", backups)).hasSize(2);
    }
}
