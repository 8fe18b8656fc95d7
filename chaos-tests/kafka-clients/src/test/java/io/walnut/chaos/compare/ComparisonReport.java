package io.walnut.chaos.compare;

import java.awt.Color;
import java.awt.Graphics2D;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.DoubleSummaryStatistics;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.DoubleStream;
import java.util.stream.Stream;
import javax.imageio.ImageIO;
import org.knowm.xchart.XYChart;
import org.knowm.xchart.XYChartBuilder;

/** Formats measurements as Markdown tables and a plot. Pools the rounds of measurements with the same system, row and rate. */
final class ComparisonReport {
    private static final int CHART_WIDTH = 760;
    private static final int CHART_HEIGHT = 440;
    private static final List<String> PROCESSES = List.of("client", "leader", "follower", "follower");

    private final List<RowMeasurement> all;
    private final List<Contender> systems;
    private final Map<String, List<RowMeasurement>> rows = new LinkedHashMap<>();

    ComparisonReport(List<RowMeasurement> measurements) {
        all = measurements.stream()
                .sorted(Comparator.comparing(RowMeasurement::row)
                        .thenComparingInt(RowMeasurement::offeredRate)
                        .thenComparing(RowMeasurement::system))
                .toList();
        systems = all.stream().map(RowMeasurement::system).distinct().sorted().toList();
        all.forEach(each ->
                rows.computeIfAbsent(each.title(), _ -> new ArrayList<>()).add(each));
    }

    String markdown() {
        var text = new StringBuilder("# Walnut and Kafka\n\n");
        all.stream().map(RowMeasurement::setup).distinct().forEach(setup -> text.append("- " + setup + "\n"));
        systems.forEach(system -> text.append("- `" + system + "` is " + system.description + ".\n"));
        text.append("- chaos-tests/kafka-clients/README.md explains the workloads and the warnings.\n");
        figures(text);
        ratios(text);
        processorTime(text);
        work(text);
        warmUps(text);
        List<RowMeasurement> doubtful =
                all.stream().filter(each -> !each.warnings().isEmpty()).toList();
        text.append(doubtful.isEmpty() ? "" : "\n## Warnings\n\n");
        doubtful.forEach(each -> text.append(
                "- " + each.title() + ", " + each.system() + ": " + String.join("; ", each.warnings()) + "\n"));
        return text.toString();
    }

    private void figures(StringBuilder text) {
        text.append(
                "\nEach figure is the median of its rounds, with their range. A figure with (!) has a warning below.\n\n");
        header(text, systems.stream().map(Contender::toString).toList());
        rows.forEach((title, row) -> {
            ComparisonRow kind = row.getFirst().row();
            if (kind.hasFixedRates()) {
                line(text, title.replace("p99", "p50") + ", " + kind.unit(), cells(row, RoundResult::medianMillis));
            }
            line(text, title + ", " + kind.unit(), cells(row, RoundResult::value));
        });
    }

    private List<String> cells(List<RowMeasurement> row, ToDoubleFunction<RoundResult> value) {
        return systems.stream()
                .map(system -> spread(row, system, value).map(Spread::text).orElse("-") + mark(row, List.of(system)))
                .toList();
    }

    private void ratios(StringBuilder text) {
        List<List<Contender>> pairs = systems.stream()
                .filter(Contender::isWalnut)
                .flatMap(walnut ->
                        systems.stream().filter(other -> !other.isWalnut()).map(kafka -> List.of(walnut, kafka)))
                .toList();
        if (pairs.isEmpty()) {
            return;
        }
        text.append(
                "\n## Ratios\n\nWalnut is ahead if a ratio of rates is above 1, or a ratio of times or memory is below 1.\n\n");
        header(
                text,
                pairs.stream()
                        .map(pair -> pair.getFirst() + " / " + pair.getLast())
                        .toList());
        rows.forEach((title, row) -> line(
                text,
                title,
                pairs.stream().map(pair -> ratio(row, pair) + mark(row, pair)).toList()));
    }

    private static String ratio(List<RowMeasurement> row, List<Contender> pair) {
        return spread(row, pair.getFirst(), RoundResult::value)
                .flatMap(walnut ->
                        spread(row, pair.getLast(), RoundResult::value).map(walnut::dividedBy))
                .map(Spread::text)
                .orElse("-");
    }

    private void processorTime(StringBuilder text) {
        if (all.stream().noneMatch(each -> each.row().isSteady())) {
            return;
        }
        text.append("\n## Processor time\n\nEach cell has the processor time of a workload in two units: "
                + "seconds per GB of values / microseconds per record.\n\n");
        header(text, List.of("system", "client", "leader", "follower", "follower", "all"));
        rows.forEach((title, row) -> {
            for (Contender system : systems) {
                ComparisonRow kind = row.getFirst().row();
                long records = rounds(row, system).stream()
                        .mapToLong(RoundResult::records)
                        .sum();
                if (!kind.isSteady() || records == 0) {
                    continue;
                }
                ProcessorTime time = row.stream()
                        .filter(each -> each.system() == system)
                        .flatMap(each -> Stream.ofNullable(each.time()))
                        .reduce(ProcessorTime::plus)
                        .orElseThrow();
                List<String> cells = new ArrayList<>(List.of(system + mark(row, List.of(system))));
                Stream.concat(time.processes().stream(), Stream.of(time.total()))
                        .forEach(seconds -> cells.add(Spread.text(seconds * 1e9 / records / kind.recordBytes()) + " / "
                                + Spread.text(seconds * 1e6 / records)));
                line(text, title, cells);
            }
        });
    }

