package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.cluster.ClusterStorage;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** Flips bits in the files of node processes. Nobody helps them: they must serve only what was appended, and become whole again. */
@Tag("slow")
@Timeout(3600)
@ExtendWith(QuickStart.class)
class FlippedBitsTest {
    private static final long SEED = Long.getLong("walnut.seed", 1);
    private static final Duration LIMIT = Duration.ofMinutes(3);
    private static final String LOG = "log";
    private static final String SEGMENT = "wal/#.seg";
    private static final String CONFIGURATION = "current/raft-meta.conf";

    private final Random random = new Random(SEED);
    private final List<String> records = new ArrayList<>();
    private LocalCluster cluster;
    private Walnut walnut;
    private byte[] configuration;

    @BeforeEach
    void start(@TempDir(cleanup = CleanupMode.ON_SUCCESS) Path directory) throws Exception {
        System.out.println("-Dwalnut.seed=" + SEED + " in " + directory);
        cluster = LocalCluster.create(directory, LogContent.steadyNodes().with("wal.segment-size", "16MiB"));
        walnut = BackupUnderLoadTest.started(cluster);
        walnut.createLog(LOG);
        appendAroundASnapshot();
        configuration = Files.readAllBytes(group("n1").resolve(CONFIGURATION));
    }

    @AfterEach
    void stop() throws IOException {
        cluster.close();
        walnut.close();
    }

    /** The kinds are those that the directory has, so a new kind of file is tested as soon as there is one. */
    @Test
    void aBitInEachKindOfFileOfOneNode() throws Exception {
        var _ = new ClusterStorage(walnut, "", LIMIT).scrub(); // makes the spare image
        cluster.stop("n1");
        List<String> kinds = List.copyOf(filesByKind("n1").keySet());
        assertThat(kinds)
                .contains("votes", "promised", "current/raft-meta", "wal/MANIFEST", SEGMENT, "snapshots/#-#/image");
        for (String kind : kinds) {
            flipIn("n1", kind);
            assertHeals();
            cluster.stop("n1");
        }
        for (long position : List.of(20, -70, -20)) { // header, table and footer
            flip(segmentWith("n1", 0), position);
            assertHeals();
            cluster.stop("n1");
        }
        for (boolean inSnapshot : List.of(true, false)) {
            assertHeals();
            int first = appendAroundASnapshot();
            cluster.stop("n1");
            flipRecord("n1", inSnapshot ? first : first + 10);
        }
        assertHeals();
        assertFilesAreWhole();
    }

    /** Only one node loses files that cost it its vote, because the others must elect the leader that gives it back. */
    @Test
    void bitsSpreadOverAllNodesWithEachRecordGoodOnOne() throws Exception {
        for (int turn = 0; turn < 3; turn++) {
            int first = appendAroundASnapshot();
            cluster.stop();
            for (int n = 0; n < 3; n++) {
                String id = "n" + (1 + (turn + n) % 3);
                for (int good = 0; good < 3; good++) {
                    if (good != n) {
                        flipRecord(id, first + good);
                        flipRecord(id, first + 10 + good);
                    }
                }
                for (String kind : List.of(
                                List.of("votes", "promised", "wal/CLEAN"),
                                List.of("wal/MANIFEST", CONFIGURATION),
                                List.of("snapshots/#-#/image", "node.lock"))
                        .get(n)) {
                    flipIn(id, kind);
                }
            }
            assertHeals();
        }
        assertFilesAreWhole();
    }

    /** Appends ten records that a snapshot covers and ten that none does, and returns the offset of the first. */
    private int appendAroundASnapshot() throws Exception {
        int first = records.size();
        for (int half = 0; half < 2; half++) {
            for (int i = 0; i < 10; i++) {
                records.add(mark(records.size()) + "x".repeat(5_000));
                walnut.append(LOG, Record.of(records.getLast().getBytes(ISO_8859_1)));
            }
            assertAllServeTheRecords();
            if (half == 0) {
                cluster.nodes().forEach(BackupUnderLoadTest::snapshot);
            }
        }
        return first;
    }

