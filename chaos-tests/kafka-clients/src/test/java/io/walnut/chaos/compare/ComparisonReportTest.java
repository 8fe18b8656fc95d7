package io.walnut.chaos.compare;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.DoubleStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ComparisonReportTest {
    private static final ProcessorTime CLEAN = new ProcessorTime(5, List.of(1.0, 4.0, 2.0, 3.0), 0.1, 0.1);

    private static RowMeasurement measured(Contender system, ProcessorTime time, double... rates) {
        return new RowMeasurement(
                system,
                ComparisonRow.SATURATED_100,
                0,
                "a machine",
                DoubleStream.of(rates)
                        .mapToObj(rate -> RoundResult.of(rate, 1_000_000))
                        .toList(),
                time,
                "");
    }

    @Test
    void separateRunsArePooled(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("results.jsonl");
        measured(Contender.WALNUT, CLEAN, 8000, 2000).appendTo(file);
        measured(Contender.KAFKA, CLEAN, 4000, 1000, 2000).appendTo(file);
        measured(Contender.WALNUT, CLEAN, 3000, 5000).appendTo(file);

        assertThat(new ComparisonReport(RowMeasurement.readAll(file)).markdown())
                .contains(
                        "| 100 B, saturated, records/s | 4,000 (2,000 to 8,000) | 2,000 (1,000 to 4,000) |",
                        "| workload | walnut / kafka |",
                        "| 100 B, saturated | 2 (0.5 to 8) |",
                        "| 100 B, saturated | walnut | 5 / 0.5 | 20 / 2 | 10 / 1 | 15 / 1.5 | 50 / 5 |")
                .doesNotContain("Warnings");
    }

    @Test
    void warningMarksTheFigureAndItsRatio() {
        var noisy = new ProcessorTime(5, CLEAN.processes(), 2, 2.5);
        assertThat(new ComparisonReport(
                                List.of(measured(Contender.WALNUT, CLEAN, 30), measured(Contender.KAFKA, noisy, 10)))
                        .markdown())
                .contains(
                        "| 30 | 10 (!) |",
                        "| 3 (!) |",
                        "kafka: did not settle (compilers used 20 %",
                        "other processes used 0.5 cores");
    }

    @Test
    void aFixedRateHasItsMedianToo() {
        var fixed = new RowMeasurement(
                Contender.KAFKA,
                ComparisonRow.FIXED_RATE,
                2000,
                "a machine",
                List.of(new RoundResult(9, 1000, 2, false)),
                CLEAN,
                "");
        assertThat(new ComparisonReport(List.of(fixed)).markdown())
                .contains(
                        "| p50 from the due time at 2,000 records/s, ms | 2 |",
                        "| p99 from the due time at 2,000 records/s, ms | 9 |",
                        "before they are on a disk");
    }

    @Test
    void failedRowHasNoFigureAndNoRatio() {
        var failed = new RowMeasurement(
                Contender.KAFKA, ComparisonRow.SATURATED_100, 0, "a machine", List.of(), null, "failed: full");
        assertThat(new ComparisonReport(List.of(measured(Contender.WALNUT, CLEAN, 30), failed)).markdown())
                .contains("| 30 | - (!) |", "| 100 B, saturated | - (!) |", "kafka: failed: full");
    }

    @Test
    void workAndWarmUpAreSavedAndReported(@TempDir Path directory) throws IOException {
        var curve = new WarmUpCurve(List.of(new WarmUpCurve.Step(8, 800, 5), new WarmUpCurve.Step(16, 9600, 2)), false);
        String perf = "<not counted>,,raw_syscalls:sys_enter,0,100.00,,\n250,,context-switches,1188,100.00,,\n";
        var leader = new WorkCounts(
                500_000,
                WorkCounter.count(perf, WorkCounter.SYSTEM_CALLS),
                WorkCounter.count(perf, WorkCounter.THREAD_SWITCHES),
                0.004);
        Path file = directory.resolve("results.jsonl");
        new RowMeasurement(
                        Contender.WALNUT,
                        ComparisonRow.CLIENTS,
                        0,
                        "a machine",
                        List.of(RoundResult.of(1, 1)),
                        CLEAN,
                        "",
                        curve,
                        List.of(new WorkCounts(1, 2, 3, 4e-6), leader.dividedBy(100)))
                .appendTo(file);
        assertThat(new ComparisonReport(RowMeasurement.readAll(file)).markdown())
                .contains(
                        "| walnut | client | 1 | 2 | 3 | 4 |",
                        "| walnut | leader | 5,000 | - | 2.5 | 40 |",
                        "| walnut | over 24 | over 7 | 200; 600 |");
    }
}
