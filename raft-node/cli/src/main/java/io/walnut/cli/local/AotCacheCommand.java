package io.walnut.cli.local;

import io.walnut.client.Appender;
import io.walnut.client.LogReader;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * {@code walnut aot-cache}: creates the cache described at {@link AotCache}, by running a cluster for a short time.
 *
 * <p>The recording comes from one of three nodes, because a single node neither holds elections nor replicates. That node
 * recovers from a crash, follows and then leads, so the cache covers a restart and both roles.
 */
@Command(
        name = "aot-cache",
        mixinStandardHelpOptions = true,
        description =
                "Make this installation start faster by creating lib/walnut.aot. Run it again after an update of the"
                        + " JDK or of Walnut.")
public final class AotCacheCommand implements Callable<Integer> {
    private static final int RECORDS = 20_000;
    /** Enough for the compiler to learn the way of a single append. */
    private static final int SINGLE_RECORDS = 2_500;

    private static final String LOG = "warm-up";
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(60);

    /** The time limit for the JVM to end, because it writes the cache then. */
    private static final Duration WRITING_TIMEOUT = Duration.ofMinutes(5);

    @Option(
            names = "--port",
            paramLabel = "PORT",
            defaultValue = "0",
            description = "Client port of the first of three temporary nodes, as for 'up' (default: free ports).")
    int port;

    @Spec
    CommandSpec spec;

    @Override
    public Integer call() throws Exception {
        ThrowawayCluster.checkPort(spec, port);
        String home = System.getProperty("walnut.home");
        if (home == null) {
            throw new IOException("there is no installation to create a cache for; run bin/walnut of a distribution");
        }
        Path cache = AotCache.of(Path.of(home));
        // Always the same directory, so that the next run can clean up if this process is killed.
        Path directory = cache.resolveSibling("walnut.aot.work");
        try (UpLock _ = UpLock.take(directory, "aot-cache")) {
            deleteLeftovers(directory);
            create(directory, cache);
        }
        spec.commandLine().getOut().printf("%s: %,d bytes%n", cache, Files.size(cache));
        return 0;
    }

    private static void deleteLeftovers(Path directory) throws IOException {
        UnfinishedCluster.delete(directory);
        if (Files.isDirectory(directory.resolve("n1"))) {
            try (LocalCluster left = LocalCluster.open(directory, LocalCluster.DEFAULT_HEAP)) {
                left.killAll();
                left.delete();
            }
        }
    }

    private void create(Path directory, Path cache) throws IOException, InterruptedException {
        byte[] checksums = AotCache.checksumJars(cache);
        // So small that the training finds, and creates, sealed segments and snapshots.
        LocalCluster.Settings settings = LocalCluster.Settings.ofNodes(3)
                .firstPort(port)
                .kafka()
                .with("wal.segment-size", "16MiB")
                .with("snapshot.every-bytes", "12MiB");
        try (ThrowawayCluster throwaway =
                new ThrowawayCluster(LocalCluster.create(directory, settings, List.of()), false)) {
            LocalCluster cluster = throwaway.cluster();
            Path created =
                    Files.createDirectories(cluster.node("n1").dataDirectory()).resolve("walnut.aot");
            train(cluster, created);
            List<String> killed = cluster.stop(WRITING_TIMEOUT);
            if (!killed.isEmpty() || !Files.exists(created)) {
                throw new IOException("the JVM has not written a cache; the end of its output is in "
                        + cluster.node("n1").outputFile());
            }
            AotCache.install(created, cache, checksums);
            throwaway.done();
        }
    }

    /**
     * The cache also holds what the compiler has learned. So n1 recovers from a crash, follows, and then takes over: it has the first
     * turn.
     */
    private static void train(LocalCluster cluster, Path cache) throws IOException, InterruptedException {
        for (String node : List.of("n2", "n3", "n1")) {
            cluster.start(node, List.of("-XX:TieredStopAtLevel=1"));
        }
        cluster.awaitReady(LocalCluster.START_TIMEOUT);
        try (Walnut walnut = Walnut.connect(cluster.endpoints())) {
            append(walnut, "kept", 0);
            cluster.kill("n1");
            cluster.start("n1", AotCache.optionsToCreate(cache)); // meanwhile, one of the others is elected
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            work(walnut);
            String leader = walnut.status().leaderId();
            if (!leader.isEmpty() && !leader.equals("n1")) {
                cluster.kill(leader);
                work(walnut);
            }
        }
    }

    private static void append(Walnut walnut, String log, int singleRecords) {
        byte[] record = new byte[1024];
        walnut.createLogIfAbsent(log);
        try (Appender appender = walnut.appender(log)) {
            for (int i = 0; i < RECORDS; i++) {
                appender.add(record);
                if (i >= RECORDS - singleRecords) {
                    appender.flush();
                }
            }
        }
    }

    private static void work(Walnut walnut) {
        append(walnut, LOG, SINGLE_RECORDS);
        try (LogReader reader = walnut.read(LOG, 0)) {
            while (reader.poll(READ_TIMEOUT) != null) {
                // Reading is all that is needed.
            }
        }
        walnut.delete(LOG);
    }
}
