package io.walnut.chaos.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.bench.EndToEnd;
import io.walnut.cli.local.LocalCluster;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Stream;
import org.HdrHistogram.Histogram;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Measures what slow readers, stopped readers and floods cost another client, on three node processes with quotas. Quiet and
 * disturbed phases alternate, so that a change in the machine's speed affects both. A benchmark, not a test: its name keeps it out
 * of the build. {@code -Drow=flood} measures only the rows with that word in their name.
 *
 * <pre>
 * mvn -pl chaos-tests -am test -Dsurefire.brief.args= -Dprocesses.jvm.args= -Dtest=IsolationBench -Dsurefire.failIfNoSpecifiedTests=false
 * </pre>
 */
class IsolationBench {
    private static final String QUOTA_BYTES = System.getProperty("quota.client-bytes", "2MiB");
    private static final int QUOTA_REQUESTS = Integer.getInteger("quota.client-requests", 300);
    private static final int ROUNDS = Integer.getInteger("rounds", 8);
    /** The compiler goes on after the warm-up, which would be taken for an effect of the first disturbance. */
    private static final int SETTLING_ROUNDS = 16;
    /** The first rounds of a disturbance also keep the compiler busy. The p99 of each is printed apart. */
    private static final int WARM_ROUNDS = Integer.getInteger("warm-rounds", 8);

    private static final int RATE = 200;
    /** A round is marked if the disk took this long for a write that is not the cluster's. */
    private static final int STALL_MILLIS = 30;

    private static final String LOG = "shared";
    private static final Duration PHASE = Duration.ofMillis(2_500);
    private static final Duration SETTLE = Duration.ofMillis(250);

    /** What one thread of the disturbing client does until it is interrupted. */
    private interface Work {
        void run(Walnut client, String node, LongAdder records) throws InterruptedException;
    }

    private static final class Row {
        final String name;
        final int threads;
        final Work work;
        final Histogram quiet = new Histogram(3);
        final Histogram disturbed = new Histogram(3);
        final List<String> ratios = new ArrayList<>();
        final LongAdder records = new LongAdder();
        final List<String> first = new ArrayList<>();

        Row(String name, int threads, Work work) {
            this.name = name;
            this.threads = threads;
            this.work = work;
        }

        double ratio(int percentile) {
            return (double) disturbed.getValueAtPercentile(percentile) / quiet.getValueAtPercentile(percentile);
        }
    }

    @Test
    void measure(@TempDir Path directory) throws Exception {
        List<Row> rows = Stream.of(
                        new Row("slow readers", 3, reader(Duration.ofMillis(20))),
                        new Row("stopped readers", 3, reader(Duration.ofHours(1))),
                        new Row("flood of bytes", 4, flood(64 << 10)),
                        new Row("flood of requests", 32, flood(10)))
                .filter(row -> row.name.contains(System.getProperty("row", "")))
                .toList();
        LocalCluster.Settings settings = LocalCluster.Settings.ofNodes(3)
                .with("quota.client-bytes", QUOTA_BYTES)
                .with("quota.client-requests", QUOTA_REQUESTS);
        try (LocalCluster cluster = LocalCluster.create(directory, settings)) {
            cluster.start();
            cluster.awaitReady(Duration.ofMinutes(2));
            try (DiskStallProbe disk = new DiskStallProbe(directory.resolve("probe"));
                    Walnut writer = cluster.client().build();
                    Walnut reader = cluster.client().build()) {
                writer.createLog(LOG);
                writer.createLog("flood");
                warmUp(cluster, reader);
                Callable<Histogram> phase = () -> latencies(List.of(writer), reader, 100, PHASE);
                for (int round = 0; round < SETTLING_ROUNDS; round++) {
                    Histogram _ = phase.call();
                }
                for (Row row : rows) {
                    for (int round = 0; round < WARM_ROUNDS; round++) {
                        row.first.add("%.0f".formatted(p99(beside(row, cluster, phase))));
                    }
                    row.records.reset();
                }
                for (int round = 0; round < ROUNDS; round++) {
                    for (Row row : rows) {
                        long _ = disk.longestMillis();
                        Histogram quiet = phase.call();
                        Histogram disturbed = beside(row, cluster, phase);
                        row.quiet.add(quiet);
                        row.disturbed.add(disturbed);
                        long stall = disk.longestMillis();
                        row.ratios.add("%.1f%s"
                                .formatted(
                                        p99(disturbed) / p99(quiet),
                                        stall < STALL_MILLIS ? "" : " (disk " + stall + " ms)"));
                    }
                }
            }
        }
        print(rows);
    }

