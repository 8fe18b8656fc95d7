package io.walnut.chaos.process;

import static io.walnut.chaos.process.BackupUnderLoadTest.run;
import static io.walnut.chaos.process.BackupUnderLoadTest.started;
import static io.walnut.testing.Await.await;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.io.MoreFiles;
import com.google.errorprone.annotations.FormatMethod;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.ClusterMembers;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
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
 * twice that much disk. A benchmark, not a test: its name keeps it out of the build.
 *
 * <pre>
 * mvn -pl chaos-tests -am package -Dprocesses.jvm.args= -Dtest=LargeNodeBench -Drestarts=9 -Dsurefire.failIfNoSpecifiedTests=false
 * </pre>
 */
class LargeNodeBench {
    private static final long MIB = Long.getLong("mib", 10_240);
    private static final boolean BACKUPS = Boolean.parseBoolean(System.getProperty("backups", "true"));
    private static final Duration LIMIT = Duration.ofMinutes(20);

    private static final Duration WARM_UP = Duration.ofSeconds(15);

    private interface Step {
        void run() throws Exception;
    }

    @Test
    @Timeout(3600)
    void measure(@TempDir Path directory) throws Exception {
        useInstallation();
        Disk disk = Disk.measure(directory);
        print("%d MiB of records; the disk writes %.0f MiB/s and copies %.0f MiB/s", MIB, disk.writes, disk.copies);
        Path clone = directory.resolve("clone");
        try (LocalCluster one = LocalCluster.create(directory.resolve("one"), LocalCluster.Settings.ofNodes(1));
                Walnut walnut = started(one)) {
            NumberedLoad.fill(walnut, MIB);
            for (int i = 0; i < Integer.getInteger("restarts", 3); i++) {
                restart(one, walnut);
            }
            print("snapshot: %.2f s", seconds(() -> BackupUnderLoadTest.snapshot(one.node("n1"))));
            if (BACKUPS) {
                backUp(one, directory.resolve("backups"));
            }
            print(
                    "clone of three nodes, with the start of the command: %.2f s",
                    seconds(() -> System.out.print(
                            Program.run("cluster", "clone", clone.toString(), "--endpoints", one.endpoints())
                                    .expect(0)
                                    .out())));
        }
        try (LocalCluster three = LocalCluster.open(clone, "384m");
                Walnut walnut = started(three)) {
            for (int i = 0; i < Integer.getInteger("joins", 3); i++) {
                join(three, walnut, "n" + (4 + i), directory.resolve("fourth"), disk);
                MoreFiles.deleteRecursively(directory.resolve("fourth"));
            }
        }
    }

    /** Lets nodes and commands start as those of an installation do, from the jars of the distribution and its AOT cache. */
    private static void useInstallation() throws Exception {
        Path home = Program.launcher().toRealPath().resolveSibling("..").normalize();
        if (!Files.exists(home.resolve("lib/walnut.aot"))) {
            run("aot-cache");
        }
        System.setProperty(QuickStart.HOME, home.toString());
        System.setProperty("java.class.path", QuickStart.classPath(home));
    }

    /** A client that retries meanwhile pauses for up to 0.4 s between its attempts, so one that comes later is served first. */
    private static void restart(LocalCluster one, Walnut retrying) throws Exception {
        one.kill("n1");
        Duration own = processorTime(ProcessHandle.current());
        long begin = System.nanoTime();
        one.start();
        var retried = retrying.appendAsync("bulk", Record.of(new byte[1])).thenApply(_ -> System.nanoTime());
        try (Walnut later = Walnut.connect(one.endpoints())) {
            while (!listens(one.node("n1"))) {
                assertThat(one.running("n1")).isTrue();
                Thread.sleep(10);
            }
            later.append("bulk", Record.of(new byte[1]));
            long served = System.nanoTime();
            print(
                    "processor time of the node: %d ms, of the clients: %d ms",
                    ProcessHandle.current()
                            .children()
                            .mapToLong(node -> processorTime(node).toMillis())
                            .sum(),
                    processorTime(ProcessHandle.current()).minus(own).toMillis());
            print(
                    "first append after kill -9: %.2f s; of a client that retried: %.2f s",
                    (served - begin) / 1e9, (retried.get() - begin) / 1e9);
        }
    }

    private static Duration processorTime(ProcessHandle process) {
        return process.info().totalCpuDuration().orElseThrow();
    }

    private static boolean listens(NodeLayout node) {
        try (Socket _ = new Socket(InetAddress.getByName(node.host()), node.clientPort())) {
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private static void backUp(LocalCluster cluster, Path backups) throws Exception {
        for (String which : List.of("first", "second")) {
            print(
                    "%s backup: %.2f s",
                    which, seconds(() -> run("backup", "create", backups, "--endpoints", cluster.endpoints())));
        }
        MoreFiles.deleteRecursively(backups);
    }

    /** Adds a fourth member, and removes it again. */
    private static void join(LocalCluster three, Walnut walnut, String id, Path directory, Disk disk) throws Exception {
        NodeLayout node = BackupUnderLoadTest.layout(directory, id);
        var settings = LocalCluster.Settings.ofNodes(1)
                .with("cluster.id", walnut.status().clusterId())
                .with("cluster.join", "always")
                .with(
                        "cluster.peers",
                        three.nodes().stream().map(BackupUnderLoadTest::peer).collect(Collectors.joining(",")));
        try (LocalCluster fourth = LocalCluster.create(directory, List.of(node), settings);
                NumberedLoad _ = new NumberedLoad(walnut)) {
            fourth.start();
            Thread.sleep(WARM_UP);
            ClusterMembers members = new ClusterMembers(walnut);
            double seconds = seconds(() -> {
                members.add(ClusterMembers.Node.parse(BackupUnderLoadTest.peer(node)));
                await(id + " votes", LIMIT, () -> {
                    Thread.sleep(200);
                    return members.list().stream().noneMatch(ClusterMembers.Member::isUnderWay);
                });
            });
            print(
                    "fourth member votes after %.1f s: %.0f MiB/s, %.0f %% of writing, %.0f %% of copying",
                    seconds, MIB / seconds, 100 * MIB / seconds / disk.writes, 100 * MIB / seconds / disk.copies);
            assertThat(walnut.status(node.endpoint()).snapshotIndex()).isPositive();
            members.remove(id);
        }
    }

    /** In MiB/s. A new member on this machine reads from the disk that it writes to, as a copy does. */
    private record Disk(double writes, double copies) {
        /** Writes a gibibyte in order and syncs it. Then copies it from the disk, and syncs the copy. */
        static Disk measure(Path directory) throws Exception {
            byte[] bytes = new byte[1 << 20];
            new Random(1).nextBytes(bytes);
            Path file = directory.resolve("probe");
            try (FileChannel out = FileChannel.open(file, CREATE_NEW, WRITE);
                    FileChannel copy =
                            FileChannel.open(directory.resolve("copy"), CREATE_NEW, WRITE, DELETE_ON_CLOSE)) {
                double writing = seconds(() -> {
                    while (out.position() < 1 << 30) {
                        out.write(ByteBuffer.wrap(bytes));
                    }
                    out.force(true);
                });
                assertThat(new ProcessBuilder("dd", "if=" + file, "iflag=nocache", "count=0")
                                .start()
                                .waitFor())
                        .as("dd drops the file from the page cache")
                        .isZero();
                double copying = seconds(() -> {
                    Files.copy(file, Channels.newOutputStream(copy));
                    copy.force(true);
                });
                Files.delete(file);
                return new Disk(1024 / writing, 1024 / copying);
            }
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
