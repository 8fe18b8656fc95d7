package io.walnut.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Lists;
import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.NamespaceCluster;
import io.walnut.chaos.cluster.NamespacesNeeded;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.Faults;
import io.walnut.chaos.process.QuickStart;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** {@code -Dwalnut.seed=N}, {@code -Dwalnut.seconds=N}. */
@Tag("namespace")
@ExtendWith(QuickStart.class)
class NamespaceRunTest {
    private static final long SEED = Long.getLong("walnut.seed", 1);
    private static final Duration PERIOD = Duration.ofSeconds(6);
    private static final int MOST_ROUNDS = 5;

    @TempDir
    Path directory;

    @BeforeEach
    void check() {
        NamespacesNeeded.check();
    }

    @Test
    void aClusterOnNetworksAndDisksOfItsOwnKeepsItsGuarantees() throws Exception {
        ChaosRun.Result result = run(0, Long.getLong("walnut.seconds", 30), Faults.all());

        assertThat(result.injected()).as("injected faults").isNotEmpty();
    }

    @Test
    @Tag("slow")
    void itKeepsThemUnderEachFaultOfTheFirstHalf() throws Exception {
        runEachFault(0);
    }

    @Test
    @Tag("slow")
    void itKeepsThemUnderEachFaultOfTheSecondHalf() throws Exception {
        runEachFault(1);
    }

    /** A fault may find no target, or miss its turn on a slow machine. Further runs give more turns to the faults that are left. */
    private void runEachFault(int half) throws Exception {
        List<Fault> left = new ArrayList<>(
                Lists.partition(Faults.all(), Math.ceilDiv(Faults.all().size(), 2))
                        .get(half));
        for (int round = 0; round < MOST_ROUNDS && !left.isEmpty(); round++) {
            long seconds = (left.size() + 1L + 2L * round) * PERIOD.toSeconds() * 3 / 2;
            ChaosRun.Result result = run(round, seconds, List.copyOf(left));
            left.removeIf(fault -> result.skipped().contains(fault.name())
                    || result.injected().stream().anyMatch(done -> done.fault().equals(fault.name())));
        }
        assertThat(left).extracting(Fault::name).as("faults that hit nothing").isEmpty();
    }

    private ChaosRun.Result run(int round, long seconds, List<Fault> faults) throws Exception {
        Path own = Files.createDirectory(directory.resolve("run-" + round));
        try (Cluster cluster = ClusterBackends.named(NamespaceCluster.KIND).create(own.resolve("cluster"), 3)) {
            return CheckedRun.evenIfFaultsMiss(cluster, own, SEED + round, seconds, faults, PERIOD, "append-read");
        }
    }
}