    private void work(StringBuilder text) {
        if (all.stream().allMatch(each -> each.work() == null)) {
            return;
        }
        text.append(
                "\n## Work for each append\n\nThe time is without the compilers'. System calls and switches need `perf`, and the permission to trace.\n\n");
        header(
                text,
                List.of("system", "process", "bytes allocated", "system calls", "thread switches", "microseconds"));
        for (RowMeasurement each : all) {
            List<WorkCounts> work = Objects.requireNonNullElse(each.work(), List.of());
            for (int i = 0; i < work.size(); i++) {
                WorkCounts counts = work.get(i);
                line(
                        text,
                        each.title(),
                        List.of(
                                each.system().toString(),
                                PROCESSES.get(i),
                                Spread.text(counts.allocatedBytes()),
                                Spread.text(counts.systemCalls()),
                                Spread.text(counts.threadSwitches()),
                                Spread.text(counts.seconds() * 1e6)));
            }
        }
    }

    private void warmUps(StringBuilder text) {
        var lines = new StringBuilder();
        for (RowMeasurement each : all) {
            WarmUpCurve curve = each.warmUp();
            if (curve != null && each.row().isSteady()) {
                String bound = curve.settled() ? "" : "over ";
                line(
                        lines,
                        each.title(),
                        List.of(
                                each.system().toString(),
                                bound + Spread.text(curve.seconds()),
                                bound + Spread.text(curve.compilerSeconds()),
                                curve.rates().stream()
                                        .map(rate -> Spread.text(rate))
                                        .collect(Collectors.joining("; "))));
            }
        }
        if (!lines.isEmpty()) {
            text.append(
                    "\n## Warm-up\n\nThe first workload of a system begins right after the start of its nodes.\n\n");
            header(
                    text,
                    List.of(
                            "system",
                            "settled after, s",
                            "compilers until then, s",
                            "records/s in each " + WarmUpCurve.INTERVAL_SECONDS + " s"));
            text.append(lines);
        }
    }

    /** Draws latency against offered load. Returns false, and draws nothing, if no fixed rate was measured. */
    boolean plot(Path file) throws IOException {
        XYChart median = chart("p50", RoundResult::medianMillis);
        if (median.getSeriesCollection().isEmpty()) {
            return false;
        }
        var image = new BufferedImage(2 * CHART_WIDTH, CHART_HEIGHT, BufferedImage.TYPE_INT_RGB);
        Graphics2D graphics = image.createGraphics();
        median.paint(graphics, CHART_WIDTH, CHART_HEIGHT);
        graphics.translate(CHART_WIDTH, 0);
        chart("p99", RoundResult::value).paint(graphics, CHART_WIDTH, CHART_HEIGHT);
        graphics.dispose();
        return ImageIO.write(image, "png", file.toFile());
    }

    private XYChart chart(String percentile, ToDoubleFunction<RoundResult> millis) {
        XYChart chart = new XYChartBuilder()
                .width(CHART_WIDTH)
                .height(CHART_HEIGHT)
                .title(percentile + " from due time to acknowledgement")
                .xAxisTitle("offered records of 1 KiB per second")
                .yAxisTitle("ms")
                .build();
        for (Contender system : systems) {
            List<Integer> rates = new ArrayList<>();
            List<Double> latencies = new ArrayList<>();
            for (List<RowMeasurement> row : rows.values()) {
                if (row.getFirst().row() == ComparisonRow.FIXED_RATE) {
                    spread(row, system, millis).ifPresent(latency -> {
                        rates.add(row.getFirst().offeredRate());
                        latencies.add(latency.median());
                    });
                }
            }
            if (!rates.isEmpty()) {
                chart.addSeries(system.toString(), rates, latencies);
            }
        }
        DoubleSummaryStatistics range = all.stream()
                .filter(each -> each.row() == ComparisonRow.FIXED_RATE)
                .flatMap(each -> each.rounds().stream())
                .flatMapToDouble(round -> DoubleStream.of(round.medianMillis(), round.value()))
                .summaryStatistics();
        // Both charts have the same axis. A logarithmic one has labels only if it ends at powers of ten.
        chart.getStyler()
                .setYAxisLogarithmic(true)
                .setYAxisMin(Math.pow(10, Math.floor(Math.log10(range.getMin()))))
                .setYAxisMax(Math.pow(10, Math.floor(Math.log10(range.getMax())) + 1))
                .setYAxisDecimalPattern("#,##0.##")
                .setXAxisDecimalPattern("#,##0")
                .setXAxisMin(0.0)
                .setChartBackgroundColor(Color.WHITE);
        return chart;
    }

    private static List<RoundResult> rounds(List<RowMeasurement> row, Contender system) {
        return row.stream()
                .filter(each -> each.system() == system)
                .flatMap(each -> each.rounds().stream())
                .toList();
    }

    private static Optional<Spread> spread(
            List<RowMeasurement> row, Contender system, ToDoubleFunction<RoundResult> value) {
        List<RoundResult> rounds = rounds(row, system);
        return rounds.isEmpty()
                ? Optional.empty()
                : Optional.of(Spread.of(rounds.stream().mapToDouble(value)));
    }

    private static String mark(List<RowMeasurement> row, List<Contender> involved) {
        return row.stream()
                        .anyMatch(each -> involved.contains(each.system())
                                && !each.warnings().isEmpty())
                ? " (!)"
                : "";
    }

    private static void header(StringBuilder text, List<String> columns) {
        line(text, "workload", columns);
        text.append("|---|").append("--:|".repeat(columns.size())).append('\n');
    }

    private static void line(StringBuilder text, String title, List<String> cells) {
        text.append("| " + title + " | " + String.join(" | ", cells) + " |\n");
    }
}
