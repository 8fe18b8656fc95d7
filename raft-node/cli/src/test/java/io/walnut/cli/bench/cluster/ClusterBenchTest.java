package io.walnut.cli.bench.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.cli.WalnutCli;
import io.walnut.cli.bench.cluster.ClusterPlan.Row;
import io.walnut.cli.bench.report.Machine;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Output;
import io.walnut.cli.wal.bench.RowResult;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class ClusterBenchTest {
    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();

    @TempDir
    Path directory;

    @Test
    void theTableStatesTheMethodTheMedianAndTheSpread() {
        report(Output.TABLE, new RowResult.Reference("fio", 8000, RowResult.Unit.OPS_PER_SECOND));
        assertThat(out.toString())
                .contains("30 s of warm-up", "three windows of 0.5 s", "8,000 writes/s, 0.125 ms each")
                .containsPattern("latency +a < b +2.15 ms +0.5 to 1,200");
    }

    @Test
    void jsonHasEveryWindowAndSaysThatFioIsMissing() throws IOException {
        report(Output.JSON, null);
        JsonNode json = new ObjectMapper().readTree(out.toString());
        assertThat(json.at("/figures/0/median").asDouble()).isEqualTo(2.154);
        assertThat(json.at("/figures/0/windows").toString()).isEqualTo("[2.154,1200.0,0.5]");
        assertThat(json.at("/fio_writes_per_s").isNull()).isTrue();
        assertThat(err.toString()).contains("fio is not installed");
    }

    @Test
    void thePageEscapesText() throws IOException {
        ClusterReport report = report(Output.TABLE, null);
        report.note("<script>");
        assertThat(report.html()).contains("a &lt; b", "&lt;script&gt;", "0.5 to 1,200", "fio is not installed");
    }

    @Test
    void badInputIsRefusedBeforeAnythingStarts() {
        CommandLine walnut = walnut();
        Map.of(
                        "--rows=read,fast",
                        "--rows has 'fast'",
                        "--window=0",
                        "--window is 0.0; expected 0.1 to",
                        "--warm-up=NaN",
                        "--warm-up is NaN",
                        "--heap=much",
                        "--heap is much",
                        "--json=" + directory,
                        "--json is",
                        "--html=" + directory.resolve("absent/page.html"),
                        "--html is")
                .forEach((option, message) -> {
                    assertThat(walnut.execute("bench", "cluster", "--dir=" + directory, option))
                            .isEqualTo(ExitCode.USAGE);
                    assertThat(err.toString()).contains(message);
                });
        assertThat(walnut.execute("bench", "cluster", "--dir=" + directory, "--rows=all", "--window=86400"))
                .isEqualTo(ExitCode.FAILURE);
        assertThat(err.toString()).contains("GB free; this run needs about 311,046 GB");
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    @Tag("slow")
    void measuresEveryRowAndLeavesNothingBehind(@TempDir Path results) throws IOException {
        Path json = results.resolve("cluster.json");
        Path html = results.resolve("cluster.html");
        List<ProcessHandle> before = ProcessHandle.current().children().toList();
        int code = walnut().execute(
                        "bench",
                        "cluster",
                        "--rows=all",
                        "--warm-up=1.5",
                        "--row-warm-up=0.2",
                        "--window=1.5",
                        "--dir=" + directory,
                        "--json=" + json,
                        "--html=" + html);
        System.out.print(out);

        assertThat(code).as(err.toString()).isZero();
        JsonNode figures = new ObjectMapper().readTree(json.toFile()).path("figures");
        assertThat(figures.findValuesAsText("row"))
                .hasSameElementsAs(Arrays.stream(Row.values()).map(Row::id).toList());
        for (JsonNode figure : figures) {
            assertThat(figure.path("windows").size()).isEqualTo(3);
            if (!figure.path("row").asText().equals("idle")) {
                assertThat(figure.path("median").asDouble())
                        .as(figure.toString())
                        .isPositive();
            }
        }
        assertThat(html).content().contains("data:image/png;base64,");
        assertThat(directory).isEmptyDirectory();
        assertThat(ProcessHandle.current().children().toList()).isSubsetOf(before);
    }

    private CommandLine walnut() {
        return WalnutCli.commandLine().setOut(new PrintWriter(out)).setErr(new PrintWriter(err));
    }

    private ClusterReport report(Output output, RowResult.@Nullable Reference fio) {
        ClusterPlan plan = new ClusterPlan(
                List.of(Row.LATENCY), Duration.ofSeconds(30), Duration.ZERO, Duration.ofMillis(500), "1g", false);
        Machine machine = new Machine("2 cores", "Linux", "ext4", "disk", "JDK 25");
        ClusterReport report = new ClusterReport(machine, plan, output, new PrintWriter(out), new PrintWriter(err));
        report.begin(fio);
        report.add(new Figure(Row.LATENCY, "p50", "a < b", "ms", List.of(2.154, 1200.0, 0.5)));
        report.end();
        return report;
    }
}
