package io.walnut.cli.takeover;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.ClusterMembers;
import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.Main;
import io.walnut.node.Node;
import io.walnut.node.StartException;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.EffectiveConfig;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.net.FreePorts;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.bootstrap.Promotion;
import io.walnut.node.raft.bootstrap.Takeover;
import io.walnut.wal.Wal;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Takeovers that are interrupted, repeated or mistaken. Each test gets a copy of one standby's directory. */
@Tag("full")
class TakeoverTest {
    private static final List<String> RECORDS = List.of("in the snapshot", "after the snapshot", "the last one");
    private static final List<Integer> PORTS = new ArrayList<>();

    @TempDir
    static Path original;

    @TempDir
    Path data;

    @BeforeAll
    static void runAStandby() throws Exception {
        PORTS.addAll(FreePorts.onLoopback(6));
        Map<String, String> voter = keys(0, original.resolve("voter"));
        voter.put("cluster.join", "never");
        try (Node _ = start(null, voter);
                Walnut walnut = Walnut.connect(endpoint(0))) {
            walnut.createLog("orders");
        }
        try (Node _ = start(null, keys(0, original.resolve("voter")));
                Node _ = start(null, keys(1, original.resolve("standby")));
                Walnut walnut = Walnut.connect(endpoint(0))) {
            new ClusterMembers(walnut).addStandby(ClusterMembers.Node.parse(peer(1)));
            walnut.createLog("filler");
            for (int i = 0; i < 100; i++) {
                walnut.append("filler", Record.of(new byte[1]));
            }
            for (String value : RECORDS) {
                long offset = walnut.append("orders", Record.of(value.getBytes(UTF_8)))
                        .firstOffset();
                long committed = walnut.status().commitIndex();
                await(
                        "the standby has the record",
                        () -> walnut.status(endpoint(1)).appliedIndex() >= committed);
                if (offset == 0) {
                    await("the standby has an index file", () -> hasIndexFile());
                    run(0, List.of("cluster", "snapshot", "--endpoints", endpoint(0)));
                }
            }
            assertThat(walnut.status(endpoint(1)).snapshotIndex()).isPositive();
        }
    }

