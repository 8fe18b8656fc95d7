package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.Alarms;
import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Three processes, each on a small file system of its own, which somebody else fills. */
@Tag("process")
@ExtendWith(QuickStart.class)
class FullDiskTest {
    private static final String LOG = "full";
    /** What of it is in doubt is nothing to the log that is compared. */
    private static final String CONSUMED = "consumed";

    private static final String DISK = "size=256m";
    private static final int LINES = 1_000;
    /** More than the segment in use and the one prepared can take. */
    private static final int LARGE_LINES = 600;

    private static final int LARGE_LINE = 64 << 10;
    private static final Duration LIMIT = Duration.ofSeconds(90);

    @TempDir
    Path directory;

    private final Map<String, SmallDisk> disks = new LinkedHashMap<>();
    private final List<String> appended = new ArrayList<>();
    private LocalCluster cluster;
    private Walnut walnut;

    @BeforeEach
    void start(@TempDir Path scratch) throws Exception {
        SmallDisk.needsMounting(scratch);
        cluster = LocalCluster.create(
                directory.resolve("cluster"),
                LocalCluster.Settings.ofNodes(3).heap("256m").with("wal.segment-size", "16MiB"));
        walnut = LogContent.connect(cluster); // before anything that may fail: stop() closes it first
        for (NodeLayout node : cluster.nodes()) {
            disks.put(node.id(), SmallDisk.mount(Files.createDirectories(node.dataDirectory()), DISK));
        }
        cluster.start();
        cluster.awaitReady(Duration.ofSeconds(60));
        walnut.createLog(LOG);
        walnut.createLog(CONSUMED);
    }

    @AfterEach
    void stop() throws Exception {
        if (cluster == null) {
            return;
        }
        walnut.close();
        cluster.close();
        for (SmallDisk disk : disks.values()) {
            disk.close();
        }
    }

    private SmallDisk disk(String node) {
        return Objects.requireNonNull(disks.get(node));
    }

    private Program.Ended program(String... arguments) throws Exception {
        var all = new ArrayList<>(List.of("--endpoints", cluster.endpoints()));
        all.addAll(List.of(arguments));
        return Program.run(all);
    }

    private void append(int lines, int length) throws Exception {
        var text = new ArrayList<String>();
        for (int i = 0; i < lines; i++) {
            String line = String.format(Locale.ROOT, "line %09d ", appended.size() + i);
            text.add(line + "x".repeat(Math.max(0, length - line.length())));
        }
        Path file = directory.resolve("lines.txt");
        Files.writeString(file, String.join("\n", text) + "\n");
        program("append", LOG, file.toString()).expect(0);
        appended.addAll(text);
    }

    private boolean saysFull(String node) {
        return walnut.status(cluster.node(node).endpoint()).storageFull();
    }

    private String output(String node) throws IOException {
        return Files.readString(cluster.node(node).outputFile());
    }

    private void assertEverywhere() throws Exception {
        assertThat(LogContent.of(walnut, LOG)).isEqualTo(appended);
        for (NodeLayout node : cluster.nodes()) {
            assertThat(cluster.running(node.id()))
                    .as("%s runs: %s", node.id(), output(node.id()))
                    .isTrue();
            assertThat(LogContent.at(walnut, node, LOG, appended.size()))
                    .as(node.id())
                    .isEqualTo(appended);
        }
    }

    @Test
    void theLeadersDiskIsFullAndTheClusterGoesOn() throws Exception {
        append(LINES, 0);
        String full = LogContent.leader(walnut);
        Path ballast = disk(full).fill(1 << 20);
        await(full + " says that it is full", () -> saysFull(full));

        append(LINES, 0);
        append(LARGE_LINES, LARGE_LINE);

        assertThat(LogContent.leader(walnut)).isNotEqualTo(full);
        assertThat(program("cluster", "status").expect(0).out()).contains(" full ");
        assertThat(output(full)).contains("storage=full", "free or add space");

        Files.delete(ballast);
        await(full + " says that it has free space", () -> !saysFull(full));
        append(LINES, 0);
        assertEverywhere();
    }

    @Test
    @Tag("slow")
    void aTailLeavesAFollowerThatCannotStoreEntries() throws Exception {
        append(LINES, 0);
        String leader = LogContent.leader(walnut);
        NodeLayout full = cluster.nodes().stream()
                .filter(node -> !node.id().equals(leader))
                .findFirst()
                .orElseThrow();
        // The endpoint that is named first is asked first.
        try (Walnut client = Walnut.builder()
                        .endpoints(full.endpoint() + "," + cluster.endpoints())
                        .spreadReads(false)
                        .build();
                LogReader tail = client.tail(LOG, 0)) {
            for (String line : appended) {
                assertThat(next(tail)).isEqualTo(line);
            }
            Path ballast = disk(full.id()).fill(1 << 20);

            append(LARGE_LINES, LARGE_LINE);
            append(1, 0);
            for (String line : appended.subList(LINES, appended.size())) {
                assertThat(next(tail)).isEqualTo(line);
            }

            await(
                    full.id() + " says that it is behind",
                    () -> walnut.status(full.endpoint()).notReady().contains("has not applied what was committed"));
            Files.delete(ballast);
            await(
                    full.id() + " is ready again",
                    () -> walnut.status(full.endpoint()).notReady().isEmpty());
        }
        assertEverywhere();
    }

