package io.walnut.chaos.process;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.ProcessCluster;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.disk.SystemCallFault;
import io.walnut.cli.local.LocalCluster;
import io.walnut.client.Alarms;
import io.walnut.client.Walnut;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Delays each sync of the leader's process, and prints how long it keeps leading. */
@Tag("slow")
class SlowLeaderTest {
    @ParameterizedTest
    @ValueSource(ints = {50, 200, 500})
    void leadershipLeavesASlowDisk(int millis, @TempDir Path directory) throws Exception {
        LocalCluster local = LocalCluster.create(directory, LogContent.steadyNodes());
        Fault fault = SystemCallFault.slowLeader(Duration.ofMillis(millis));
        try (ProcessCluster cluster = new ProcessCluster(local);
                Walnut walnut = LogContent.connect(local)) {
            assertThat(fault.possible(cluster)).as("strace is installed").isTrue();
            local.start();
            local.awaitReady(LocalCluster.START_TIMEOUT);
            Alarms alarms = new Alarms(walnut.admin());
            try (Walnut client = Walnut.connect(local.endpoints());
                    NumberedLoad load = new NumberedLoad(client, Duration.ZERO)) {
                load.awaitMore(100);
                try {
                    String sick = fault.begin(cluster, new Random(1)).getFirst();
                    long begin = System.nanoTime();
                    await("another leader", () -> !LogContent.leader(walnut).equals(sick));
                    System.out.println(millis + " ms per sync: another leader after "
                            + (System.nanoTime() - begin) / 1_000_000 + " ms");
                    await(
                            "the alarm",
                            () -> alarms.list().stream()
                                    .anyMatch(alarm -> alarm.node().equals(sick)
                                            && alarm.kind().equals("slow-disk")));
                } finally {
                    fault.heal(cluster);
                }
                String next = LogContent.leader(walnut);
                await("the alarm has ended", () -> alarms.list().isEmpty());
                assertThat(LogContent.leader(walnut)).isEqualTo(next);
                load.verifyAt(local.nodes());
            }
        }
    }
}
