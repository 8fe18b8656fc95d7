package io.walnut.node;

import static io.walnut.node.LogContractTest.record;
import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.cli.backup.BackupCommand;
import io.walnut.cli.cluster.CloneCommand;
import io.walnut.cli.cluster.ClusterCommand;
import io.walnut.cli.group.GroupCommand;
import io.walnut.cli.keyfile.KeyFileCommand;
import io.walnut.cli.options.RootCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.cli.restore.RestoreCommand;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.RaftDirectories;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** The commands, against nodes in this process. */
@Tag("full")
class BackupTest {
    private static final String NEVER_STARTED = "n1=127.0.0.1:11001:11000";

    private Path directory;
    private Path backups;
    private Members source;
    private Walnut walnut;
    private int restores;

    @BeforeEach
    void start(@TempDir Path temporary) throws Exception {
        directory = temporary;
        backups = directory.resolve("backups");
        source = new Members(1);
        source.startAll(directory);
        walnut = Walnut.connect(source.endpoints());
        walnut.createLog("orders");
        walnut.append("orders", record("first order"));
    }

    @AfterEach
    void stop() {
        walnut.close();
        source.close();
    }

    /** Returns what the command has printed; after a failure, its errors too. */
    static String run(int exitCode, Object... arguments) {
        var err = new StringWriter();
        String out = run(exitCode, err, arguments);
        return exitCode == 0 ? out : out + err;
    }

    static String run(int exitCode, StringWriter err, Object[] arguments) {
        var out = new ByteArrayOutputStream();
        Terminal terminal = new Terminal(
                null, out, System.err, false, (endpoints, _) -> Walnut.builder().endpoints(endpoints), null, false);
        int code = RootCommand.with(
                        Terminal.system(),
                        new BackupCommand(terminal),
                        new RestoreCommand(),
                        new KeyFileCommand(terminal),
                        GroupCommand.withSubcommands(terminal),
                        ClusterCommand.withSubcommands(terminal))
                .setOut(new PrintWriter(out, true, UTF_8))
                .setErr(new PrintWriter(err))
                .execute(Stream.concat(
                                Stream.of("--output=json"), Stream.of(arguments).map(String::valueOf))
                        .toArray(String[]::new));
        assertThat(code).as("%s%s", out.toString(UTF_8), err).isEqualTo(exitCode);
        return out.toString(UTF_8);
    }

    static JsonNode json(Object... arguments) throws IOException {
        return new ObjectMapper().readTree(run(0, arguments));
    }

    private JsonNode create() throws IOException {
        return json("backup", "create", backups, "--endpoints", source.endpoints());
    }

    private void restore(Members target, String option) throws Exception {
        int n = 0;
        for (JsonNode file : json(
                        "restore",
                        backups,
                        "--dir",
                        directory.resolve("restored" + restores++),
                        "--peers",
                        target.peers(),
                        "--set=wal.segment-size=16MiB",
                        option)
                .get("files")) {
            target.start(++n, NodeConfig.load(Path.of(file.asText()), Map.of(), Map.of()));
        }
    }

    private List<String> restored(String option) throws Exception {
        try (Members target = new Members(1);
                Walnut client = Walnut.connect(target.endpoints())) {
            restore(target, option);
            return LogContractTest.values(client.read("orders", 0));
        }
    }

    private String refusedRestore(int exitCode, String option) {
        Path target = directory.resolve("refused");
        String text = run(
                exitCode,
                "restore",
                backups,
                "--dir",
                target,
                "--peers",
                NEVER_STARTED,
                "--set=wal.segment-size=16MiB",
                option);
        assertThat(target).doesNotExist();
        return text;
    }

    private static String only(JsonNode backup) {
        return "--backup=" + backup.get("id").asText();
    }

