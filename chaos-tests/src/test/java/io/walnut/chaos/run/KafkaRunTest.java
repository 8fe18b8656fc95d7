package io.walnut.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.export.Exports;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.Faults;
import io.walnut.chaos.workload.Pace;
import io.walnut.chaos.workload.Workload;
import io.walnut.chaos.workload.Workloads;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class KafkaRunTest {
    @TempDir
    Path directory;

    @Test
    void kafkaClientsKeepTheirGuaranteesUnderFaults() throws Exception {
        List<Fault> faults = Faults.named(List.of("partition-leader", "garbage"));
        try (Cluster cluster = ClusterBackends.named("in-process").create(directory.resolve("cluster"), 3, 1, true)) {
            ChaosRun.Result result = new ChaosRun(cluster, settings(Workloads.named("kafka"), faults), directory).run();

            assertThat(result.good()).as("%s", result).isTrue();
            assertThat(result.injected()).isNotEmpty();
            assertThat(result.verdict().logs()).isEqualTo(6);
            Exports.write(result.history(), directory, Exports.all(), null);
        }
        assertThat(directory.resolve("history.edn"))
                .content()
                .contains(":f :fence", ":f :commit_offset", ":node \"n3/kafka\"", ":node \"n3\"");
    }

    @Test
    void aRunInWhichOneActivityStallsIsNotGood() throws Exception {
        try (Cluster cluster = ClusterBackends.named("in-process").create(directory.resolve("cluster"), 1, 1)) {
            ChaosRun.Result result = new ChaosRun(
                            cluster, settings(new StallingWorkload(), List.of()), directory, Duration.ofMillis(200))
                    .run();

            assertThat(result.brokenOff()).startsWith("no progress").endsWith("before the first fault: polls");
            assertThat(result.verdict().conclusive()).isTrue();
            assertThat(result.good()).isFalse();
        }
    }

    private static ChaosRun.Settings settings(Workload workload, List<Fault> faults) {
        return new ChaosRun.Settings(
                1,
                Duration.ofSeconds(8),
                workload,
                faults,
                Duration.ofSeconds(3),
                1,
                1,
                Pace.pausing(Duration.ZERO),
                List.of());
    }

    private static final class StallingWorkload implements Workload {
        @Override
        public String name() {
            return "stalling";
        }

        @Override
        public String text() {
            return "appends, but never polls";
        }

        @Override
        public List<String> activities(int nodes) {
            return List.of("polls");
        }

        @Override
        public Workload.Client client(Context context) {
            return Workloads.named("append-read").client(context);
        }
    }
}
