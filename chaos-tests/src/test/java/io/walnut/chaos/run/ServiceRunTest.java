package io.walnut.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.export.Exports;
import io.walnut.chaos.workload.Pace;
import io.walnut.chaos.workload.Workloads;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class ServiceRunTest {
    @TempDir
    Path directory;

    @Test
    void theServiceWorkloadIsRecordedJudgedAndExported() throws Exception {
        Duration time = Duration.ofSeconds(5);
        ChaosRun.Settings settings = new ChaosRun.Settings(
                1,
                time,
                Workloads.named("service"),
                List.of(),
                Duration.ofSeconds(1),
                16,
                1,
                Pace.pausing(Duration.ZERO),
                List.of());
        try (Cluster cluster = ClusterBackends.named("in-process").create(directory.resolve("cluster"), 3, 1)) {
            ChaosRun.Result result = new ChaosRun(cluster, settings, directory).run();
            assertThat(result.good()).as("%s", result).isTrue();
            assertThat(result.verdict().logs()).isEqualTo(17);
            Exports.write(result.history(), directory, Exports.all(), null);
        }
        assertThat(directory.resolve("history.edn")).content().contains(":f :compact", ":max_records 20");
        assertThat(directory.resolve("porcupine.json"))
                .content()
                .contains("conditions")
                .doesNotContain("by-key", "by-count");
    }
}