    @BeforeEach
    void copyTheStandby() throws IOException {
        Path standby = original.resolve("standby");
        try (Stream<Path> files = Files.walk(standby)) {
            for (Path file : files.skip(1).toList()) {
                Files.copy(file, data.resolve(standby.relativize(file)));
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"1,", "2,was interrupted", "3,was interrupted", "4,has taken over"})
    void aTakeoverThatStoppedAfterAnyStepIsCompletedByTheNextOne(int done, @Nullable String refusal) throws Exception {
        EffectiveConfig standby = EffectiveConfig.load(null, Map.of(), keys(1, data));
        Takeover first = new Takeover(
                Node.options(standby.config(), data.resolve("raft")), written(), new TakeoverConfig(standby));
        for (Promotion.Step step : first.steps().subList(0, done)) {
            step.run();
        }
        if (refusal == null) {
            start(null, keys(1, data)).close();
        } else {
            assertThatThrownBy(() -> start(null, keys(1, data))).hasMessageContaining(refusal);
        }

        String report = takeOver(0, keys(1, data));

        assertThat(report).contains("up to index " + first.outcome().mark().index(), "with 2 logs.");
        assertThat(report.contains(first.outcome().group().toString()))
                .as("the first attempt counts")
                .isEqualTo(refusal != null);
        assertThat(data.resolve("raft").toFile().list()).hasSize(1);
        assertThat(recordsOfTheNewCluster()).isEqualTo(RECORDS);

        String edited = Files.readString(written()) + "# edited\n";
        Files.writeString(written(), edited);
        assertThat(takeOver(0, keys(1, data))).isEqualTo(report);
        assertThat(run(0, List.of("takeover", "--config", written().toString())))
                .isEqualTo(report);
        assertThat(written()).hasContent(edited);
    }

    @Test
    void aRecordThatTheStandbyDidNotKnowToBeCommittedIsKept() throws Exception {
        endTheLogWithTheLastRecord();
        takeOver(0, keys(1, data));
        assertThat(recordsOfTheNewCluster()).isEqualTo(RECORDS);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", ":force"})
    void anEntryThatCanBeAppliedIsNeverSkipped(String suffix) throws Exception {
        Map<String, String> keys = keys(1, data);
        keys.put("raft.skip-entry", endTheLogWithTheLastRecord() + suffix);
        takeOver(0, keys);
        assertThat(recordsOfTheNewCluster()).isEqualTo(RECORDS);
    }

    private long endTheLogWithTheLastRecord() throws Exception {
        try (Wal wal = openWal()) {
            long last = wal.endLsn() - 1;
            while (!StandardCharsets.ISO_8859_1
                    .decode(wal.read(last).payload())
                    .toString()
                    .contains(RECORDS.getLast())) {
                last--;
            }
            wal.truncateAfter(last);
            return last;
        }
    }

    @Test
    void aSnapshotThatTheLogHasNotAdoptedIsEnough() throws Exception {
        DurableFiles.deleteTree(options().groupDirectory().resolve("wal"));
        takeOver(0, keys(1, data));
        assertThat(recordsOfTheNewCluster()).containsExactly(RECORDS.getFirst());
    }

    @Test
    void aDamagedEntryStopsTheTakeover() throws Exception {
        try (Stream<Path> files = Files.list(options().groupDirectory().resolve("wal"))) {
            for (Path file :
                    files.filter(path -> path.toString().endsWith(".seg")).toList()) {
                Files.writeString(
                        file,
                        Files.readString(file, StandardCharsets.ISO_8859_1).replace("after the", "AFTER THE"),
                        StandardCharsets.ISO_8859_1);
            }
        }
        assertThat(takeOver(7, keys(1, data))).contains("still a standby");
        assertThat(data.resolve("raft").toFile().list())
                .containsExactly(options().groupId().toString());
    }

    @Test
    void aDamagedIndexFileIsRepairedFromItsCopy() throws Exception {
        flipBitIn(".*\\.batches");

        takeOver(0, keys(1, data));

        try (Node _ = start(written(), Map.of());
                Walnut walnut = Walnut.connect(endpoint(1));
                LogReader reader = walnut.read("filler", 0)) {
            assertThat(reader.iterator()).toIterable().hasSize(100);
        }
    }

    @Test
    void aDamagedImageIsRepairedFromTheSpare() throws Exception {
        Path image = files("snapshots/.*/image").getLast();
        Path spare = Files.createDirectories(options().groupDirectory().resolve("spare"));
        DurableFiles.replaceWithCopy(spare.resolve(image.getName(image.getNameCount() - 2)), image);
        flipBitIn("snapshots/.*/image");
        DurableFiles.deleteTree(options().groupDirectory().resolve("wal"));

        takeOver(0, keys(1, data));

        assertThat(recordsOfTheNewCluster()).containsExactly(RECORDS.getFirst());
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "dropped/0-999-%d.seg", "wal/%020d.seg.quarantined"})
    void aDamagedEntryOfTheSnapshotIsRepairedFromAnyCopy(String setAside) throws Exception {
        Path group = options().groupDirectory();
        if (!setAside.isEmpty()) {
            Files.createDirectories(group.resolve("dropped"));
            int number = 900;
            for (Path segment : files("snapshots/.*\\.seg")) {
                Files.copy(segment, group.resolve(setAside.formatted(number++)));
            }
            damageFirstRecordIn("wal/.*\\.seg");
        }
        damageFirstRecordIn("snapshots/.*\\.seg");

        String report = takeOver(0, keys(1, data));

        assertThat(recordsOfTheNewCluster()).isEqualTo(RECORDS);
        assertThat(report.contains("damaged-standby")).isEqualTo(!setAside.isEmpty());
    }

    @ParameterizedTest
    @ValueSource(strings = {"entry", "the index file"})
    void damageWithoutACopyNeedsConsentAndKeepsAllFiles(String what) throws Exception {
        if (what.equals("entry")) {
            damageFirstRecordIn(".*\\.seg");
        } else {
            flipBitIn(".*\\.batches.*");
        }
        int snapshotFiles = files("snapshots/.*/.*").size();

        assertThat(takeOver(7, keys(1, data))).contains(what, "--allow-damage", "still a standby");
        takeOver(0, keys(1, data), "--allow-damage");

        assertThat(files("damaged-standby/snapshots/.*/.*")).hasSize(snapshotFiles);
        try (Node _ = start(written(), Map.of());
                Walnut walnut = Walnut.connect(endpoint(1));
                LogReader reader = walnut.read("orders", 1)) {
            assertThat(reader.iterator()).toIterable().hasSize(2);
        }
    }

    /** Returns the files whose paths in the directory of a group match. */
    private List<Path> files(String pattern) throws IOException {
        try (Stream<Path> files = Files.walk(data)) {
            List<Path> found = files.filter(
                            file -> data.relativize(file).toString().matches("raft/[^/]+/" + pattern))
                    .sorted(Comparator.comparingInt(
                                    (Path file) -> file.toString().length())
                            .thenComparing(Path::toString))
                    .toList();
            assertThat(found).as(pattern).isNotEmpty();
            return found;
        }
    }

    private void flipBitIn(String pattern) throws IOException {
        for (Path file : files(pattern)) {
            byte[] bytes = Files.readAllBytes(file);
            bytes[50] ^= 1;
            Files.write(file, bytes);
        }
    }

    private void damageFirstRecordIn(String pattern) throws IOException {
        for (Path file : files(pattern)) {
            String content = Files.readString(file, StandardCharsets.ISO_8859_1);
            Files.writeString(file, content.replace("in the", "IN THE"), StandardCharsets.ISO_8859_1);
        }
    }

    private static boolean hasIndexFile() {
        try (InputStream in = URI.create("http://127.0.0.1:" + PORTS.get(5) + "/metrics")
                .toURL()
                .openStream()) {
            return new String(in.readAllBytes(), UTF_8)
                    .lines()
                    .anyMatch(line -> line.matches("walnut_index_files\\b.* 1.0"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void mistakesAreRefusedWithTheirReason() throws Exception {
        Path empty = data.resolve("empty");
        assertThat(takeOver(1, keys(0, original.resolve("voter")))).contains("n0 is a voter");
        assertThat(takeOver(1, keys(1, original.resolve("voter")))).contains("correct node.id");
        assertThat(takeOver(1, keys(1, empty))).contains("holds no logs");
        try (Node _ = start(null, keys(1, empty))) {
            assertThat(takeOver(1, keys(1, empty))).contains("is in use");
        }
        assertThat(takeOver(1, keys(1, empty))).contains("neither an entry nor a complete snapshot");
        Map<String, String> other = keys(1, data);
        other.put("cluster.id", "other");
        assertThat(takeOver(1, other)).contains("the configuration with which the standby ran");
        assertThat(takeOver(2, Map.of())).contains("is missing");
        assertThat(written()).doesNotExist();
    }

    private RaftOptions options() throws ConfigException {
        return Node.options(NodeConfig.load(null, Map.of(), keys(1, data)), data.resolve("raft"));
    }

    private Wal openWal() throws Exception {
        return Wal.open(options().groupDirectory().resolve("wal"), options().wal());
    }

    private Path written() {
        return data.resolve(TakeoverCommand.CONFIG_FILE);
    }

    private List<String> recordsOfTheNewCluster() throws Exception {
        List<String> values = new ArrayList<>();
        try (Node _ = start(written(), Map.of());
                Walnut walnut = Walnut.connect(endpoint(1));
                LogReader reader = walnut.read("orders", 0)) {
            reader.forEach(record -> values.add(new String(record.value(), UTF_8)));
        }
        return values;
    }

    private static String endpoint(int n) {
        return "127.0.0.1:" + PORTS.get(3 * n);
    }

    private static String peer(int n) {
        return "n%d=127.0.0.1:%d:%d".formatted(n, PORTS.get(3 * n + 1), PORTS.get(3 * n));
    }

    /** Node 0 is the voter, and node 1 the standby. */
    private static Map<String, String> keys(int n, Path directory) {
        Map<String, String> keys = new HashMap<>();
        keys.put("node.id", "n" + n);
        keys.put("node.data-dir", directory.toString());
        keys.put("node.bind-host", "127.0.0.1");
        keys.put("cluster.id", "old");
        keys.put("cluster.join", "always");
        keys.put("cluster.peers", peer(0));
        keys.put("client.port", "" + PORTS.get(3 * n));
        keys.put("peer.port", "" + PORTS.get(3 * n + 1));
        keys.put("http.port", "" + PORTS.get(3 * n + 2));
        keys.put("index.heap-batches", "100");
        keys.put("wal.segment-size", "16MiB");
        return keys;
    }

    private static Node start(@Nullable Path file, Map<String, String> keys) throws ConfigException, StartException {
        return Node.start(NodeConfig.load(file, Map.of(), keys), failure -> {
            throw new AssertionError(failure);
        });
    }

    private static String takeOver(int exitCode, Map<String, String> keys, String... more) {
        List<String> arguments = new ArrayList<>(List.of("takeover"));
        arguments.addAll(List.of(more));
        keys.forEach((key, value) -> arguments.addAll(List.of("--set", key + "=" + value)));
        return run(exitCode, arguments);
    }

    private static String run(int exitCode, List<String> arguments) {
        StringWriter text = new StringWriter();
        int code = Main.commandLine()
                .setOut(new PrintWriter(text))
                .setErr(new PrintWriter(text))
                .execute(arguments.toArray(String[]::new));
        assertThat(code).as("%s", text).isEqualTo(exitCode);
        return text.toString();
    }
}
