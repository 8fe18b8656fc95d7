package io.walnut.node.metrics;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.Histogram;
import com.codahale.metrics.LockFreeExponentiallyDecayingReservoir;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.Reservoir;
import com.codahale.metrics.Timer;
import io.walnut.wal.WalObserver;
import io.walnut.wal.metrics.WalMetrics;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** The values of a node's metrics. {@link Metric} says what each one means. Thread-safe. */
public final class NodeMetrics {
    private final MetricRegistry registry = new MetricRegistry();

    // Dropwizard has neither buckets nor labels.
    final Map<Metric, DurationHistogram> histograms = new ConcurrentHashMap<>();
    final Map<Metric, Function<Predicate<String>, List<Sample>>> series = new ConcurrentHashMap<>();

    public final DurationHistogram appendDuration = histogram(Metric.WALNUT_APPEND_DURATION_SECONDS);

    /** Also feeds {@link #appendDuration}. */
    public final Timer append = timer(Metric.WALNUT_APPEND_SECONDS, appendDuration);

    public final Timer entry =
            timer(Metric.WALNUT_APPEND_ENTRY_SECONDS, histogram(Metric.WALNUT_APPEND_ENTRY_DURATION_SECONDS));

    /** Bytes of the appends in flight that bypass the batcher, because each has a command of its own. */
    public final LongAdder atomicAppendBytes = new LongAdder();

    public final Counter appendedBytes = counter(Metric.WALNUT_APPEND_BYTES_TOTAL);
    public final Counter appendedRecords = counter(Metric.WALNUT_APPEND_RECORDS_TOTAL);
    public final Counter appendErrors = counter(Metric.WALNUT_APPEND_ERRORS_TOTAL);
    public final Counter appendsRefused = counter(Metric.WALNUT_APPEND_REFUSED_TOTAL);
    public final Histogram entryBatches = summary(Metric.WALNUT_APPEND_ENTRY_BATCHES);
    public final Histogram entryBytes = summary(Metric.WALNUT_APPEND_ENTRY_BYTES);
    public final Counter readBytes = counter(Metric.WALNUT_READ_BYTES_TOTAL);
    public final Counter readRecords = counter(Metric.WALNUT_READ_RECORDS_TOTAL);
    public final Counter quotaDelayed = counter(Metric.WALNUT_QUOTA_DELAYED_TOTAL);
    public final Counter quotaRefused = counter(Metric.WALNUT_QUOTA_REFUSED_TOTAL);
    public final Counter heapRefused = counter(Metric.WALNUT_STATE_HEAP_REFUSED_TOTAL);
    public final Counter refusals = counter(Metric.WALNUT_ACCESS_REFUSED_TOTAL);
    public final Counter auditDropped = counter(Metric.WALNUT_AUDIT_DROPPED_TOTAL);
    public final Counter leaderChanges = counter(Metric.WALNUT_LEADER_CHANGES_TOTAL);

    public final Counter restRequests = counter(Metric.WALNUT_REST_REQUESTS_TOTAL);
    public final Counter restForwarded = counter(Metric.WALNUT_REST_FORWARDED_TOTAL);
    public final Counter restDisconnects = counter(Metric.WALNUT_REST_DISCONNECTS_TOTAL);
    public final LongAdder restConnections = new LongAdder();
    public final LongAdder restHeldBytes = new LongAdder();
    public final Counter kafkaRequests = counter(Metric.WALNUT_KAFKA_REQUESTS_TOTAL);
    public final Counter kafkaDisconnects = counter(Metric.WALNUT_KAFKA_DISCONNECTS_TOTAL);
    public final LongAdder kafkaConnections = new LongAdder();
    public final LongAdder kafkaHeldBytes = new LongAdder();
    public final AtomicReference<LongSupplier> kafkaGroupsHeapBytes = new AtomicReference<>(() -> 0);
    public final AtomicLong kafkaGroupsHeapLimitBytes = new AtomicLong();

    /** Number of open tail calls. */
    public final LongAdder tails = new LongAdder();

    public final Load load = new Load();

    public final Tracing tracing;

    /**
     * The value of one series of a gauge.
     *
     * @param labels the values of {@link Metric#labels}, in their order
     */
    public record Sample(double value, List<String> labels) {
        public static Sample of(Number value, String... labels) {
            return new Sample(value.doubleValue(), List.of(labels));
        }
    }

    /** Creates metrics without tracing. */
    public NodeMetrics() {
        this(Tracing.OFF);
    }

    /** The caller still owns {@code tracing}. */
    public NodeMetrics(Tracing tracing) {
        this.tracing = tracing;
        gauge(Metric.WALNUT_TAILS_OPEN, tails::sum);
        gauge(Metric.WALNUT_REST_CONNECTIONS_OPEN, restConnections::sum);
        gauge(Metric.WALNUT_REST_HELD_BYTES, restHeldBytes::sum);
        gauge(Metric.WALNUT_KAFKA_CONNECTIONS_OPEN, kafkaConnections::sum);
        gauge(Metric.WALNUT_KAFKA_HELD_BYTES, kafkaHeldBytes::sum);
        gauge(
                Metric.WALNUT_KAFKA_GROUPS_HEAP_BYTES,
                () -> Objects.requireNonNull(kafkaGroupsHeapBytes.get()).getAsLong());
        gauge(Metric.WALNUT_KAFKA_GROUPS_HEAP_LIMIT_BYTES, kafkaGroupsHeapLimitBytes::get);
    }

    /** Registers a gauge, whose value is computed each time the metrics are read. */
    public final void gauge(String name, Supplier<? extends Number> value) {
        registry.register(name, (Gauge<Number>) value::get);
    }

    public void gauge(Metric metric, Supplier<? extends Number> value) {
        gauge(metric.toString(), value);
    }

    /** Registers a counter whose value is kept elsewhere. */
    public void counter(Metric metric, LongSupplier value) {
        registry.register(metric.baseName(), new Counter() {
            @Override
            public long getCount() {
                return value.getAsLong();
            }
        });
    }

    /** Registers a gauge or a counter with any number of series. */
    public void series(Metric metric, Supplier<List<Sample>> samples) {
        series.put(metric, _ -> samples.get());
    }

    /** Registers a gauge whose labels name logs. The function is given a test for the logs that the caller of a scrape may see. */
    public void seriesOfLogs(Metric metric, Function<Predicate<String>, List<Sample>> samples) {
        series.put(metric, samples);
    }

    /** Registers the metrics of the node's WAL, and returns what updates them. */
    public WalObserver walObserver() {
        return new WalDurations(new WalMetrics(registry, "walnut_wal"), this);
    }

    /** Has all metrics except for the histograms with buckets and those of {@link #series}. */
    public MetricRegistry registry() {
        return registry;
    }

    DurationHistogram histogram(Metric metric) {
        return histograms.computeIfAbsent(metric, _ -> new DurationHistogram());
    }

    private Counter counter(Metric metric) {
        return registry.counter(metric.baseName());
    }

    private Timer timer(Metric summary, DurationHistogram histogram) {
        return registry.timer(summary.baseName(), () -> new Timer(reservoir()) {
            @Override
            public void update(long duration, TimeUnit unit) {
                super.update(duration, unit);
                histogram.record(unit.toNanos(duration));
            }
        });
    }

    private Histogram summary(Metric metric) {
        return registry.histogram(metric.baseName(), () -> new Histogram(reservoir()));
    }

    /** Samples as the default reservoir does, but takes no lock and allocates nothing for a value that it drops. */
    private static Reservoir reservoir() {
        return LockFreeExponentiallyDecayingReservoir.builder().build();
    }
}