    private static String next(LogReader tail) {
        StoredRecord record = tail.poll(LIMIT);
        assertThat(record).as("the next record within " + LIMIT).isNotNull();
        return new String(Objects.requireNonNull(record).value(), StandardCharsets.UTF_8);
    }

    @Test
    @Tag("slow")
    void allDisksAreFullAndAppendsAreRefusedUntilThereIsFreeSpace() throws Exception {
        append(LINES, 0);
        refusedWhileFull(List.of("n1", "n2", "n3"));
    }

    /** The leader has free space, and cannot commit with that alone. */
    @Test
    @Tag("slow")
    void aMajorityOfTheDisksIsFull() throws Exception {
        append(LINES, 0);
        String leader = LogContent.leader(walnut);
        refusedWhileFull(cluster.nodes().stream()
                .map(NodeLayout::id)
                .filter(id -> !id.equals(leader))
                .toList());
    }

    private void refusedWhileFull(List<String> nodes) throws Exception {
        var ballast = new ArrayList<Path>();
        for (String node : nodes) {
            ballast.add(disk(node).fill(1 << 20));
            await(node + " says that it is full", () -> saysFull(node));
        }
        appendUntilRefused();
        electAnew(nodes);
        await(
                "an alarm for each full disk",
                () -> new Alarms(walnut.admin())
                        .list().stream()
                                .filter(alarm -> alarm.kind().equals("no-space"))
                                .map(Alarms.Alarm::node)
                                .toList()
                                .containsAll(nodes));

        Path file = directory.resolve("refused.txt");
        Files.writeString(file, "never appended\n");
        Program create = Program.start(
                List.of("--endpoints", cluster.endpoints(), "--deadline", "8s", "log", "create", "another"));
        program("--deadline", "8s", "append", LOG, file.toString())
                .expect(4)
                .says("no line is acknowledged", "no other line of this run is in the log")
                .says("full", "free or add space", "trim or remove logs");
        create.await(LIMIT).expect(4).says("full");
        await("a leader", () -> !walnut.status().leaderId().isEmpty());
        assertThat(walnut.createLogIfAbsent(LOG).endOffset()).isEqualTo(appended.size());
        walnut.commitCursor(LOG, "reader", 1);
        walnut.removeCursor(LOG, "reader");

        for (Path file2 : ballast) {
            Files.delete(file2);
        }
        long begin = System.nanoTime();
        walnut.append(CONSUMED, Record.of(new byte[1]));
        System.out.println(
                nodes.size() + " full disks: appends resumed after " + (System.nanoTime() - begin) / 1_000_000 + " ms");
        append(LINES, 0);
        assertEverywhere();
    }

    /** Long before the time of a snapshot comes. */
    @Test
    void aTrimFreesSpace() throws Exception {
        byte[] value = "z".repeat(LARGE_LINE).getBytes(StandardCharsets.UTF_8);
        for (int i = 0; i < LARGE_LINES; i++) {
            walnut.append(CONSUMED, Record.of(value));
        }
        for (NodeLayout node : cluster.nodes()) {
            disk(node.id()).fill(1 << 20);
            await(node.id() + " says that it is full", () -> saysFull(node.id()));
        }

        program("trim", CONSUMED, "" + LARGE_LINES).expect(0);
        for (NodeLayout node : cluster.nodes()) {
            await(node.id() + " says that it has free space", () -> !saysFull(node.id()));
        }
        append(LINES, 0);
        assertEverywhere();
    }

    /**
     * The next leader must still find space for the first entry of its term: without it there would be no reads, nor a trim.
     */
    private void electAnew(List<String> nodes) throws Exception {
        String before = LogContent.leader(walnut);
        List<String> followers = nodes.stream().filter(id -> !id.equals(before)).toList();
        for (String follower : followers) {
            cluster.signal(follower, "STOP");
        }
        String leader = cluster.node(before).endpoint();
        await(before + " gives up", () -> !walnut.status(leader).role().equals("leader"));
        for (String follower : followers) {
            cluster.signal(follower, "CONT");
        }
        assertThat(program("read", LOG, "--max", "1").expect(0).out()).startsWith("line 000000000");
    }

    private void appendUntilRefused() throws Exception {
        byte[] value = "z".repeat(LARGE_LINE).getBytes(StandardCharsets.UTF_8);
        try (Walnut impatient = Walnut.builder()
                .endpoints(cluster.endpoints())
                .deadline(Duration.ofSeconds(5))
                .build()) {
            for (int i = 0; i < LARGE_LINES; i++) {
                impatient.append(CONSUMED, Record.of(value));
            }
        } catch (WalnutException e) {
            System.out.println("as it should be: " + e.getMessage());
        }
        await("appends are refused", LIMIT, () -> {
            try (Walnut asking = Walnut.builder()
                    .endpoints(cluster.endpoints())
                    .deadline(Duration.ofSeconds(2))
                    .build()) {
                asking.append(CONSUMED, Record.of(value));
                return false;
            } catch (WalnutException.StorageFull e) {
                return true;
            } catch (WalnutException e) {
                return false;
            }
        });
    }
}
