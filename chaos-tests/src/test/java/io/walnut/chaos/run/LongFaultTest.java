package io.walnut.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.NamespaceCluster;
import io.walnut.chaos.cluster.NamespacesNeeded;
import io.walnut.chaos.fault.Faults;
import io.walnut.chaos.workload.Pace;
import io.walnut.chaos.workload.Workloads;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Faults that only show when they last, each alone: nothing is violated, and clients wait no longer than promised. */
@Tag("slow")
class LongFaultTest {
    private static final long SEED = Long.getLong("walnut.seed", 1);
    private static final int PROCESSES = 8;
    private static final int LOGS = 3;
    private static final Duration BEFORE = Duration.ofSeconds(10);
    private static final Pace PACE = Pace.of(200);

    @TempDir
    Path directory;

    @BeforeEach
    void check() {
        NamespacesNeeded.check();
    }

    @ParameterizedTest
    @CsvSource({
        "frozen-disk-leader, 60, append-read",
        "pause-all, 70, append-read",
        "partition-peers, 240, append-read",
        "partition-all, 240, append-read",
        "disk-used-up, 60, tail",
    })
    void theClusterKeepsItsGuarantees(String fault, int seconds, String workload) throws Exception {
        ChaosRun.Result result;
        try (Cluster cluster = ClusterBackends.named(NamespaceCluster.KIND).create(directory.resolve("cluster"), 3)) {
            ChaosRun.Settings settings = new ChaosRun.Settings(
                    SEED,
                    Duration.ofSeconds(1), // one fault
                    Workloads.named(workload),
                    Faults.named(List.of(fault)),
                    BEFORE,
                    PROCESSES,
                    LOGS,
                    PACE,
                    List.of(fault),
                    Duration.ofSeconds(seconds));
            result = new ChaosRun(cluster, settings, directory).run();
        }
        System.out.println(result);
        assertThat(result.exceededBounds()).isEmpty();
        assertThat(result.verdict().violations()).isEmpty();
        assertThat(result.good()).isTrue();
    }
}
