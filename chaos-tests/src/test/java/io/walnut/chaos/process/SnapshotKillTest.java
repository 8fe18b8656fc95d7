package io.walnut.chaos.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.Await;
import io.walnut.cli.storage.ClusterHash;
import io.walnut.client.Walnut;
import io.walnut.node.local.LocalCluster;
import io.walnut.node.local.NodeLayout;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** Kills node processes under load while they take, send, receive and install snapshots. The files show when the time has come. */
@Tag("slow")
@ExtendWith(QuickStart.class)
class SnapshotKillTest {
    private static final int KILLS = Integer.getInteger("walnut.kills", 100);
    private static final long SEED = Long.getLong("walnut.seed", System.nanoTime());
    private static final Duration LIMIT = Duration.ofMinutes(3);

    /** More than a leader keeps for a follower that is away. */
    private static final int ENTRIES = 5_500;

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
                        .with("raft.election-timeout", "2s"));
        walnut = BackupUnderLoadTest.started(cluster);
    }

    @AfterEach
    void stop() throws IOException {
        cluster.close();
        walnut.close();
    }

    @Test
    void theMembersConvergeAfterEveryKill() throws Exception {
        NumberedLoad.fill(walnut, 96);
        NumberedLoad load = new NumberedLoad(walnut);
        try (load) {
            for (int round = 0; kills.values().stream().mapToInt(n -> n).sum() < KILLS; round++) {
                assertThat(round).as("rounds for the kills %s", kills).isLessThan(KILLS);
                round("n" + (1 + random.nextInt(3)));
                System.out.println(kills);
            }
        }
        assertThat(NumberedLoad.countIn(walnut)).isEqualTo(load.acknowledged());
        assertThat(kills).containsKeys("taking", "sending", "receiving", "installing");
    }

    private void round(String follower) throws Exception {
        var taking = CompletableFuture.supplyAsync(() -> take(follower), Thread::startVirtualThread);
        kill("taking", follower, () -> Files.exists(group(follower).resolve("building")), taking::isDone);
        cluster.kill(follower);
        long index = leaveBehind(follower);

        Callable<Boolean> installed = () -> snapshotIndex(follower) >= index;
        for (String phase : List.of("receiving", "sending", "receiving")) {
            String victim = phase.equals("sending") ? leader(follower) : follower;
            long before = receivedBytes(follower);
            int further = random.nextInt(16 << 20);
            cluster.start();
            kill(phase, victim, () -> Math.abs(receivedBytes(follower) - before) > further, installed);
        }
        cluster.start();
        kill("installing", follower, () -> Files.exists(group(follower).resolve("replaced")), installed);
        cluster.start();
        cluster.awaitReady(LIMIT);
        Await.until(
                "the follower has caught up",
                LIMIT,
                () -> walnut.status(cluster.node(follower).endpoint()).appliedIndex() >= index);
        ClusterHash hash = Await.present(
                "all members answer",
                LIMIT,
                () -> Optional.of(ClusterHash.of(walnut))
                        .filter(all -> all.members().stream().allMatch(member -> member.failure() == null)));
        assertThat(hash.agrees()).as("%s", hash.members()).isTrue();
    }

    private void kill(String phase, String victim, Callable<Boolean> due, Callable<Boolean> missed) throws Exception {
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
        Thread.sleep(random.nextInt(10));
        process.destroyForcibly();
        cluster.kill(victim);
        kills.merge(phase, 1, Integer::sum);
    }

    /** Returns the index from which on the others have snapshots. */
    private long leaveBehind(String follower) {
        for (int made = 0; made < ENTRIES; made += 100) {
            // Trims nothing, but each call makes an entry.
            Stream.generate(() -> walnut.trimAsync("bulk", 0))
                    .limit(100)
                    .toList()
                    .forEach(CompletableFuture::join);
        }
        return others(follower).mapToLong(node -> take(node.id())).min().orElseThrow();
    }

    private Stream<NodeLayout> others(String follower) {
        return cluster.nodes().stream().filter(node -> !node.id().equals(follower));
    }

    private String leader(String follower) throws Exception {
        String asked = others(follower).findFirst().orElseThrow().endpoint();
        return Await.present(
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
