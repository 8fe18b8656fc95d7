package io.walnut.cli.bench.report;

import java.awt.Color;
import java.awt.Graphics2D;
import java.awt.RenderingHints;
import java.awt.image.BufferedImage;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.ToDoubleFunction;
import javax.imageio.ImageIO;
import org.HdrHistogram.Histogram;
import org.knowm.xchart.XYChart;
import org.knowm.xchart.XYChartBuilder;
import org.knowm.xchart.XYSeries;
import org.knowm.xchart.style.Styler;
import org.knowm.xchart.style.markers.SeriesMarkers;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;

/**
 * Draws the latencies of all workloads into one image. Each workload has two charts side by side: latency by percentile, with one
 * line for each series, and latency over time, with lines for the median, the 99th percentile and the maximum of each.
 */
public final class Plot {
    private static final int CHART_WIDTH = 760;
    private static final int CHART_HEIGHT = 380;
    /**
     * The end of the percentile axis. It shows 1 / (1 - percentile / 100) on a logarithmic scale, so that 90%, 99%, 99.9% and so
     * on have equal distances.
     */
    private static final double PERCENTILE_AXIS_END = 1e5;

    private final Path file;

    /** Latencies in nanoseconds. The series of one workload share its charts. */
    public record Series(String workload, String name, Histogram latencies, List<Interval> overTime) {}

    /** Latencies in microseconds, of the part of a measurement that ends after so many seconds. */
    public record Interval(double seconds, double p50, double p99, double max) {}

    /** A figure at several positive values of x. The title includes the unit. */
    public record Curve(String title, List<Double> x, List<Double> y) {}

    private Plot(Path file) {
        this.file = file;
    }

    /** Checks that the file can be written and drawn, before anything is measured. */
    public static Plot into(Path file, CommandLine command) {
        String name = String.valueOf(file.getFileName()).toLowerCase(Locale.ROOT);
        if (!name.endsWith(".png")) {
            throw new ParameterException(command, "--plot is " + file + "; expected a name that ends in .png");
        }
        Path directory = file.toAbsolutePath().getParent();
        if (directory == null || !Files.isDirectory(directory) || !Files.isWritable(directory)) {
            throw new ParameterException(command, "--plot: cannot write into " + directory);
        }
        requireDrawing("--plot", command);
        return new Plot(file);
    }

    /**
     * Draws an empty chart. So a Java without fonts fails now, not after an hour of measuring. This also loads the classes for
     * drawing, which is no longer possible when the process is shutting down.
     */
    public static void requireDrawing(String option, CommandLine command) {
        System.setProperty("java.awt.headless", "true");
        try {
            XYChart chart = chart("", "");
            line(chart, "a", List.of(1.0, 2.0), List.of(1.0, 2.0));
            BufferedImage image = new BufferedImage(CHART_WIDTH, CHART_HEIGHT, BufferedImage.TYPE_INT_RGB);
            withDecades(chart).paint(image.createGraphics(), CHART_WIDTH, CHART_HEIGHT);
            ImageIO.write(image, "png", OutputStream.nullOutputStream());
        } catch (IOException | RuntimeException | LinkageError | InternalError e) {
            throw new ParameterException(
                    command,
                    option + ": this Java cannot draw (it needs its java.desktop module and some font): " + e,
                    e);
        }
    }

    public void draw(List<Series> results) throws IOException {
        if (results.stream().allMatch(result -> result.latencies().getTotalCount() == 0)) {
            throw new IOException("no latencies were measured, so " + file + " is not drawn");
        }
        Files.write(file, png(results));
    }

    /** Draws each curve into a chart of its own, two side by side, with a logarithmic x axis and a y axis that includes 0. */
    public void drawCurves(String xTitle, List<Curve> curves) throws IOException {
        Files.write(file, png((curves.size() + 1) / 2, graphics -> {
            for (int i = 0; i < curves.size(); i++) {
                Graphics2D cell = (Graphics2D)
                        graphics.create(i % 2 * CHART_WIDTH, i / 2 * CHART_HEIGHT, CHART_WIDTH, CHART_HEIGHT);
                curveChart(xTitle, curves.get(i)).paint(cell, CHART_WIDTH, CHART_HEIGHT);
                cell.dispose();
            }
        }));
    }

    private static XYChart curveChart(String xTitle, Curve curve) {
        XYChart chart = chart(curve.title(), xTitle);
        chart.setYAxisTitle("");
        chart.getStyler().setLegendVisible(false);
        chart.getStyler().setYAxisLogarithmic(false).setYAxisMin(Math.min(0, Collections.min(curve.y())));
        chart.getStyler().setXAxisLogarithmic(true).setXAxisDecimalPattern("#,##0");
        chart.addSeries(curve.title(), curve.x(), curve.y()).setMarker(SeriesMarkers.CIRCLE);
        return chart;
    }

    /** Returns the image. At least one series must have latencies. */
    public static byte[] png(List<Series> results) throws IOException {
        Map<String, List<Series>> workloads = new LinkedHashMap<>();
        for (Series result : results) {
            if (result.latencies().getTotalCount() > 0) {
                workloads
                        .computeIfAbsent(result.workload(), title -> new ArrayList<>())
                        .add(result);
            }
        }
        return png(workloads.size(), graphics -> paint(workloads, graphics));
    }

