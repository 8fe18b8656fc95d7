package io.walnut.node.metrics;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.Histogram;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.Timer;
import io.walnut.wal.metrics.WalMetrics;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;

/** The metrics of a node. Exported names use the words of the glossary and end with the base unit. Thread-safe. */
public final class NodeMetrics {
    private final MetricRegistry registry = new MetricRegistry();

    /** Time from the arrival of an append to its response. */
    public final Timer append = registry.timer("walnut_append_seconds");

    /** Time from passing an entry with appends to Raft until this node has applied it. */
    public final Timer entry = registry.timer("walnut_append_entry_seconds");

    public final Counter appendedBytes = registry.counter("walnut_append_bytes");
    public final Counter appendedRecords = registry.counter("walnut_append_records");
    public final Counter appendErrors = registry.counter("walnut_append_errors");

    /** Appends that the batcher refused because of overload or their deadline. */
    public final Counter appendsRefused = registry.counter("walnut_append_refused");

    /** Batches per Raft entry of appends. */
    public final Histogram entryBatches = registry.histogram("walnut_append_entry_batches");

    public final Histogram entryBytes = registry.histogram("walnut_append_entry_bytes");

    public final Counter readBytes = registry.counter("walnut_read_bytes");
    public final Counter readRecords = registry.counter("walnut_read_records");

    /** Requests, and messages of reads, that waited because of a quota. */
    public final Counter quotaDelayed = registry.counter("walnut_quota_delayed");

    public final Counter quotaRefused = registry.counter("walnut_quota_refused");

    /** Calls and connections that were refused for their credentials, their rights or a limit of the port. */
    public final Counter refusals = registry.counter("walnut_access_refused");

    public final Counter auditDropped = registry.counter("walnut_audit_dropped");

    /** Number of open tail calls. */
    public final LongAdder tails = new LongAdder();

    public NodeMetrics() {
        gauge("walnut_tails_open", tails::sum);
    }

    /** Registers a gauge, whose value is computed each time the metrics are read. */
    public final void gauge(String name, Supplier<? extends Number> value) {
        registry.register(name, (Gauge<Number>) value::get);
    }

    /** Registers the metrics of the node's WAL, and returns what updates them. */
    public WalMetrics walObserver() {
        return new WalMetrics(registry, "walnut_wal");
    }

    public MetricRegistry registry() {
        return registry;
    }
}
