package io.walnut.chaos.process;

import static io.walnut.chaos.process.BackupUnderLoadTest.run;
import static io.walnut.chaos.process.BackupUnderLoadTest.started;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.io.MoreFiles;
import com.google.errorprone.annotations.FormatMethod;
import io.walnut.chaos.Await;
import io.walnut.client.ClusterMembers;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.local.LocalCluster;
import io.walnut.node.local.NodeLayout;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Measures a restart, a snapshot, a backup, a clone and a new member with {@code -Dmib=10240} of live records, on node processes. Needs
 * twice that much disk. A benchmark, not a test: its name keeps it out of the build. docs/BACKUP.md has the command.
 */
class LargeNodeBench {
    private static final long MIB = Long.getLong("mib", 10_240);
    private static final Duration LIMIT = Duration.ofMinutes(20);

    private static final Duration PHASE = Duration.ofSeconds(15);

    private interface Step {
        void run() throws Exception;
    }

    @Test
    @Timeout(3600)
    void measure(@TempDir Path directory) throws Exception {
        double disk = diskSpeed(directory.resolve("probe"));
        print("%d MiB of records; the disk writes %.0f MiB/s", MIB, disk);
        Path clone = directory.resolve("clone");
        try (LocalCluster one = LocalCluster.create(directory.resolve("one"), LocalCluster.Settings.ofNodes(1));
                Walnut walnut = started(one)) {
            NumberedLoad.fill(walnut, MIB);
            for (int i = 0; i < Integer.getInteger("restarts", 3); i++) {
                one.kill("n1");
                print(
                        "first append after kill -9: %.2f s",
                        seconds(() -> {
                            one.start();
                            walnut.append("bulk", Record.of(new byte[1]));
                        }));
            }
            print("snapshot: %.2f s", seconds(() -> BackupUnderLoadTest.snapshot(one.node("n1"))));
            Path backups = directory.resolve("backups");
            for (String which : List.of("first", "second")) {
                print(
                        "%s backup: %.2f s",
                        which, seconds(() -> run("backup", "create", backups, "--endpoints", one.endpoints())));
            }
            MoreFiles.deleteRecursively(backups);
            print(
                    "clone of three nodes: %.2f s",
                    seconds(() -> run("cluster", "clone", clone, "--endpoints", one.endpoints())));
        }
        try (LocalCluster three = LocalCluster.open(clone, "384m");
                Walnut walnut = started(three)) {
            join(three, walnut, directory.resolve("fourth"), disk);
        }
    }

    private static void join(LocalCluster three, Walnut walnut, Path directory, double disk) throws Exception {
        NodeLayout node = BackupUnderLoadTest.layout(directory, "n4");
        var settings = LocalCluster.Settings.ofNodes(1)
                .with("cluster.id", walnut.status().clusterId())
                .with("cluster.join", "always")
                .with(
                        "cluster.peers",
                        three.nodes().stream().map(BackupUnderLoadTest::peer).collect(Collectors.joining(",")));
        try (LocalCluster fourth = LocalCluster.create(directory, List.of(node), settings);
                NumberedLoad load = new NumberedLoad(walnut)) {
            fourth.start();
            Thread.sleep(PHASE);
            double _ = load.p99Millis(); // of the warm-up
            Thread.sleep(PHASE);
            double baseline = load.p99Millis();
            ClusterMembers members = new ClusterMembers(walnut);
            double seconds = seconds(() -> {
                members.add(ClusterMembers.Node.parse(BackupUnderLoadTest.peer(node)));
                Await.until("n4 votes", LIMIT, () -> {
                    Thread.sleep(200);
                    return members.list().stream().noneMatch(ClusterMembers.Member::isUnderWay);
                });
            });
            double p99 = load.p99Millis();
            print(
                    "fourth member votes after %.1f s: %.0f MiB/s, %.0f %% of the disk",
                    seconds, MIB / seconds, 100 * MIB / seconds / disk);
            print("p99 of appends: %.1f ms before, %.1f ms meanwhile, %.1f times", baseline, p99, p99 / baseline);
            assertThat(walnut.status(node.endpoint()).snapshotIndex()).isPositive();
        }
    }

    /** Writes a gibibyte in order, syncs it, and returns MiB/s. */
    private static double diskSpeed(Path file) throws Exception {
        byte[] bytes = new byte[1 << 20];
        new Random(1).nextBytes(bytes);
        try (FileChannel out = FileChannel.open(
                file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE, StandardOpenOption.DELETE_ON_CLOSE)) {
            return 1024
                    / seconds(() -> {
                        while (out.position() < 1 << 30) {
                            out.write(ByteBuffer.wrap(bytes));
                        }
                        out.force(true);
                    });
        }
    }

    private static double seconds(Step step) throws Exception {
        long begin = System.nanoTime();
        step.run();
        return (System.nanoTime() - begin) / 1e9;
    }

    @FormatMethod
    private static void print(String format, Object... values) {
        System.out.println("figure: " + String.format(Locale.ROOT, format, values));
    }
}
