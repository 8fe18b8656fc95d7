package io.walnut.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.workload.Pace;
import io.walnut.chaos.workload.Workloads;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** A run of six clients on two logs, which must end with a conclusive check and no violation. */
final class CheckedRun {
    private static final int PROCESSES = 6;
    private static final int LOGS = 2;
    private static final Pace PACE = Pace.pausing(Duration.ofMillis(2));

    private CheckedRun() {}

    /** Fails if the check finds a violation, or if no fault was injected. */
    static ChaosRun.Result on(
            Cluster cluster, Path directory, long seed, long seconds, List<Fault> faults, Duration faultEvery)
            throws Exception {
        return on(cluster, directory, seed, seconds, faults, faultEvery, "append-read");
    }

    static ChaosRun.Result on(
            Cluster cluster,
            Path directory,
            long seed,
            long seconds,
            List<Fault> faults,
            Duration faultEvery,
            String workload)
            throws Exception {
        ChaosRun.Result result = evenIfFaultsMiss(cluster, directory, seed, seconds, faults, faultEvery, workload);
        assertThat(result.injected()).as("injected faults").isNotEmpty();
        return result;
    }

    /** For a caller that checks by itself, over several runs, that the faults have hit. */
    static ChaosRun.Result evenIfFaultsMiss(
            Cluster cluster,
            Path directory,
            long seed,
            long seconds,
            List<Fault> faults,
            Duration faultEvery,
            String workload)
            throws Exception {
        ChaosRun.Result result = new ChaosRun(
                        cluster,
                        new ChaosRun.Settings(
                                seed,
                                Duration.ofSeconds(seconds),
                                Workloads.named(workload),
                                faults,
                                faultEvery,
                                PROCESSES,
                                LOGS,
                                PACE,
                                List.of()),
                        directory)
                .run();
        System.out.println(result);
        assertThat(result.brokenOff()).isEmpty();
        assertThat(result.verdict().violations()).isEmpty();
        assertThat(result.verdict().conclusive()).isTrue();
        assertThat(result.damages()).isEmpty();
        assertThat(result.acknowledged()).isPositive();
        return result;
    }
}
