package io.walnut.chaos.fault.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.ProcessCluster;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.Faults;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** Healing fails unless all nodes become ready and whole, and their hashes agree. */
@Tag("slow")
class RewriteKillsTest {
    private static final int KILLS = Integer.getInteger("walnut.kills", 40);
    private static final long SEED = Long.getLong("walnut.seed", 1);

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void nodesThatAreKilledWhileTheyRepairAndCleanConverge() throws Exception {
        Random random = new Random(SEED);
        List<Fault> faults = Faults.named(List.of("repair-killed", "clean-killed"));
        try (Cluster cluster = new ProcessCluster(directory.resolve("cluster"), 3)) {
            RepairWait.await(cluster);
            int kills = 0;
            for (int round = 0; kills < KILLS; round++) {
                assertThat(round).as("rounds with seed " + SEED).isLessThan(3 * KILLS / 2);
                Fault fault = faults.get(round % 2);
                List<String> hit = fault.begin(cluster, random);
                kills += hit.size() == 2 ? 1 : 0;
                System.out.println("seed " + SEED + ", " + kills + " kills: " + fault + " " + hit);
                fault.heal(cluster);
            }
        }
    }
}
