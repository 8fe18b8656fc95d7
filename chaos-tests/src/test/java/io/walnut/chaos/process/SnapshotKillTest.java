package io.walnut.chaos.process;

import static io.walnut.testing.Await.awaitPresent;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.Walnut;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * Kills node processes under load while they take, send, receive and install snapshots, and while they purge their logs. The files
 * show when the time has come, and afterwards whether the kill was in time. Only then does it count.
 */
@Tag("slow")
@ExtendWith(QuickStart.class)
class SnapshotKillTest {
    private static final int KILLS = Integer.getInteger("walnut.kills", 30);
    private static final long SEED = Long.getLong("walnut.seed", System.nanoTime());
    private static final Duration LIMIT = Duration.ofMinutes(3);

    /** More than a leader keeps for a follower that is away. */
    private static final int ENTRIES = 5_500;

    /** More than must lie between two purges. */
    private static final int PURGE_ENTRIES = 1_100;

    private static final int MEBIBYTES = 32;
    private static final Duration PAUSE = Duration.ofMillis(20);

    private final Random random = new Random(SEED);
    private final Map<String, Integer> kills = new TreeMap<>();
    private LocalCluster cluster;
    private Walnut walnut;

    @BeforeEach
    void start(@TempDir(cleanup = CleanupMode.ON_SUCCESS) Path directory) throws Exception {
        System.out.println("-Dwalnut.seed=" + SEED + " in " + directory);
        cluster = LocalCluster.create(
                directory,
                LocalCluster.Settings.ofNodes(3)
                        .with("wal.segment-size", "16MiB")
                        .with("index.heap-batches", "20")
                        .with("raft.election-timeout", "2s"));
        walnut = BackupUnderLoadTest.started(cluster);
    }

    @AfterEach
    void stop() throws IOException {
        cluster.close();
        walnut.close();
    }

    @Test
    void theMembersConvergeAfterKillsDuringSnapshots() throws Exception {
        NumberedLoad.fill(walnut, MEBIBYTES);
        try (NumberedLoad load = new NumberedLoad(walnut, PAUSE)) {
            for (int round = 0; kills() < KILLS || kills.size() < 4; round++) {
                assertThat(round).as("rounds for the kills %s", kills).isLessThan(KILLS + 10);
                snapshotRound(anyNode());
            }
            load.verifyAt(cluster.nodes());
        }
        for (NodeLayout node : cluster.nodes()) {
            assertThat(files(node.id(), "index"))
                    .as("index files of %s", node.id())
                    .isNotEmpty();
        }
    }

    @Test
    void theMembersConvergeAfterKillsDuringPurges() throws Exception {
        walnut.createLog("bulk");
        try (NumberedLoad load = new NumberedLoad(walnut, PAUSE)) {
            for (int round = 0; kills() < KILLS / 2; round++) {
                assertThat(round).as("rounds for the kills %s", kills).isLessThan(2 * KILLS + 10);
                load.checkAndTrim();
                purgeRound(anyNode());
            }
            load.checkAndTrim();
        }
    }

    private void snapshotRound(String follower) throws Exception {
        Callable<Boolean> building = () -> Files.exists(group(follower).resolve("building/image"));
        kill("taking", follower, building, takeAside(follower)::isDone, building);
        cluster.kill(follower);
        NumberedLoad.makeEntries(walnut, ENTRIES);
        long index = others(follower).mapToLong(node -> take(node.id())).min().orElseThrow();

        Callable<Boolean> installed = () -> snapshotIndex(follower) >= index;
        for (String phase : List.of("receiving", "sending")) {
            String victim = phase.equals("sending") ? leader(follower) : follower;
            long before = receivedBytes(follower);
            int further = random.nextInt((MEBIBYTES << 20) / 4);
            cluster.start();
            kill(
                    phase,
                    victim,
                    () -> Math.abs(receivedBytes(follower) - before) > further,
                    installed,
                    () -> receivedBytes(follower) > 0);
        }
        cluster.start();
        Callable<Boolean> installing = () -> Files.exists(group(follower).resolve("replaced"));
        kill("installing", follower, installing, installed, installing);
        awaitEqual();
    }