    /** Changes a letter of the first record in the file that has it, and returns the file. */
    static Path damageBelow(Path root) throws IOException {
        try (Stream<Path> files = Files.walk(root)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                int at = Files.readString(file, StandardCharsets.ISO_8859_1).indexOf("first order");
                if (at >= 0) {
                    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
                        channel.write(UTF_8.encode("g"), at);
                    }
                    return file;
                }
            }
        }
        throw new AssertionError("no file below " + root + " has the record");
    }

    @Test
    void anIncrementalBackupSurvivesAPruneAndBecomesALargerCluster() throws Exception {
        walnut.createLog("large");
        for (int i = 0; i < 5; i++) {
            walnut.append("large", Record.of(new byte[1_000_000]));
        }
        JsonNode first = create();
        walnut.append("orders", record("b"));
        walnut.log("orders").commitCursor("billing", 1);
        JsonNode second = create();
        assertThat(first.get("copied_bytes").asLong()).isGreaterThan(5_000_000);
        assertThat(second.get("copied_bytes").asLong()).isBetween(1L, 100_000L);

        Path foreign = Files.writeString(backups.resolve("blocks/notes.txt"), "not ours");
        assertThat(run(0, "backup", "prune", backups, "--keep=1", "--dry-run"))
                .contains(first.get("id").asText());
        assertThat(json("backup", "prune", backups, "--keep=1", "--keep-within=1d")
                        .get("kept")
                        .asInt())
                .isEqualTo(2);
        assertThat(json("backup", "prune", backups, "--keep=1")
                        .get("removed_blocks")
                        .asInt())
                .as("the old image")
                .isOne();
        assertThat(json("backup", "ls", backups).findValues("id")).containsExactly(second.get("id"));
        assertThat(foreign).exists();
        run(0, "backup", "verify", backups);

        try (Members target = new Members(3);
                Walnut client = Walnut.connect(target.endpoints())) {
            restore(target, only(second));
            target.awaitReady();
            assertThat(run(1, "backup", "create", backups, "--endpoints", target.endpoints()))
                    .contains("has backups of cluster test");
            Path own = directory.resolve("own");
            run(0, "backup", "create", own, "--endpoints", target.endpoints(), "--node=n1");
            target.stop(1);
            client.append("orders", record("c"));
            assertThat(LogContractTest.values(client.read("orders", 0))).containsExactly("first order", "b", "c");
            assertThat(client.cursor("orders", "billing")).hasValue(1);
            assertThat(json("backup", "create", own, "--endpoints", target.endpoints())
                            .get("node")
                            .asText())
                    .isIn("n2", "n3");
        }
    }

    @Test
    void aRestoreStopsAtAnIndexOrATimeAndUndoesARemoval() throws Exception {
        long early = json("cluster", "snapshot", "--endpoints", source.endpoints())
                .at("/0/index")
                .asLong();
        assertThat(walnut.status().snapshotIndex()).isEqualTo(early);
        walnut.append("orders", record("b"));
        create();
        Instant afterB = pass(Instant.now().plusMillis(1));
        run(0, "backup", "create", backups, "--endpoints", source.endpoints(), "--allow-stale");
        assertThat(refusedRestore(1, "--to-time=" + afterB)).contains("no backup is known to reach");
        Instant afterC = pass(walnut.append("orders", record("c")).timestamp());
        Instant afterD = pass(walnut.append("orders", record("d")).timestamp());
        run(
                0,
                "cluster",
                "snapshot",
                "--endpoints",
                source.endpoints()); // the next snapshot needs no segment before this
        walnut.delete("orders");
        long last = create().get("index").asLong();

        assertThat(restored("--to-index=" + early)).containsExactly("first order");
        assertThat(restored("--to-time=" + afterB)).containsExactly("first order", "b");
        assertThat(restored("--to-time=" + afterC)).containsExactly("first order", "b", "c");
        assertThat(restored("--to-time=" + afterD)).containsExactly("first order", "b", "c", "d");
        assertThat(refusedRestore(1, "--to-index=" + (last + 1))).contains("no backup is known to reach");
        assertThat(refusedRestore(1, "--to-time=2001-01-01")).contains("had no logs");
    }

    /** Restarts the node so that it switches to index files at 40 batches. */
    private void restartWithIndexFiles() throws Exception {
        source.stop(1);
        source.start(1, source.config(1, "test", directory.resolve("n1"), Map.of("index.heap-batches", "10")));
        source.awaitReady();
    }

    /** Appends single records until the log has so many, and returns the time of the last. */
    private Instant appendUpTo(int records) throws InterruptedException {
        Instant last = Instant.EPOCH;
        for (long offset = walnut.describe("orders").endOffset(); offset < records; offset++) {
            last = walnut.append("orders", record("order " + offset)).timestamp();
        }
        return pass(last);
    }

    private void awaitIndexFile() throws InterruptedException {
        walnut.createLog("filler");
        MemberIndexFiles.appendUntilInUse(directory.resolve("n1"), () -> walnut.append("filler", record("x")));
    }

    private void deleteLogsAndIndexFiles() throws InterruptedException {
        walnut.delete("orders");
        walnut.delete("filler");
        walnut.listDeleted("").forEach(walnut::purge);
        Path data = directory.resolve("n1");
        await("the index files are deleted", () -> MemberIndexFiles.in(data).isEmpty());
    }

    private static List<String> orders(int count) {
        return IntStream.range(0, count)
                .mapToObj(offset -> offset == 0 ? "first order" : "order " + offset)
                .toList();
    }

    private String description(JsonNode backup) throws IOException {
        return Files.readString(backups.resolve("backups", backup.get("id").asText()));
    }

    private List<JsonNode> indexFiles(JsonNode backup) throws IOException {
        return new ObjectMapper()
                .readTree(description(backup).lines().toList().getLast())
                .get("files")
                .valueStream()
                .filter(stored -> stored.at("/file/name").asText().endsWith(".batches"))
                .toList();
    }

    private Path firstBlock(JsonNode stored) {
        return backups.resolve("blocks", stored.at("/blocks/0").asText());
    }

    @Test
    void indexFilesAreBackedUpOnceVerifiedAndPruned() throws Exception {
        restartWithIndexFiles();
        appendUpTo(45);
        awaitIndexFile();
        JsonNode first = create();
        assertThat(description(first)).startsWith("walnut-backup 4 ");

        List<JsonNode> files = indexFiles(first);
        Path block = firstBlock(files.getFirst());
        byte[] intact = Files.readAllBytes(block);
        Files.write(block, new byte[intact.length]);
        appendUpTo(46);
        JsonNode second = create();
        assertThat(indexFiles(second)).contains(files.getFirst());
        assertThat(run(7, "backup", "verify", backups))
                .as("the block was not stored again")
                .contains(block.getFileName() + " does not match its hash");
        assertThat(refusedRestore(7, only(second))).contains("nothing was restored");

        Files.write(block, intact);
        run(0, "backup", "prune", backups, "--keep=1");
        run(0, "backup", "verify", backups);
        assertThat(restored(only(second))).isEqualTo(orders(46));

        deleteLogsAndIndexFiles();
        assertThat(indexFiles(create())).isEmpty();
        run(0, "backup", "prune", backups, "--keep=1");
        assertThat(block).doesNotExist();
    }

    @Test
    void aRestoreReplaysAcrossTheSwitchToIndexFilesAndOnTopOfThem() throws Exception {
        restartWithIndexFiles();
        assertThat(indexFiles(create())).isEmpty();
        Instant beforeSwitch = appendUpTo(20);
        appendUpTo(45);
        awaitIndexFile();
        Instant afterSwitch = appendUpTo(50);
        long index = walnut.status().appliedIndex();
        appendUpTo(55);
        assertThat(indexFiles(create())).isNotEmpty();
        Instant onTop = appendUpTo(70);
        walnut.trim("orders", 60);
        appendUpTo(71);
        create();

        assertThat(restored("--to-time=" + beforeSwitch)).isEqualTo(orders(20));
        assertThat(restored("--to-time=" + afterSwitch)).isEqualTo(orders(50));
        assertThat(restored("--to-index=" + index)).isEqualTo(orders(50));
        assertThat(restored("--to-time=" + onTop)).isEqualTo(orders(70));
    }

    @Test
    void aCloneKeepsTheIndexFilesThatTheOriginalDeletes() throws Exception {
        restartWithIndexFiles();
        appendUpTo(45);
        awaitIndexFile();
        Path clone = directory.resolve("clone");
        String endpoints = json(
                        "cluster",
                        "clone",
                        clone,
                        "--nodes=1",
                        "--endpoints",
                        source.endpoints(),
                        "--set=wal.segment-size=16MiB")
                .get("endpoints")
                .asText();
        deleteLogsAndIndexFiles();

        assertThat(MemberIndexFiles.in(clone.resolve("n1/data"))).isNotEmpty();
        try (Members copy = new Members(1);
                Walnut client = Walnut.connect(endpoints)) {
            copy.start(1, NodeConfig.load(clone.resolve("n1/walnut.yaml"), Map.of(), Map.of()));
            assertThat(LogContractTest.values(client.read("orders", 0))).isEqualTo(orders(45));
        }
    }

    private static Instant pass(Instant time) throws InterruptedException {
        await("the clock moves", () -> Instant.now().isAfter(time.plusMillis(1)));
        return time;
    }

    @Test
    void damageInABackupIsFoundNeverRestoredAndCuredByAFullBackup() throws Exception {
        JsonNode first = create();
        Path block = damageBelow(backups);
        assertThat(run(7, "backup", "verify", backups)).contains(block.getFileName() + " does not match its hash");
        assertThat(refusedRestore(7, only(first))).contains("nothing was restored");
        run(0, "backup", "create", backups, "--endpoints", source.endpoints(), "--full");
        run(0, "backup", "verify", backups);

        Files.delete(block);
        assertThat(run(7, "backup", "verify", backups)).contains("is missing");
        assertThat(run(7, "backup", "prune", backups, "--keep=1")).contains("lacks blocks");
        create();
        run(0, "backup", "verify", backups);

        Path description = backups.resolve("backups", first.get("id").asText());
        String text = Files.readString(description);
        Files.writeString(description, text.replace("n1", "n2"));
        assertThat(run(7, "backup", "ls", backups)).contains("does not match its checksum");
        Files.writeString(description, text.replace("walnut-backup 4", "walnut-backup 6"));
        assertThat(refusedRestore(1, only(first))).contains("use a newer Walnut");
    }

    @Test
    void damageAtTheNodeGetsIntoNoBackup() throws Exception {
        damageBelow(directory.resolve("n1/raft"));
        assertThat(run(7, "backup", "create", backups, "--endpoints", source.endpoints()))
                .contains("is damaged");
        try (Walnut brief = Walnut.builder()
                .endpoints(source.endpoints())
                .deadline(Duration.ofMillis(200))
                .build()) {
            await("the node knows of the damage", () -> {
                assertThatThrownBy(() -> LogContractTest.values(brief.read("orders", 0)))
                        .isInstanceOf(WalnutException.class);
                return walnut.status().damagedPlaces() > 0;
            });
        }
        // A clone reads no records, so only the node can refuse.
        assertThat(run(7, "cluster", "clone", directory.resolve("clone"), "--endpoints", source.endpoints()))
                .contains("its log lacks entries");
        assertThat(json("backup", "ls", backups)).isEmpty();
    }

    @Test
    void aNewClusterWithTheSameIdIsNotTakenForTheOldOne() throws Exception {
        long old = create().get("index").asLong();
        Path own = directory.resolve("own");
        try (Members other = new Members(1);
                Walnut client = Walnut.connect(other.endpoints())) {
            other.startAll(directory.resolve("other"));
            for (long i = 0; i <= old + 2; i++) {
                client.createLog("log" + i);
            }
            List<Path> before = filesBelow(backups);
            assertThat(run(1, "backup", "create", backups, "--endpoints", other.endpoints()))
                    .contains("another cluster with the id test");
            assertThat(filesBelow(backups)).isEqualTo(before);
            assertThat(other.node(1)
                            .member()
                            .logs()
                            .pages()
                            .state()
                            .backups()
                            .keptFrom(System.currentTimeMillis() + 60_000))
                    .as("the first entry that is kept for a backup")
                    .isEqualTo(Long.MAX_VALUE);
            String id = json("backup", "create", own, "--endpoints", other.endpoints())
                    .get("id")
                    .asText();
            Files.copy(own.resolve("backups", id), backups.resolve("backups", id));
        }
        assertThat(refusedRestore(1, "--to-index=" + (old + 1))).contains("come from different clusters");
    }

    @Test
    void aMemberWithANewDiskDoesNotCostThePointsSinceTheLastBackup() throws Exception {
        try (Members three = new Members(3).with("wal.segment-size", "16MiB");
                Walnut client = Walnut.connect(three.endpoint(1) + "," + three.endpoint(2))) {
            three.startAll(directory.resolve("three"));
            String at = "--endpoints=" + three.endpoint(1) + "," + three.endpoint(2);
            client.createLog("large");
            Runnable fillAndTrim = () -> {
                IntStream.range(0, 40).forEach(_ -> client.append("large", Record.of(new byte[900_000])));
                client.trim("large", client.describe("large").endOffset());
                for (int i = 0; i < 3; i++) {
                    client.append("large", record("small"));
                    run(0, "cluster", "snapshot", at);
                }
                run(0, "cluster", "clean", at);
            };
            fillAndTrim.run();
            await("a new member needs a snapshot", () -> {
                client.append("large", record("small"));
                run(0, "cluster", "snapshot", at);
                return Stream.of(1, 2)
                        .allMatch(n -> three.metric(n, "walnut_wal_start_lsn").orElse(0) > 0);
            });
            run(0, "backup", "create", backups, at, "--node=n3");
            long point = client.status().commitIndex() + 10;
            fillAndTrim.run();
            three.stop(3);
            three.start(3, three.config(3, directory.resolve("new"), Map.of("cluster.join", "always")));
            three.awaitReady();

            assertThat(json("backup", "create", backups, at).get("node").asText())
                    .isNotEqualTo("n3");
            run(0, "backup", "restore-log", backups, "large", "--as=back", "--to-index=" + point, at);
        }
    }

    @Test
    void aRefusedClusterDoesNotAddItsKeyToTheLocation() throws Exception {
        Path keys = directory.resolve("keys.json");
        run(0, "key-file", "create", keys);
        run(0, "backup", "create", backups, "--endpoints", source.endpoints(), "--key-file", keys);
        Path rotated = Files.copy(keys, directory.resolve("rotated.json"));
        run(0, "key-file", "rotate", rotated);
        try (Members other = new Members(1)) {
            other.startAll(directory.resolve("other"));
            assertThat(run(1, "backup", "create", backups, "--endpoints", other.endpoints(), "--key-file", rotated))
                    .contains("another cluster");
        }
        run(0, "backup", "create", backups, "--endpoints", source.endpoints(), "--key-file", keys);
    }

    private static List<Path> filesBelow(Path root) throws IOException {
        try (Stream<Path> paths = Files.walk(root)) {
            return paths.filter(Files::isRegularFile).sorted().toList();
        }
    }

    @Test
    void aCloneSharesTheSegmentsAndGoesItsOwnWay() throws Exception {
        Path clone = directory.resolve("clone");
        String endpoints = json(
                        "cluster", "clone", clone, "--endpoints", source.endpoints(), "--set=wal.segment-size=16MiB")
                .get("endpoints")
                .asText();
        assertThat(inodes(clone.resolve("n3"))).containsAnyElementsOf(inodes(directory.resolve("n1")));
        try (Members copy = new Members(3);
                Walnut client = Walnut.connect(endpoints)) {
            for (int n = 2; n <= 3; n++) {
                copy.start(n, NodeConfig.load(clone.resolve("n" + n, "walnut.yaml"), Map.of(), Map.of()));
            }
            client.append("orders", record("clone"));
            walnut.append("orders", record("original"));
            assertThat(LogContractTest.values(client.read("orders", 0))).containsExactly("first order", "clone");
            assertThat(LogContractTest.values(walnut.read("orders", 0))).containsExactly("first order", "original");
        }
    }

    private static List<Object> inodes(Path root) throws IOException {
        Path raft = Files.exists(root.resolve("data")) ? root.resolve("data/raft") : root.resolve("raft");
        List<Object> found = new ArrayList<>();
        try (Stream<Path> files =
                Files.walk(raft.resolve(RaftDirectories.in(raft).getFirst().toString(), "snapshots"))) {
            for (Path file : files.toList()) {
                found.add(Files.getAttribute(file, "fileKey"));
            }
        }
        return found;
    }

    @Test
    void aRestoreWithTlsButWithoutRightsSaysSo() throws IOException {
        JsonNode _ = create();
        var err = new StringWriter();
        Object[] restore = {
            "restore",
            backups,
            "--dir",
            directory.resolve("open"),
            "--peers",
            NEVER_STARTED,
            "--set=wal.segment-size=16MiB",
            "--set=tls.dir=certs"
        };
        String _ = run(0, err, restore);
        assertThat(err.toString()).contains("access.file is not set");
    }

    @Test
    void otherUsersCannotReadBackupsRestoredDataOrClones() throws IOException {
        FileModes.createShared(backups);
        create();
        assertThat(FileModes.sharedBelow(backups)).isEmpty();

        Path volume = FileModes.createShared(directory.resolve("volume"));
        run(0, "restore", backups, "--dir", volume, "--peers", NEVER_STARTED, "--set=wal.segment-size=16MiB");
        assertThat(FileModes.sharedBelow(volume)).isEmpty();

        Path clone = volume.resolve("clone");
        run(0, "cluster", "clone", clone, "--nodes=1", "--endpoints", source.endpoints());
        assertThat(FileModes.isPrivate(clone)).isTrue();
    }

    @Test
    void anInterruptedCloneLeavesNoDirectory() throws Exception {
        Path clone = directory.resolve("clone");
        Thread command = Thread.currentThread();
        Terminal terminal = new Terminal(
                null,
                new ByteArrayOutputStream(),
                System.err,
                false,
                (endpoints, _) -> Walnut.builder().endpoints(endpoints),
                null,
                false);
        var interruptedAtTheFirstMember = new CloneCommand(terminal, (config, raft) -> {
            command.interrupt();
            return Node.options(config, raft);
        });
        int code = RootCommand.with(
                        Terminal.system(),
                        new CommandLine(new ClusterCommand()).addSubcommand(interruptedAtTheFirstMember))
                .setErr(new PrintWriter(new StringWriter()))
                .execute("cluster", "clone", clone.toString(), "--nodes=1", "--endpoints", source.endpoints());

        assertThat(code).isNotZero();
        assertThat(clone).doesNotExist();
    }

    @Test
    void encryptedBackupsNeedTheirKeysAndSurviveARotation() throws Exception {
        String at = "--endpoints=" + source.endpoints();
        Path keys = directory.resolve("keys.json");
        String key = "--key-file=" + keys;
        String firstKey = json("key-file", "create", keys).at("/0/id").asText();
        Path outdated = Files.copy(keys, directory.resolve("outdated.json"));
        run(0, "backup", "create", backups, at, key);
        JsonNode staged = json("key-file", "rotate", keys, "--stage").get(1);
        assertThat(staged.get("primary").asBoolean()).isFalse();
        assertThat(run(2, "key-file", "use", keys, "1")).contains("has no key '1'", firstKey);
        run(0, "key-file", "use", keys, staged.get("id").asText());
        walnut.append("orders", record("b"));
        run(0, "backup", "create", backups, at, key);

        assertThatThrownBy(() -> damageBelow(backups)).hasMessageContaining("no file below");
        assertThat(run(1, "backup", "create", backups, at)).contains(firstKey, "--key-file");
        assertThat(run(1, "backup", "prune", backups, "--keep=1")).contains("--key-file");
        assertThat(run(1, "backup", "create", backups, at, "--key-file=" + outdated))
                .contains("encrypted with key " + staged.get("id").asText());
        assertThat(refusedRestore(1, "--key-file=" + outdated)).contains("has only the keys [" + firstKey + "]");
        assertThat(run(1, "backup", "ls", backups, "--key-file=" + directory.resolve("none")))
                .contains("cannot read the key file");
        DurableFiles.deleteTree(backups.resolve("keys")); // as by a copy that leaves out empty files
        assertThat(run(1, "backup", "create", backups, at)).contains("is encrypted", "--key-file");
        run(1, "backup", "create", backups, at, "--key-file=" + outdated);
        assertThat(backups.resolve("keys")).doesNotExist();
        assertThat(run(1, "backup", "prune", backups, "--keep=1")).contains("is encrypted", "--key-file");
        run(0, "backup", "prune", backups, "--keep=1", key);
        assertThat(restored(key)).containsExactly("first order", "b");

        Files.write(backups.resolve("blocks").toFile().listFiles()[0].toPath(), new byte[1], StandardOpenOption.APPEND);
        assertThat(run(7, "backup", "verify", backups, key)).contains("cannot be decrypted");

        Path plain = directory.resolve("plain");
        run(0, "backup", "create", plain, at);
        assertThat(run(1, "backup", "create", plain, at, key)).contains("is not encrypted");
        run(0, "backup", "verify", plain);
    }

    @Test
    void badInputChangesNothing() {
        String at = "--endpoints=" + source.endpoints();
        assertThat(run(1, "backup", "verify", directory)).contains("has no backups");
        assertThat(run(1, "backup", "verify", backups)).contains("does not exist");
        assertThat(run(2, "backup", "prune", backups, "--keep=0")).contains("expected 1 or more");
        assertThat(run(1, "backup", "ls", backups)).contains("does not exist");
        assertThat(run(1, "backup", "prune", backups, "--keep=1")).contains("does not exist");
        assertThat(run(2, "cluster", "clone", backups, at, "--port=65535")).contains("65535");
        assertThat(run(2, "backup", "create", backups, at, "--lock-for=1d")).contains("needs a location in S3");
        assertThat(run(2, "backup", "ls", backups, "--s3-credentials=auto")).contains("expected static");
        assertThat(run(2, "backup", "ls", "gs://bucket")).contains("expected a directory or s3://");
        assertThat(run(2, "cluster", "snapshot", at, "--node=n9")).contains("expected one of [n1]");
        assertThat(run(1, "restore", backups, "--dir", directory.resolve("n1"), "--peers", NEVER_STARTED))
                .contains("overwrites nothing");
        assertThat(run(1, "cluster", "clone", directory.resolve("n1"), at)).contains("name a new directory");
        assertThat(run(2, "cluster", "clone", backups, at, "--set=cluster.id=test"))
                .contains("its own identity");
        assertThat(run(2, "cluster", "clone", backups, at, "--set=limits.record-sise=1MiB"))
                .contains("did you mean");
        assertThat(directory.toFile().list()).containsExactly("n1");
    }
}
