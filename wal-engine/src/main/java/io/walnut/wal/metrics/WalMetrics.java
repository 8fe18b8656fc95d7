package io.walnut.wal.metrics;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.Timer;
import io.walnut.wal.LsnRange;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.WalObserver;
import io.walnut.wal.WalStats;
import io.walnut.wal.io.Backend;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;

/**
 * An observer that maintains the metrics of a log in a registry. Pass a new one for each log to
 * {@link io.walnut.wal.WalOptions#withObserver}. The metric names consist of the prefix and a glossary word, with the unit
 * last. Thread-safe.
 */
public final class WalMetrics implements WalObserver {
    private static final double NANOS_PER_SECOND = 1e9;

    private final MetricRegistry registry;
    private final String prefix;
    private final Timer append;
    private final Timer encode;
    private final Timer queue;
    private final Timer write;
    private final Timer sync;
    private final Timer rollWait;
    private final Timer heldBack;
    private final Counter corruptRanges;
    private final Counter poisonings;

    /**
     * Creates an observer.
     *
     * @param prefix prefix of the metric names, such as {@code walnut_wal}
     */
    public WalMetrics(MetricRegistry registry, String prefix) {
        this.registry = registry;
        this.prefix = prefix;
        this.append = timer("append_seconds");
        this.encode = timer("append_encode_seconds");
        this.queue = timer("append_queue_seconds");
        this.write = timer("write_seconds");
        this.sync = timer("sync_seconds");
        this.rollWait = timer("roll_wait_seconds");
        this.heldBack = timer("append_held_back_seconds");
        this.corruptRanges = registry.counter(name("corrupt_ranges"));
        this.poisonings = registry.counter(name("poisonings"));
    }

    private Timer timer(String word) {
        return registry.timer(name(word), () -> new Timer(new RecentValues(System::nanoTime)));
    }

    private String name(String word) {
        return prefix + "_" + word;
    }

    @Override
    public void opened(Wal wal) {
        LatestStats latest = new LatestStats(wal);
        double recoverySeconds = wal.recoveryReport().nanos() / NANOS_PER_SECOND;
        gauge(latest, "recovery_seconds", stats -> recoverySeconds);
        boolean ring = wal.backend().backend() == Backend.IO_URING;
        gauge(latest, "backend_io_uring", stats -> ring ? 1 : 0);
        counter(latest, "written_bytes", WalStats::bytesWritten);
        counter(latest, "appended_records", WalStats::recordsAppended);
        counter(latest, "appended_batches", WalStats::batchesAppended);
        counter(latest, "segments_begun", WalStats::rolls);
        gauge(latest, "segments", WalStats::segments);
        gauge(latest, "open_segments", _ -> wal.openSegments());
        gauge(latest, "disk_bytes", WalStats::bytesOnDisk);
        gauge(latest, "active_segment_bytes", WalStats::activeSegmentBytes);
        gauge(latest, "waiting_bytes", WalStats::bytesInFlight);
        gauge(latest, "writes_in_flight", WalStats::writesInFlight);
        counter(latest, "scrubbed_bytes", stats -> stats.scrub().bytes());
        counter(latest, "scrub_passes", stats -> stats.scrub().passes());
        counter(latest, "scrub_findings", stats -> stats.scrub().findings());
        gauge(latest, "scrub_lsn", stats -> stats.scrub().passLsn());
        gauge(latest, "scrub_last_pass_seconds", stats -> stats.scrub().nanosOfLastPass() / NANOS_PER_SECOND);
        gauge(latest, "scrub_since_last_pass_seconds", stats -> stats.scrub().nanosSinceLastPass() / NANOS_PER_SECOND);
        gauge(latest, "start_lsn", WalStats::startLsn);
        gauge(latest, "durable_lsn", WalStats::durableLsn);
        gauge(latest, "end_lsn", WalStats::endLsn);
        counter(latest, "contended_appends", WalStats::contendedAppends);
        counter(latest, "buffers_reused", WalStats::buffersReused);
        counter(latest, "buffers_allocated", WalStats::buffersMade);
        gauge(latest, "lock_contention_ratio", stats -> ratio(stats.contendedAppends(), stats.batchesAppended()));
        gauge(
                latest,
                "buffer_pool_hit_ratio",
                stats -> ratio(stats.buffersReused(), stats.buffersReused() + stats.buffersMade()));
    }

    private static double ratio(long some, long all) {
        return all == 0 ? 0 : (double) some / all;
    }

    private void counter(LatestStats latest, String word, ToLongFunction<WalStats> value) {
        registry.remove(name(word)); // in case it belongs to a log that was open before
        registry.register(name(word), new Counter() {
            @Override
            public long getCount() {
                return value.applyAsLong(latest.get());
            }
        });
    }

    private void gauge(LatestStats latest, String word, ToDoubleFunction<WalStats> value) {
        registry.remove(name(word));
        registry.register(name(word), (Gauge<Double>) () -> value.applyAsDouble(latest.get()));
    }

    @Override
    public void appended(int records, long bytes, long encodeNanos, long nanos) {
        append.update(nanos, TimeUnit.NANOSECONDS);
        encode.update(encodeNanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public void wrote(int batches, long bytes, long queueNanos, long nanos, boolean durable) {
        queue.update(queueNanos, TimeUnit.NANOSECONDS);
        (durable ? sync : write).update(nanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public void synced(long nanos) {
        sync.update(nanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public void rolled(long nanos) {
        rollWait.update(nanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public void heldBack(long nanos) {
        heldBack.update(nanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public void corrupt(LsnRange lsns) {
        corruptRanges.inc();
    }

    @Override
    public void poisoned(WalException cause) {
        poisonings.inc();
    }
}
