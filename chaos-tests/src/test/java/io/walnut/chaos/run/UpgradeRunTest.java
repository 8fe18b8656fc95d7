package io.walnut.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.OldVersion;
import io.walnut.chaos.cluster.UpgradeCluster;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.Faults;
import io.walnut.chaos.fault.Nemesis;
import io.walnut.chaos.fault.disk.SystemCallFault;
import io.walnut.cli.local.LocalCluster;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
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
        LocalCluster local = LocalCluster.create(
                directory.resolve("cluster"),
                LocalCluster.Settings.ofNodes(3).kafka().with("snapshot.every", "5s"));
        try (UpgradeCluster cluster = new UpgradeCluster(local, OldVersion.PREVIOUS.home())) {
            var faults = Faults.named(List.of("upgrade", "kill-leader", "pause-leader"));
            CheckedRun.on(cluster, directory, SEED, SECONDS, faults, Duration.ofSeconds(10), workload);
            assertThat(cluster.old()).as("nodes that were not upgraded").isEmpty();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void nothingIsLostWhileTheDisksOfTwoVersionsStall(int upgraded, @TempDir Path directory) throws Exception {
        LocalCluster local = LocalCluster.create(
                directory.resolve("cluster"), LocalCluster.Settings.ofNodes(3).with("snapshot.every", "5s"));
        try (UpgradeCluster cluster = new UpgradeCluster(local, OldVersion.PREVIOUS.home())) {
            cluster.nodes().subList(0, upgraded).forEach(cluster::upgrade);
            Duration stall = Duration.ofMillis(400);
            List<Fault> faults = List.of(
                    SystemCallFault.slowLeader(stall),
                    SystemCallFault.slowDisk(stall),
                    Faults.named(List.of("kill-leader")).getFirst());

            ChaosRun.Result result = CheckedRun.on(
                    cluster, directory, SEED, SECONDS * 3 / 4, faults, Duration.ofSeconds(10), "append-read");

            assertThat(result.injected())
                    .extracting(Nemesis.Injected::fault)
                    .contains("slow-disk-leader", "slow-disk-one", "kill-leader");
        }
    }
}