    /** A purge follows each snapshot. It begins when the oldest snapshot goes, and ends when the oldest segment does. */
    private void purgeRound(String victim) throws Exception {
        NumberedLoad.makeEntries(walnut, PURGE_ENTRIES);
        boolean segmentsAreDue = true;
        for (NodeLayout other : others(victim).toList()) {
            long start = walnut.status(other.endpoint()).walStartLsn();
            take(other.id());
            segmentsAreDue &= start > 0;
        }
        if (!segmentsAreDue) { // the logs are not long enough yet
            take(victim);
            return;
        }
        List<File> snapshots = files(victim, "snapshots").toList();
        File segment = files(victim, "wal")
                .filter(file -> file.getName().endsWith(".seg"))
                .min(Comparator.naturalOrder())
                .orElseThrow();
        kill(
                "purging",
                victim,
                () -> !snapshots.stream().allMatch(File::exists),
                takeAside(victim)::isDone,
                segment::exists);
        awaitEqual();
    }

    /**
     * @param missed whether it is too late to wait any longer
     * @param unfinished whether the phase was still under way, asked after the kill
     */
    private void kill(
            String phase, String victim, Callable<Boolean> due, Callable<Boolean> missed, Callable<Boolean> unfinished)
            throws Exception {
        ProcessHandle process =
                ProcessHandle.of(cluster.pid(victim).orElseThrow()).orElseThrow();
        long deadline = System.nanoTime() + LIMIT.toNanos();
        while (!due.call()) {
            if (missed.call()) {
                return;
            }
            assertThat(process.isAlive() && System.nanoTime() < deadline)
                    .as("%s gets to %s", victim, phase)
                    .isTrue();
            Thread.sleep(1);
        }
        LockSupport.parkNanos(random.nextInt(8_000_000) >> random.nextInt(4));
        process.destroyForcibly();
        cluster.kill(victim);
        if (unfinished.call()) {
            kills.merge(phase, 1, Integer::sum);
        }
    }

    private void awaitEqual() throws Exception {
        cluster.start();
        cluster.awaitReady(LIMIT);
        System.out.println(kills + ", hash " + LogContent.commonHash(walnut));
    }

    private int kills() {
        return kills.values().stream().mapToInt(n -> n).sum();
    }

    private String anyNode() {
        return "n" + (1 + random.nextInt(3));
    }

    private Future<?> takeAside(String id) {
        return CompletableFuture.supplyAsync(() -> take(id), Thread::startVirtualThread);
    }

    private Stream<NodeLayout> others(String follower) {
        return cluster.nodes().stream().filter(node -> !node.id().equals(follower));
    }

    private String leader(String follower) throws Exception {
        String asked = others(follower).findFirst().orElseThrow().endpoint();
        return awaitPresent(
                "a leader",
                LIMIT,
                () -> Optional.of(walnut.status(asked).leaderId()).filter(id -> !id.isEmpty()));
    }

    private long take(String id) {
        BackupUnderLoadTest.snapshot(cluster.node(id));
        return walnut.status(cluster.node(id).endpoint()).snapshotIndex();
    }

    private Path group(String id) throws IOException {
        return BackupUnderLoadTest.groupIn(cluster.node(id).dataDirectory());
    }

    private Stream<File> files(String id, String directory) throws IOException {
        return Stream.ofNullable(group(id).resolve(directory).toFile().listFiles())
                .flatMap(Stream::of);
    }

    private long receivedBytes(String id) throws IOException {
        return files(id, "received").mapToLong(File::length).sum();
    }

    private long snapshotIndex(String id) throws IOException {
        return files(id, "snapshots")
                .filter(File::isDirectory)
                .mapToLong(file -> Long.parseLong(file.getName().split("-", -1)[1]))
                .max()
                .orElse(-1);
    }
}
