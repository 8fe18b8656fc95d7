package io.walnut.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.ProcessCluster;
import io.walnut.chaos.cluster.Processes;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.Faults;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class ProcessRunTest {
    private static final long SECONDS = Long.getLong("walnut.seconds", 60);
    private static final long SEED = Long.getLong("walnut.seed", 1);

    @TempDir
    Path directory;

    @Test
    void aClusterUnderKillsAndPausesKeepsItsGuarantees() throws Exception {
        try (Cluster cluster = new ProcessCluster(directory.resolve("cluster"), 3)) {
            CheckedRun.on(cluster, directory, SEED, SECONDS, Faults.all(), Duration.ofSeconds(8));
        }
    }

    @Test
    void aNodeWhoseDiskHangsCanBeKilled() throws Exception {
        Fault hung = Faults.named(List.of("hung-disk-leader")).getFirst();
        try (Cluster cluster = new ProcessCluster(directory.resolve("cluster"), 1)) {
            Cluster.Node node = cluster.nodes().getFirst();
            Processes processes = cluster.ability(Processes.class).orElseThrow();
            cluster.startAll();
            cluster.awaitReady(Duration.ofMinutes(1));
            try (Walnut walnut = Walnut.connect(cluster.endpoints())) {
                walnut.createLog("log");
                var writer = Executors.newSingleThreadScheduledExecutor();
                var _ = writer.scheduleWithFixedDelay(
                        () -> walnut.append("log", Record.of(new byte[1])), 0, 10, TimeUnit.MILLISECONDS);
                try {
                    assertThat(hung.begin(cluster, new Random(SEED))).containsExactly(node.id());

                    processes.kill(node);

                    assertThat(processes.pid(node)).isEmpty();
                } finally {
                    writer.shutdownNow();
                    hung.heal(cluster);
                }
            }
        }
    }
}
