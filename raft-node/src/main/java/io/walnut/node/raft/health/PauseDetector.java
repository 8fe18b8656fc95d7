package io.walnut.node.raft.health;

import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reports times in which this process did not run. One thread calls {@link #poll}, at least four times a second. */
public final class PauseDetector {
    private static final Logger LOG = LoggerFactory.getLogger(PauseDetector.class);
    private static final long SHORTEST_MS = 1_000;

    private final String nodeId;
    private final List<GarbageCollectorMXBean> collectors = ManagementFactory.getGarbageCollectorMXBeans();
    private final AtomicLong totalMs = new AtomicLong();
    private long polledNanos;
    private long collectedMs;
    private boolean begun;

    public PauseDetector(String nodeId) {
        this.nodeId = nodeId;
    }

    /** Returns whether there was a pause since the previous call. */
    public boolean poll(long nowNanos) {
        long gapMs = TimeUnit.NANOSECONDS.toMillis(nowNanos - polledNanos);
        long collected = 0;
        for (GarbageCollectorMXBean collector : collectors) {
            collected += collector.getCollectionTime();
        }
        boolean paused = begun && gapMs >= SHORTEST_MS;
        if (paused) {
            totalMs.addAndGet(gapMs);
            LOG.warn(
                    "node={} pause_ms={} gc_ms={}: the process did not run; {}",
                    nodeId,
                    gapMs,
                    collected - collectedMs,
                    2 * (collected - collectedMs) > gapMs
                            ? "give it a larger heap"
                            : "check for a suspended machine, swapping or a CPU limit");
        }
        begun = true;
        polledNanos = nowNanos;
        collectedMs = collected;
        return paused;
    }

    /** The sum of all pauses. Thread-safe. */
    public long millis() {
        return totalMs.get();
    }
}
