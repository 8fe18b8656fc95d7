package io.walnut.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.ClusterBackend;
import io.walnut.chaos.cluster.TieredCluster;
import io.walnut.chaos.cluster.store.StoreStep;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.FaultClass;
import io.walnut.chaos.fault.Faults;
import io.walnut.chaos.fault.NamedFault;
import io.walnut.chaos.workload.Pace;
import io.walnut.chaos.workload.Workloads;
import io.walnut.testing.Prerequisites;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** Injects faults of tiered storage one after the other, and requires that each has hit the requests that it is aimed at. */
@Tag("slow")
class TieredRunTest {
    private static final long SEED = Long.getLong("walnut.seed", 1);

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    @Timeout(600)
    void wrongAnswersAndALateUploadLoseNothingAndLeaveNothing() throws Exception {
        run("store-wrong", "store-unconfirmed", "archive-late-upload");
    }

    @Test
    @Timeout(1800)
    void leaderEndsAtEachStepAndEachRequestFailsInEachWay() throws Exception {
        run(
                "store-refused",
                "store-overloaded",
                "store-unconfirmed",
                "store-cut",
                "store-late",
                "store-wrong",
                "archive");
    }

    private void run(String... names) throws Exception {
        ClusterBackend backend = ClusterBackends.named(TieredCluster.KIND);
        backend.missing().ifPresent(Prerequisites::missing);
        System.out.println("-Dwalnut.seed=" + SEED + " in " + directory);
        var sequence = new FaultSequence(Faults.named(List.of(names)));
        var settings = new ChaosRun.Settings(
                SEED,
                Duration.ofSeconds(3),
                Workloads.named("catch-up"),
                List.of(sequence),
                Duration.ofMillis(300),
                4,
                3,
                Pace.pausing(Duration.ofMillis(20)),
                List.of(sequence.name()));
        try (Cluster cluster = backend.create(directory.resolve("cluster"), 3, SEED)) {
            ChaosRun.Result result = new ChaosRun(cluster, settings, directory).run();

            System.out.println(result);
            assertThat(result.good()).as("%s", result).isTrue();
            assertThat(sequence.hits)
                    .hasSameSizeAs(sequence.faults)
                    .allSatisfy((name, hit) -> assertThat(hit)
                            .as(name)
                            .hasSize(name.startsWith("store-") ? StoreStep.values().length : 1));
        }
    }

    /** Injects each of its faults once, whereas a run would choose at random until its time is over. */
    private static final class FaultSequence extends NamedFault {
        final List<Fault> faults;
        final Map<String, List<String>> hits = new LinkedHashMap<>();

        FaultSequence(List<Fault> faults) {
            super("sequence", FaultClass.ARCHIVING_LEADER);
            this.faults = faults;
        }

        @Override
        public List<String> begin(Cluster cluster, Random random) throws IOException, InterruptedException {
            if (!hits.isEmpty()) {
                return List.of();
            }
            for (Fault fault : faults) {
                try {
                    hits.put(fault.name(), fault.begin(cluster, random));
                } finally {
                    fault.heal(cluster);
                }
            }
            return List.copyOf(hits.keySet());
        }
    }
}