    /** Gets the code compiled, and gives the log a backlog that is larger than the buffers between a node and a reader. */
    private static void warmUp(LocalCluster cluster, Walnut reader) throws IOException {
        List<Walnut> writers =
                Stream.generate(() -> cluster.client().build()).limit(8).toList();
        try {
            Histogram _ = latencies(writers, reader, 1_000, Duration.ofSeconds(Integer.getInteger("warm-up", 30)));
        } finally {
            writers.forEach(Walnut::close);
        }
    }

    private static Histogram latencies(List<Walnut> writers, Walnut reader, int recordBytes, Duration length)
            throws IOException {
        try (LogReader tail = reader.tail(LOG, reader.describe(LOG).endOffset())) {
            EndToEnd.Outcome outcome = EndToEnd.measure(
                    new EndToEnd.Plan(
                            LOG, recordBytes, RATE * writers.size(), SETTLE, length, Duration.ofSeconds(30), true),
                    writers,
                    tail);
            assertThat(outcome.violations()).isEmpty();
            return outcome.delivered().latencies();
        }
    }

    private static Histogram beside(Row row, LocalCluster cluster, Callable<Histogram> phase) throws Exception {
        try (Walnut client = cluster.client().build();
                ExecutorService threads = Executors.newCachedThreadPool()) {
            List<Future<?>> running = new ArrayList<>();
            for (int i = 0; i < row.threads; i++) {
                String node = cluster.nodes().get(i % cluster.nodes().size()).endpoint();
                running.add(threads.submit(() -> {
                    row.work.run(client, node, row.records);
                    return true;
                }));
            }
            try {
                Histogram latencies = phase.call();
                assertThat(running).as("%s for the whole phase", row.name).noneMatch(Future::isDone);
                return latencies;
            } finally {
                threads.shutdownNow();
            }
        }
    }

    private static Work reader(Duration pause) {
        return (client, node, records) -> {
            try (LogReader tail = client.tail(LOG, ReadOptions.from(0).at(node))) {
                while (tail.next() != null) {
                    records.increment();
                    Thread.sleep(pause);
                }
            }
        };
    }

    private static Work flood(int recordBytes) {
        return (client, _, records) -> {
            Record record = Record.of(new byte[recordBytes]);
            while (!Thread.currentThread().isInterrupted()) {
                client.append("flood", record);
                records.increment();
            }
        };
    }

    private static double p99(Histogram latencies) {
        return latencies.getValueAtPercentile(99) / 1e6;
    }

    private static void print(List<Row> rows) {
        System.out.printf(
                "p99 from append to tail at %d records/s; quotas per client and second: %s, %d requests%n",
                RATE, QUOTA_BYTES, QUOTA_REQUESTS);
        System.out.println(
                "| disturbance | its records | at first, ms | quiet, ms | disturbed, ms | ratio | of p90 | of p50 | by round |");
        System.out.println("|---|---|---|---|---|---|---|---|---|");
        for (Row row : rows) {
            System.out.printf(
                    "| %s | %d | %s | %.1f | %.1f | %.2f | %.2f | %.2f | %s |%n",
                    row.name,
                    row.records.sum(),
                    String.join(" ", row.first),
                    p99(row.quiet),
                    p99(row.disturbed),
                    row.ratio(99),
                    row.ratio(90),
                    row.ratio(50),
                    String.join(" ", row.ratios));
        }
    }
}
