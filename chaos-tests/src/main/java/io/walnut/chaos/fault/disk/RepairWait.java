package io.walnut.chaos.fault.disk;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.DataFiles;
import io.walnut.cli.cluster.ClusterHash;
import io.walnut.cli.cluster.ClusterStorage;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** Waits until the nodes have repaired their files, and checks that they have the same records. */
final class RepairWait {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final Duration DEADLINE = Duration.ofSeconds(20);
    private static final long POLL_MS = 200;

    private RepairWait() {}

    static Walnut connect(Cluster cluster) {
        return Walnut.builder()
                .endpoints(cluster.endpoints())
                .deadline(DEADLINE)
                .build();
    }

    /** Starts the nodes that are down, scrubs all nodes, and deletes the quarantined files, which would fill small disks. */
    static void await(Cluster cluster) throws IOException, InterruptedException {
        cluster.startAll();
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        try (Walnut walnut = connect(cluster)) {
            for (String problem = problem(cluster, walnut); !problem.isEmpty(); problem = problem(cluster, walnut)) {
                if (System.nanoTime() - deadline > 0) {
                    throw new IOException(
                            "the nodes were not repaired within " + TIMEOUT.toSeconds() + " s: " + problem);
                }
                Thread.sleep(POLL_MS);
            }
        }
        for (Cluster.Node node : cluster.nodes()) {
            for (Path file : NodeFiles.EVIDENCE.in(
                    cluster.ability(DataFiles.class).orElseThrow().directory(node))) {
                Files.delete(file);
            }
        }
    }

    private static String problem(Cluster cluster, Walnut walnut) throws IOException, InterruptedException {
        try {
            for (Cluster.Node node : cluster.nodes()) {
                String why = walnut.status(node.endpoint()).notReady();
                if (!why.isEmpty()) {
                    return node.id() + ": " + why;
                }
            }
            var reports = new ClusterStorage(walnut, cluster.endpoints(), TIMEOUT).scrub();
            if (reports.values().stream()
                    .anyMatch(report -> report.getDamagedPlaces() > 0
                            || !report.getFailure().isEmpty())) {
                return reports.toString();
            }
            ClusterHash hash = ClusterHash.of(walnut, cluster.endpoints());
            if (hash.difference().isPresent()) {
                throw new IOException(hash.difference().get());
            }
            return hash.agrees() ? "" : hash.members().toString();
        } catch (WalnutException | UncheckedIOException e) {
            return e.toString();
        }
    }
}
