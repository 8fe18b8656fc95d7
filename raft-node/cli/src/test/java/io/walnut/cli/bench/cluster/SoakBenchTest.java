package io.walnut.cli.bench.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.cli.WalnutCli;
import io.walnut.cli.bench.cluster.SoakReport.Column;
import io.walnut.cli.bench.report.Machine;
import io.walnut.cli.bench.report.Plot;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Output;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

class SoakBenchTest {
    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();

    @TempDir
    Path directory;

    @Test
    void aFigureThatTheNodeDoesNotReportIsShownAsMissing() throws IOException {
        SoakPlan plan = new SoakPlan(List.of(1_000_000L), 1, 100, 10_000, Duration.ofSeconds(30), "512m", false);
        Machine machine = new Machine("2 cores", "Linux", "ext4", "disk", "JDK 25");
        SoakReport report = new SoakReport(machine, plan, Output.TABLE, new PrintWriter(out), new PrintWriter(err));
        report.begin(12_000_000);
        report.add(Map.of(Column.RECORDS, 1e6, Column.HEAP, 7.25, Column.RESTART, 2.5, Column.PAUSE, Double.NaN));
        report.addTails(8, 9.5);

        assertThat(out.toString())
                .contains("12 MB are live", "each 10,000 records after a snapshot")
                .containsPattern("1,000,000 +7.25 +2.5 +- ")
                .contains("9.5 % of a core with 10,000 idle tails, and 8 % without");
        JsonNode stop = new ObjectMapper().readTree(report.json()).at("/stops/0");
        assertThat(stop.path("records").toString()).isEqualTo("1000000");
        assertThat(stop.path("snapshot_pause_ms").isNull()).isTrue();
        assertThat(report.curves()).extracting(Plot.Curve::y).containsExactly(List.of(7.25), List.of(2.5));
    }

    @Test
    void badInputIsRefusedBeforeAnythingStarts() {
        CommandLine walnut = walnut();
        Map.of(
                        "--stops=1M,many",
                        "--stops has 'many'",
                        "--stops=0",
                        "--stops has '0'",
                        "--stops=1000001M",
                        "--stops has '1000001M'",
                        "--stops=2M,2000k",
                        "expected ascending numbers",
                        "--logs=0",
                        "--logs is 0",
                        "--record-size=1MiB",
                        "--record-size is 1048576",
                        "--tails=-1",
                        "--tails is -1",
                        "--window=0",
                        "--window is 0.0",
                        "--saturate=4000",
                        "--saturate is 4000.0",
                        "--plot=soak.svg",
                        "--plot is soak.svg")
                .forEach((option, message) -> {
                    assertThat(walnut.execute("bench", "soak", "--dir=" + directory, option))
                            .isEqualTo(ExitCode.USAGE);
                    assertThat(err.toString()).contains(message);
                });
        assertThat(walnut.execute("bench", "soak", "--dir=" + directory, "--stops=1000000M"))
                .isEqualTo(ExitCode.FAILURE);
        assertThat(err.toString()).contains("GB free; this run needs about 200,001 GB");
        assertThat(directory).isEmptyDirectory();
    }

    /** Slow because it starts the node seven times. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("slow")
    void measuresEveryStopAndLeavesNothingBehind(boolean offline, @TempDir Path results) throws IOException {
        Path json = results.resolve("soak.json");
        Path plot = results.resolve("soak.png");
        List<ProcessHandle> before = ProcessHandle.current().children().toList();
        int code = walnut().execute(
                        "bench",
                        "soak",
                        "--stops=500,2k",
                        "--logs=20",
                        "--offline=" + offline,
                        "--tails=300",
                        "--singles=" + (offline ? 0 : 2_000),
                        "--window=0.2",
                        "--saturate=" + (offline ? 3 : 0),
                        "--dir=" + directory,
                        "--json=" + json,
                        "--plot=" + plot);
        System.out.print(out);

        assertThat(code).as(err.toString()).isZero();
        JsonNode result = new ObjectMapper().readTree(json.toFile());
        assertThat(result.path("stops").findValuesAsText("records")).containsExactly("500", "2000");
        for (JsonNode stop : result.path("stops")) {
            assertThat(stop.path("heap_mb").isNumber()).isTrue();
            assertThat(stop.path("snapshot_pause_ms").isNumber()).isTrue();
            for (String field : List.of(
                    "restart_s", "snapshot_append_ms", "first_read_ms", "warm_read_ms", "descriptors", "disk_mb")) {
                assertThat(stop.path(field).asDouble()).as(field).isPositive();
            }
        }
        assertThat(result.at("/idle_tails/cpu_percent_with").asDouble()).isPositive();
        if (offline) {
            assertThat(result.at("/throughput/saturated_records_per_s").asDouble())
                    .isPositive();
            assertThat(result.at("/throughput/partitioned_records_per_s").asDouble())
                    .isPositive();
        } else {
            assertThat(result.at("/space/single_sealed_bytes").asDouble()).isBetween(100.0, 300.0);
            assertThat(result.at("/space/single_backup_bytes").asDouble()).isBetween(100.0, 300.0);
            assertThat(result.at("/space/disk_per_live").asDouble()).isBetween(1.0, 2.0);
        }
        assertThat(ImageIO.read(plot.toFile())).isNotNull();
        assertThat(directory).isEmptyDirectory();
        assertThat(ProcessHandle.current().children().toList()).isSubsetOf(before);
    }

    private CommandLine walnut() {
        return WalnutCli.commandLine().setOut(new PrintWriter(out)).setErr(new PrintWriter(err));
    }
}
