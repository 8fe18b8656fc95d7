package io.walnut.node.metrics;

import com.google.common.base.Suppliers;
import io.prometheus.metrics.instrumentation.dropwizard.DropwizardExports;
import io.prometheus.metrics.instrumentation.jvm.JvmBufferPoolMetrics;
import io.prometheus.metrics.instrumentation.jvm.JvmGarbageCollectorMetrics;
import io.prometheus.metrics.instrumentation.jvm.JvmMemoryMetrics;
import io.prometheus.metrics.instrumentation.jvm.ProcessMetrics;
import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.InfoSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricMetadata;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.prometheus.metrics.model.snapshots.SummarySnapshot;
import io.walnut.node.metrics.NodeMetrics.Sample;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.DoubleStream;
import java.util.stream.Stream;

/** Converts the metrics of a node and of its JVM to the model of Prometheus, with the help texts of {@link Metric}. */
public final class Exposition implements MultiCollector {
    private static final Map<String, MetricMetadata> METADATA =
            Stream.of(Metric.values()).collect(Collectors.toMap(Metric::baseName, Exposition::metadata));

    /** Created by the first scrape, because loading JMX would slow down the start. */
    private static final Supplier<PrometheusRegistry> JVM = Suppliers.memoize(Exposition::jvm);

    private final NodeMetrics metrics;
    private final DropwizardExports dropwizard;
    private final Map<String, String> build;
    private final Predicate<String> visibleLog;

    private Exposition(NodeMetrics metrics, Map<String, String> build, Predicate<String> visibleLog) {
        this.visibleLog = visibleLog;
        this.metrics = metrics;
        this.dropwizard = new DropwizardExports(metrics.registry());
        this.build = build;
    }

    /**
     * Returns a registry that reads the current values at each scrape.
     *
     * @param build the labels of {@code walnut_build_info}
     */
    public static PrometheusRegistry of(NodeMetrics metrics, Map<String, String> build) {
        return of(metrics, build, _ -> true);
    }

    /** Like {@link #of(NodeMetrics, Map)}, for a caller that may see the names of only some logs. */
    public static PrometheusRegistry of(NodeMetrics metrics, Map<String, String> build, Predicate<String> visibleLog) {
        PrometheusRegistry registry = new PrometheusRegistry();
        registry.register(new Exposition(metrics, build, visibleLog));
        return registry;
    }

    @Override
    public MetricSnapshots collect() {
        List<MetricSnapshot> all = new ArrayList<>();
        dropwizard.collect().forEach(snapshot -> all.add(withHelp(snapshot)));
        metrics.histograms.forEach((metric, histogram) -> all.add(histogram(metric, histogram)));
        metrics.series.forEach((metric, samples) -> all.add(series(metric, samples.apply(visibleLog))));
        Labels versions = Labels.of(List.copyOf(build.keySet()), List.copyOf(build.values()));
        all.add(new InfoSnapshot(
                metadata(Metric.WALNUT_BUILD_INFO), List.of(new InfoSnapshot.InfoDataPointSnapshot(versions))));
        JVM.get().scrape().forEach(all::add);
        return new MetricSnapshots(all);
    }

    private static MetricSnapshot withHelp(MetricSnapshot snapshot) {
        MetricMetadata metadata = METADATA.getOrDefault(snapshot.getMetadata().getName(), snapshot.getMetadata());
        return switch (snapshot) {
            case CounterSnapshot counter -> new CounterSnapshot(metadata, counter.getDataPoints());
            case GaugeSnapshot gauge -> new GaugeSnapshot(metadata, gauge.getDataPoints());
            case SummarySnapshot summary -> new SummarySnapshot(metadata, summary.getDataPoints());
            default -> snapshot;
        };
    }

    private static MetricSnapshot histogram(Metric metric, DurationHistogram histogram) {
        double[] bounds = DoubleStream.concat(
                        DoubleStream.of(DurationHistogram.upperBoundsSeconds()),
                        DoubleStream.of(Double.POSITIVE_INFINITY))
                .toArray();
        return new HistogramSnapshot(
                metadata(metric),
                List.of(HistogramSnapshot.HistogramDataPointSnapshot.builder()
                        .classicHistogramBuckets(ClassicHistogramBuckets.of(bounds, histogram.counts()))
                        .sum(histogram.sumSeconds())
                        .build()));
    }

    private static MetricSnapshot series(Metric metric, List<Sample> samples) {
        if (metric.toString().endsWith("_total")) {
            return new CounterSnapshot(
                    metadata(metric),
                    samples.stream()
                            .map(sample -> CounterSnapshot.CounterDataPointSnapshot.builder()
                                    .labels(labels(metric, sample))
                                    .value(sample.value())
                                    .build())
                            .toList());
        }
        if (metric.toString().endsWith("_info")) {
            return new InfoSnapshot(
                    metadata(metric),
                    samples.stream()
                            .map(sample -> new InfoSnapshot.InfoDataPointSnapshot(labels(metric, sample)))
                            .toList());
        }
        return new GaugeSnapshot(
                metadata(metric),
                samples.stream()
                        .map(sample -> GaugeSnapshot.GaugeDataPointSnapshot.builder()
                                .labels(labels(metric, sample))
                                .value(sample.value())
                                .build())
                        .toList());
    }

    private static Labels labels(Metric metric, Sample sample) {
        return Labels.of(metric.labels(), sample.labels());
    }

    private static MetricMetadata metadata(Metric metric) {
        return new MetricMetadata(metric.baseName(), metric.help());
    }

    /** Without the metrics of threads: their search for deadlocks would stop all threads at each scrape. */
    private static PrometheusRegistry jvm() {
        PrometheusRegistry registry = new PrometheusRegistry();
        JvmMemoryMetrics.builder().register(registry);
        JvmBufferPoolMetrics.builder().register(registry);
        JvmGarbageCollectorMetrics.builder().register(registry);
        ProcessMetrics.builder().register(registry);
        return registry;
    }
}
