package io.walnut.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.OldVersion;
import io.walnut.chaos.cluster.UpgradeCluster;
import io.walnut.chaos.fault.Faults;
import io.walnut.cli.local.LocalCluster;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Nodes are upgraded one by one between kills and pauses, and the checker watches. */
@Tag("slow")
@Timeout(1800)
class UpgradeRunTest {
    private static final long SECONDS = Long.getLong("walnut.seconds", 120);
    private static final long SEED = Long.getLong("walnut.seed", 1);

    @ParameterizedTest
    @ValueSource(strings = {"append-read", "service", "kafka"})
    void nothingIsLostWhileTwoVersionsRunTogether(String workload, @TempDir Path directory) throws Exception {
        run(workload, List.of("upgrade", "kill-leader", "pause-leader"), directory);
    }

    @Test
    void nothingIsLostWhileTheDisksOfTwoVersionsStall(@TempDir Path directory) throws Exception {
        run("append-read", List.of("upgrade", "kill-leader", "slow-disk-leader", "slow-disk-one"), directory);
    }

    private static void run(String workload, List<String> faultNames, Path directory) throws Exception {
        LocalCluster local = LocalCluster.create(
                directory.resolve("cluster"),
                LocalCluster.Settings.ofNodes(3).kafka().with("snapshot.every", "5s"));
        try (UpgradeCluster cluster = new UpgradeCluster(local, OldVersion.home())) {
            var faults = Faults.named(faultNames);
            CheckedRun.on(cluster, directory, SEED, SECONDS, faults, Duration.ofSeconds(10), workload);
            assertThat(cluster.old()).as("nodes that were not upgraded").isEmpty();
        }
    }
}
