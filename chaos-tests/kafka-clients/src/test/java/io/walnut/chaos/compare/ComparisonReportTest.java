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
}
