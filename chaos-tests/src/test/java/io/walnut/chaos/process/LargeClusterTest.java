package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a cluster holds in memory and on its disks. */
@Tag("slow")
class LargeClusterTest {
    private static final int LOGS = Integer.getInteger("walnut.logs", 1_000_000);
    private static final int AT_ONCE = 1_000;

    @TempDir
    Path directory;

    private LocalCluster start() throws Exception {
        LocalCluster cluster = LocalCluster.create(
                directory.resolve("cluster"),
                LocalCluster.Settings.ofNodes(3).heap("1g").with("wal.segment-size", "16MiB"));
        cluster.start();
        return cluster;
    }

    @Test
    void aMillionLogsAreCreatedListedAndThereAfterARestart() throws Exception {
        try (LocalCluster cluster = start();
                Walnut walnut = LogContent.connect(cluster)) {
            cluster.awaitReady(Duration.ofMinutes(2));
            long empty = heapBytes(cluster);
            long begin = System.nanoTime();
            inThreads(500, LOGS, log -> walnut.createLogIfAbsent(name(log)));
            begin = print("created", begin);
            inThreads(
                    2,
                    LOGS / AT_ONCE,
                    part -> walnut.appendAll(IntStream.range(part * AT_ONCE, (part + 1) * AT_ONCE)
                            .mapToObj(log ->
                                    LogAppend.to(name(log), Record.of(name(log).getBytes(UTF_8))))
                            .toList()));
            begin = print("appended to", begin);
            assertThat(walnut.list()).hasSize(LOGS).allMatch(log -> log.endOffset() == 1);
            begin = print("listed", begin);
            for (NodeLayout node : cluster.nodes()) {
                cluster.kill(node.id());
            }
            cluster.start();
            cluster.awaitReady(Duration.ofMinutes(10));
            long _ = print("restarted after a kill with", begin);
            assertThat(walnut.list()).hasSize(LOGS).allMatch(log -> log.endOffset() == 1);
            assertThat(LogContent.of(walnut, name(LOGS - 1))).containsExactly(name(LOGS - 1));
            System.out.printf(
                    "heap of a node: %d bytes per log, beside the characters of its name%n",
                    (heapBytes(cluster) - empty) / LOGS - name(0).length());
        }
    }

    @Test
    void retentionGivesTheDiskBackWithoutFurtherAppends() throws Exception {
        try (LocalCluster cluster = start();
                Walnut walnut = LogContent.connect(cluster)) {
            cluster.awaitReady(Duration.ofMinutes(2));
            walnut.createLog("events");
            for (int i = 0; i < 200; i++) {
                walnut.append("events", Record.of(new byte[1_000_000]));
            }
            assertThat(segmentBytes(cluster)).isGreaterThan(500_000_000);
            walnut.alter("events", LogSettings.UNCHANGED.withMaxRecords(1));
            await("old segments are deleted", () -> segmentBytes(cluster) < 200_000_000);
            assertThat(walnut.read("events", 199).next()).isNotNull();
        }
    }

    /** Counts the links of snapshots, too. */
    private static long segmentBytes(LocalCluster cluster) throws IOException {
        long bytes = 0;
        for (NodeLayout node : cluster.nodes()) {
            try (Stream<Path> files = Files.walk(node.dataDirectory())) {
                bytes += files.filter(file -> file.toString().endsWith(".seg"))
                        .mapToLong(file -> file.toFile().length())
                        .sum();
            } catch (UncheckedIOException e) {
                return Long.MAX_VALUE; // a file is being deleted
            }
        }
        return bytes;
    }

    private static long heapBytes(LocalCluster cluster) throws IOException {
        String pid = Files.readString(cluster.nodes().getFirst().outputFile().resolveSibling("pid"))
                .strip();
        Process jcmd = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "jcmd").toString(), pid, "GC.class_histogram")
                .start();
        List<String> lines = jcmd.inputReader(UTF_8).lines().toList();
        lines.stream().limit(15).forEach(System.out::println);
        return Long.parseLong(lines.getLast().substring(lines.getLast().lastIndexOf(' ') + 1));
    }

    private static void inThreads(int threads, int tasks, IntConsumer task) throws Exception {
        try (var executor = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Future<?>> all = new ArrayList<>();
            for (int thread = 0; thread < threads; thread++) {
                int first = thread;
                all.add(executor.submit(() -> IntStream.iterate(first, i -> i < tasks, i -> i + threads)
                        .forEach(task)));
            }
            for (Future<?> future : all) {
                future.get();
            }
        }
    }

    private static long print(String what, long begin) {
        long now = System.nanoTime();
        System.out.printf("%s %,d logs in %.1f s%n", what, LOGS, (now - begin) / 1e9);
        return now;
    }

    private static String name(int log) {
        return "tenant/%03d/log-%07d".formatted(log % 1_000, log);
    }
}
