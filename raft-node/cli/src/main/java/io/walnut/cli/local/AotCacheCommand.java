package io.walnut.cli.local;

import io.walnut.client.Appender;
import io.walnut.client.ClusterMembers;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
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
    private static final List<String> QUICK_COMPILER = List.of("-XX:TieredStopAtLevel=1");

    /** The time limit for the JVM to end, because it writes the cache then. */
    private static final Duration WRITING_TIMEOUT = Duration.ofMinutes(5);

    @Option(
            names = "--port",
            paramLabel = "PORT",
            defaultValue = "0",
            description = "Client port of the first of three temporary nodes, as for 'up' (default: free ports).")
    int port;

    @Option(names = "--tls", description = "Train with TLS, for nodes that use it.")
    boolean tls;

    /** For {@code CacheCreation}, which cannot write to the installation. */
    @Option(names = "--user-cache", hidden = true, paramLabel = "FILE")
    @Nullable
    Path userCache;

    @Spec
    CommandSpec spec;

    @Override
    public Integer call() throws Exception {
        ThrowawayCluster.checkPort(spec, port);
        String home = System.getProperty("walnut.home");
        if (home == null) {
            throw new IOException("there is no installation to create a cache for; run bin/walnut of a distribution");
        }
        Path cache = userCache != null ? userCache.toAbsolutePath() : AotCache.of(Path.of(home));
        // The launcher derives that name from the jars and the JDK, which may have changed since the node started.
        if (userCache != null
                && !cache.equals(Path.of(System.getProperty("walnut.node-cache", ""))
                        .toAbsolutePath()
                        .normalize())) {
            throw new IOException(cache + " is not the cache of this installation; restart the node");
        }
        // Always the same directory, so that the next run can clean up if this process is killed.
        Path directory = cache.resolveSibling("walnut.aot.work");
        try (UpLock _ = UpLock.take(directory, "aot-cache")) {
            deleteLeftovers(directory);
            create(directory, cache, AotCache.of(Path.of(home)));
        }
        spec.commandLine().getOut().printf("%s: %,d bytes%n", cache, Files.size(cache));
        return 0;
    }

    /** An earlier run may have been killed at any step, even while it was deleting its files. */
    static void deleteLeftovers(Path directory) throws IOException {
        UnfinishedCluster.delete(directory);
        List<Path> left;
        try (Stream<Path> children = Files.list(directory)) {
            left = children.filter(child -> !child.endsWith(UpLock.FILE)).toList();
        }
        if (left.stream().anyMatch(node -> Files.exists(node.resolve(ConfigFile.NAME)))) {
            try (LocalCluster cluster = LocalCluster.open(directory, LocalCluster.DEFAULT_HEAP)) {
                cluster.killAll();
            }
        }
        for (Path child : left) {
            ClusterFiles.deleteTree(child);
        }
    }

    private void create(Path directory, Path cache, Path installed) throws IOException, InterruptedException {
        byte[] checksums = AotCache.checksumJars(installed);
        // So small that the training finds, and creates, sealed segments and snapshots.
        LocalCluster.Settings settings = LocalCluster.Settings.ofNodes(3)
                .firstPort(port)
                .kafka()
                .with("wal.segment-size", "16MiB")
                .with("snapshot.every-bytes", "12MiB");
        try (ThrowawayCluster throwaway = new ThrowawayCluster(
                LocalCluster.create(directory, tls ? settings.tls(directory) : settings, List.of()), false)) {
            LocalCluster cluster = throwaway.cluster();
            Path created = throwaway.addDirectory("cache").resolve("walnut.aot");
            train(throwaway, created);
            List<String> killed = cluster.stop(WRITING_TIMEOUT);
            if (!killed.isEmpty() || !Files.exists(created)) {
                throw new IOException("the JVM has not written a cache; the end of its output is in "
                        + cluster.node("n1").outputFile());
            }
            if (!Arrays.equals(checksums, AotCache.checksumJars(installed))) {
                throw new IOException(
                        "the jars of this installation have changed during the training; run this command again");
            }
            if (userCache == null) {
                AotCache.install(created, cache, checksums);
            } else {
                AotCache.installForUser(created, cache);
            }
            throwaway.done();
        }
    }

    /**
     * The cache also holds what the compiler has learned. So n1 recovers from a crash, follows, and then takes over: it has the first
     * turn.
     */
    private static void train(ThrowawayCluster throwaway, Path cache) throws IOException, InterruptedException {
        LocalCluster cluster = throwaway.cluster();
        for (String node : List.of("n2", "n3", "n1")) {
            throwaway.guard(() -> cluster.start(node, QUICK_COMPILER));
        }
        cluster.awaitReady(LocalCluster.START_TIMEOUT);
        var load = new TrainingLoad(cluster);
        try (Walnut walnut = cluster.client().build()) {
            walnut.createLogIfAbsent("kept");
            try (Appender appender = walnut.appender("kept")) {
                TrainingLoad.appendBulk(appender, RECORDS);
            }
            cluster.kill("n1"); // so that one of the others is elected
            throwaway.guard(() -> cluster.start("n1", AotCache.optionsToCreate(cache)));
            cluster.awaitReady(LocalCluster.START_TIMEOUT);
            load.run("following");
            String leader = walnut.status().leaderId();
            if (!leader.isEmpty() && !leader.equals("n1")) {
                cluster.kill(leader);
                throwaway.guard(() -> cluster.start(leader, QUICK_COMPILER));
                cluster.awaitReady(LocalCluster.START_TIMEOUT);
            }
            var _ = new ClusterMembers(walnut).transferLeader("n1");
            load.run("leading");
        }
    }
}