    private void assertHeals() throws Exception {
        cluster.start();
        // Begins before the repair. A node that cannot give good bytes sends the reader elsewhere, or has it retry.
        assertThat(LogContent.of(walnut, LOG)).isEqualTo(records);
        cluster.awaitReady(LIMIT);
        await(
                "a scrub that finds nothing",
                LIMIT,
                () -> new ClusterStorage(walnut, "", LIMIT)
                        .scrub().values().stream()
                                .allMatch(report -> report.getDamagedPlaces() == 0
                                        && report.getFailure().isEmpty()));
        assertAllServeTheRecords();
        LogContent.commonHash(walnut);
    }

    private void assertAllServeTheRecords() {
        for (NodeLayout node : cluster.nodes()) {
            assertThat(LogContent.at(walnut, node, LOG, records.size()))
                    .as(node.id())
                    .isEqualTo(records);
        }
    }

    private void assertFilesAreWhole() throws Exception {
        cluster.stop();
        for (NodeLayout node : cluster.nodes()) {
            Program.Ended verified =
                    Program.run("wal", "verify", node.dataDirectory().toString(), "--output", "json");
            assertThat(verified.expect(0).out()).contains("\"lost\":[]");
            assertThat(group(node.id()))
                    .as("no node has given up its log")
                    .isDirectoryNotContaining("glob:**/damaged-*");
        }
    }

    /** Returns the files that are not empty, by their path without numbers. */
    private Map<String, List<Path>> filesByKind(String id) throws IOException {
        Path data = cluster.node(id).dataDirectory();
        Path group = group(id);
        Map<String, List<Path>> kinds = new TreeMap<>();
        try (Stream<Path> files = Files.walk(data)) {
            for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
                String kind = (file.startsWith(group) ? group : data)
                        .relativize(file)
                        .toString()
                        .replace("-again", "")
                        .replaceAll("[0-9a-f-]{16,}|[0-9]+", "#");
                if (Files.size(file) > 0) {
                    kinds.computeIfAbsent(kind, _ -> new ArrayList<>()).add(file);
                }
            }
        }
        return kinds;
    }

    /** Chooses a byte that is not zero, because padding is never read. In Ratis's file of text, that is the last digit of the term. */
    private void flipIn(String id, String kind) throws IOException {
        if (kind.equals(CONFIGURATION) && Files.notExists(group(id).resolve(kind))) {
            // Every start deletes this file, and it comes back only with the next leader.
            Files.write(group(id).resolve(kind), configuration);
        }
        List<Path> files = filesByKind(id).getOrDefault(kind, List.of());
        assertThat(files).as("%s of %s", kind, id).isNotEmpty();
        Path file = kind.endsWith(".seg") ? files.getFirst() : files.getLast();
        String bytes = Files.readString(file, ISO_8859_1);
        flip(
                file,
                kind.equals("current/raft-meta")
                        ? bytes.indexOf('\n', bytes.indexOf("term=")) - 1
                        : random.ints(0, bytes.length())
                                .filter(at -> bytes.charAt(at) != 0)
                                .findFirst()
                                .orElseThrow());
    }

    private void flipRecord(String id, int offset) throws IOException {
        Path segment = segmentWith(id, offset);
        flip(segment, Files.readString(segment, ISO_8859_1).indexOf(mark(offset)) + 100);
    }

    private Path segmentWith(String id, int offset) throws IOException {
        for (Path segment : filesByKind(id).getOrDefault(SEGMENT, List.of())) {
            if (Files.readString(segment, ISO_8859_1).contains(mark(offset))) {
                return segment;
            }
        }
        throw new AssertionError(id + " does not have record " + offset);
    }

    /** A negative position counts from the end. */
    private void flip(Path file, long position) throws IOException {
        try (RandomAccessFile bytes = new RandomAccessFile(file.toFile(), "rw")) {
            long at = Math.floorMod(position, bytes.length());
            bytes.seek(at);
            int old = bytes.read();
            bytes.seek(at);
            bytes.write(old ^ 1);
            System.out.println(
                    "flipped byte " + at + " of " + cluster.directory().relativize(file));
        }
    }

    private Path group(String id) throws IOException {
        return BackupUnderLoadTest.groupIn(cluster.node(id).dataDirectory());
    }

    private static String mark(int offset) {
        return "<record " + offset + ">";
    }
}
