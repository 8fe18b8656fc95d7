package io.walnut.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.ContainerCluster;
import io.walnut.chaos.fault.Faults;
import io.walnut.testing.Prerequisites;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The product's image under faults of its processes, its network and its disks. */
@Tag("container")
class ContainerRunTest {
    private static final long SECONDS = Long.getLong("walnut.seconds", 30);
    private static final long SEED = Long.getLong("walnut.seed", 1);

    @TempDir
    Path directory;

    @BeforeEach
    void needsADockerEngine() {
        Optional<String> missing = ClusterBackends.named(ContainerCluster.KIND).missing();
        if (missing.isPresent()) {
            Prerequisites.missing("the runs on containers cannot run: " + missing.get());
        }
    }

    @Test
    @Timeout(value = 8, unit = TimeUnit.MINUTES)
    @Tag("slow")
    void containersUnderFaultsKeepTheirGuarantees() throws Exception {
        try (Cluster cluster = ClusterBackends.named(ContainerCluster.KIND).create(directory.resolve("cluster"), 3)) {
            ChaosRun.Result result = CheckedRun.on(
                    cluster,
                    directory,
                    SEED,
                    SECONDS,
                    Faults.named(List.of("kill-leader", "pause-one", "partition-leader", "power-cut-all")),
                    Duration.ofSeconds(6));
            assertThat(result.skipped()).isEmpty();
        }
    }

    /** A power cut relies on it: a node that ran between its pause and its end would see its disk fail, and report damage. */
    @Test
    @Timeout(value = 3, unit = TimeUnit.MINUTES)
    void aPausedNodeIsKilledWithoutRunningAgain() throws Exception {
        try (var cluster =
                (ContainerCluster) ClusterBackends.named(ContainerCluster.KIND).create(directory.resolve("one"), 1)) {
            Cluster.Node node = cluster.nodes().getFirst();
            cluster.start(node);
            cluster.awaitReady(Duration.ofMinutes(1));
            cluster.pause(node);
            // The JVM prints its threads as soon as it runs again.
            Process quit = new ProcessBuilder(
                            "sh", "-c", "kill -QUIT " + cluster.pid(node).orElseThrow())
                    .start();
            assertThat(quit.waitFor()).isZero();

            cluster.kill(node);

            assertThat(cluster.pid(node)).isEmpty();
            assertThat(cluster.output(node)).content().contains("started").doesNotContain("Full thread dump");
        }
    }
}
