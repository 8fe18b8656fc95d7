package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.process.DiskGate.Operation;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Lets the leader's disk hang from each kind of {@link Operation} on, in turn, and expects that writes are acknowledged meanwhile. Each test
 * repeats a job until it makes no operation that has not been tried. {@link StalledLeaderTest} is the quick selection.
 */
@Tag("slow")
@ExtendWith(QuickStart.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class HangSweepTest {
    private static final int MAX_RUNS = 100;

    /** Background work that a job has caused begins within this time. */
    private static final Duration QUIET = Duration.ofMillis(1_200);

    private final Set<Operation> tried = ConcurrentHashMap.newKeySet();
    private GatedCluster cluster;
    private Walnut walnut;

    /** Prepares work while all disks answer. */
    private interface Job {
        Work prepare(NodeLayout leader) throws Exception;
    }

    /** @param node the leader, or the node that the work makes the leader */
    private record Work(NodeLayout node, Runnable run) {}

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        cluster = new GatedCluster(directory, LocalCluster.Settings.ofNodes(3).with("index.heap-batches", "1000"));
        walnut = cluster.walnut;
        cluster.start();
        walnut.createLog("bulk");
        walnut.createLog("kept");
    }

    @AfterAll
    void stop() throws IOException {
        if (cluster != null) {
            cluster.close();
        }
    }

    @Test
    void logAppendsAndRolls() throws Exception {
        sweep(leader -> new Work(leader, () -> fill("bulk", 17)), "pwrite /wal/", "fsync /wal in", "promised");
    }

    @Test
    void logSnapshots() throws Exception {
        sweep(
                leader -> {
                    cluster.write();
                    return new Work(leader, this::snapshot);
                },
                "link /wal/",
                "rename /snapshots/");
    }

    @Test
    void logElections() throws Exception {
        sweep(
                leader -> {
                    NodeLayout next = cluster.otherThan(leader).getFirst();
                    return new Work(
                            next,
                            () -> cluster.run("transfer-leader", next.id()).expect(0));
                },
                "/vote",
                "raft-meta.conf");
    }

    @Test
    void filesOfTheIndex() throws Exception {
        sweep(
                leader -> new Work(leader, () -> {
                    for (int i = 0; i < 30; i++) {
                        CompletableFuture.allOf(IntStream.range(0, 50)
                                        .mapToObj(_ -> walnut.appendAsync("kept", Record.of(new byte[1])))
                                        .toArray(CompletableFuture<?>[]::new))
                                .join();
                    }
                }),
                "/index/");
    }

    @Test
    void filesOfKeysAndCompaction() throws Exception {
        walnut.createLog("table", LogSettings.KEEP_ALL.withCompactByKey(true));
        sweep(
                leader -> new Work(leader, () -> {
                    for (int i = 0; i < 8; i++) {
                        walnut.append(
                                "table",
                                IntStream.range(i * 9_000, i * 9_000 + 10_000)
                                        .mapToObj(key -> Record.of(("k" + key).getBytes(UTF_8), new byte[1]))
                                        .toArray(Record[]::new));
                    }
                    assertThat(walnut.get("table", "k1".getBytes(UTF_8))).isPresent();
                    walnut.compact("table");
                }),
                "/keys/");
    }

    @Test
    void spaceAfterTrimsAndRetention() throws Exception {
        walnut.createLog("recent", LogSettings.KEEP_ALL.withMaxRecords(1));
        sweep(
                leader -> {
                    fill("recent", 2);
                    walnut.append("kept", Record.of(new byte[1]));
                    fill("bulk", 2);
                    return new Work(leader, () -> {
                        walnut.trim("bulk", walnut.describe("bulk").endOffset());
                        snapshot();
                        snapshot();
                        cluster.run("clean").expect(0);
                    });
                },
                "unlink /wal/");
    }

    @Test
    void repairsAfterAScrub() throws Exception {
        sweep(
                leader -> {
                    String marker = UUID.randomUUID().toString();
                    walnut.append("kept", Record.of(marker.getBytes(UTF_8)));
                    snapshot();
                    damage(leader, marker);
                    return new Work(leader, () -> cluster.run("scrub").expect(0));
                },
                ".seg.report");
    }

    private void fill(String log, int mebibytes) {
        for (int i = 0; i < 2 * mebibytes; i++) {
            walnut.append(log, Record.of(new byte[512 << 10]));
        }
    }

    private void snapshot() {
        cluster.run("snapshot").expect(0);
    }

    private static void damage(NodeLayout node, String marker) throws IOException {
        try (Stream<Path> groups = Files.list(node.dataDirectory().resolve("raft"));
                Stream<Path> files = Files.list(groups.filter(Files::isDirectory)
                        .findFirst()
                        .orElseThrow()
                        .resolve("wal"))) {
            for (Path file :
                    files.filter(Files::isRegularFile).sorted().toList().reversed()) {
                int at = Files.readString(file, ISO_8859_1).indexOf(marker);
                if (at >= 0) {
                    try (var open = new RandomAccessFile(file.toFile(), "rw")) {
                        open.seek(at);
                        open.write('!');
                    }
                    return;
                }
            }
        }
        throw new AssertionError("no segment has " + marker);
    }

    /** @param expected texts that some operations must contain, which shows that the job does its work */
    private void sweep(Job job, String... expected) throws Exception {
        int runs = 0;
        while (triesMore(job.prepare(cluster.awaitHealthy()))) {
            assertThat(++runs).as("runs that made new operations").isLessThan(MAX_RUNS);
        }
        cluster.assertWhole();
        for (String text : expected) {
            assertThat(tried).anyMatch(operation -> operation.toString().contains(text), text);
        }
    }

    /** Runs the work once, and returns whether it has made a new operation. */
    private boolean triesMore(Work work) throws Exception {
        DiskGate gate = cluster.gate(work.node);
        int before = tried.size();
        gate.hangFrom(tried::add);
        CompletableFuture<Void> done =
                CompletableFuture.runAsync(work.run, task -> Thread.ofPlatform().start(task));
        try {
            while (awaitHang(gate, done) && staysAfterCheck(work.node)) {
                gate.hangFrom(tried::add);
            }
        } finally {
            gate.release();
        }
        await("the job ends", Duration.ofMinutes(2), done::isDone);
        if (tried.size() == before) {
            done.join(); // a change of leader may fail the other runs
        }
        return tried.size() > before;
    }

    private static boolean awaitHang(DiskGate gate, CompletableFuture<Void> done) {
        CompletableFuture<?> quiet = done.handleAsync(
                (_, _) -> true, CompletableFuture.delayedExecutor(QUIET.toMillis(), TimeUnit.MILLISECONDS));
        await(
                "a new operation, or the end of the job",
                Duration.ofMinutes(2),
                () -> gate.hanging().isPresent() || quiet.isDone());
        return gate.hanging().isPresent();
    }

    /** Checks the cluster while the disk of a node hangs, and returns whether that node still leads. */
    private boolean staysAfterCheck(NodeLayout hung) throws Exception {
        Optional<Operation> operation = cluster.gate(hung).hanging();
        System.out.print("hang: " + operation.orElseThrow() + ": ");
        boolean led = cluster.leads(hung);
        Duration took = cluster.write();
        assertThat(cluster.probe(hung, "/metrics").statusCode()).isEqualTo(200);
        boolean replaced = cluster.otherThan(hung).stream().anyMatch(cluster::leads);
        System.out.println("acknowledged after " + took.toMillis() + " ms" + (replaced ? " by another node" : ""));
        if (led && replaced) {
            cluster.assertReported(hung);
        }
        return !replaced;
    }
}