    private static byte[] png(int rows, Consumer<Graphics2D> painter) throws IOException {
        int width = 2 * CHART_WIDTH;
        int height = rows * CHART_HEIGHT;
        try (ByteArrayOutputStream target = new ByteArrayOutputStream()) {
            BufferedImage image = new BufferedImage(width, height, BufferedImage.TYPE_INT_RGB);
            Graphics2D graphics = image.createGraphics();
            graphics.setRenderingHint(RenderingHints.KEY_ANTIALIASING, RenderingHints.VALUE_ANTIALIAS_ON);
            graphics.setBackground(Color.WHITE);
            graphics.clearRect(0, 0, width, height);
            painter.accept(graphics);
            graphics.dispose();
            ImageIO.write(image, "png", target);
            return target.toByteArray();
        }
    }

    private static void paint(Map<String, List<Series>> workloads, Graphics2D graphics) {
        for (Map.Entry<String, List<Series>> workload : workloads.entrySet()) {
            byPercentile(workload.getKey(), workload.getValue()).paint(graphics, CHART_WIDTH, CHART_HEIGHT);
            graphics.translate(CHART_WIDTH, 0);
            overTime(workload.getKey(), workload.getValue()).paint(graphics, CHART_WIDTH, CHART_HEIGHT);
            graphics.translate(-CHART_WIDTH, CHART_HEIGHT);
        }
    }

    private static XYChart chart(String title, String x) {
        XYChart chart = new XYChartBuilder()
                .width(CHART_WIDTH)
                .height(CHART_HEIGHT)
                .title(title)
                .xAxisTitle(x)
                .yAxisTitle("latency, us")
                .build();
        chart.getStyler()
                .setLegendPosition(Styler.LegendPosition.OutsideS)
                .setLegendLayout(Styler.LegendLayout.Horizontal)
                .setChartBackgroundColor(Color.WHITE);
        chart.getStyler().setYAxisDecimalPattern("#,##0.##").setYAxisLogarithmic(true);
        chart.getStyler().setXAxisTickMarkSpacingHint(100);
        return chart;
    }

    /** Extends the latency axis to powers of ten, so that it has labels. */
    private static XYChart withDecades(XYChart chart) {
        double min = Double.MAX_VALUE;
        double max = 0;
        for (XYSeries series : chart.getSeriesCollection()) {
            min = Math.min(min, Arrays.stream(series.getYData()).min().orElse(min));
            max = Math.max(max, Arrays.stream(series.getYData()).max().orElse(max));
        }
        chart.getStyler().setYAxisMin(Math.pow(10, Math.floor(Math.log10(min))));
        chart.getStyler().setYAxisMax(Math.pow(10, Math.ceil(Math.log10(max))));
        return chart;
    }

    private static XYChart byPercentile(String title, List<Series> results) {
        XYChart chart = chart(title, "percentile");
        chart.getStyler().setXAxisLogarithmic(true).setXAxisMin(1.0).setXAxisMax(PERCENTILE_AXIS_END);
        chart.setCustomXAxisTickLabelsFormatter(Plot::percentile);
        for (Series result : results) {
            List<Double> parts = new ArrayList<>();
            List<Double> micros = new ArrayList<>();
            Histogram latencies = result.latencies();
            double last = Math.min(PERCENTILE_AXIS_END, (double) latencies.getTotalCount());
            for (double part = 1; part < last; part *= 1.25) {
                parts.add(part);
                micros.add(positive(latencies.getValueAtPercentile(100 - 100 / part) / 1e3));
            }
            parts.add(last);
            micros.add(positive(latencies.getMaxValue() / 1e3));
            line(chart, result.name(), parts, micros);
        }
        return withDecades(chart);
    }

    private static String percentile(double part) {
        return String.format(Locale.ROOT, "%.5f", 100 - 100 / part).replaceAll("\\.?0+$", "") + "%";
    }

    private static XYChart overTime(String title, List<Series> results) {
        XYChart chart = chart(title, "seconds measured");
        chart.getStyler().setXAxisMin(0.0).setXAxisDecimalPattern("#,##0.##");
        for (Series result : results) {
            List<Interval> all = result.overTime();
            List<Double> seconds = all.stream().map(Interval::seconds).toList();
            line(chart, result.name() + " p50", seconds, micros(all, Interval::p50));
            line(chart, result.name() + " p99", seconds, micros(all, Interval::p99));
            line(chart, result.name() + " max", seconds, micros(all, Interval::max));
        }
        return withDecades(chart);
    }

    private static List<Double> micros(List<Interval> all, ToDoubleFunction<Interval> of) {
        return all.stream().map(part -> positive(of.applyAsDouble(part))).toList();
    }

    /** Returns a value that can be shown on a logarithmic axis. */
    private static double positive(double micros) {
        return Math.max(0.001, micros);
    }

    private static void line(XYChart chart, String name, List<Double> x, List<Double> y) {
        XYSeries series = chart.addSeries(name, x, y);
        series.setMarker(x.size() == 1 ? SeriesMarkers.CIRCLE : SeriesMarkers.NONE);
    }
}
