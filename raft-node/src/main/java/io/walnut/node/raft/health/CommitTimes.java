package io.walnut.node.raft.health;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Remembers when this member learned that entries were committed, so that a lag in entries can be given as a time. Old samples are
 * merged, which overstates an age by at most 1 % and keeps a few thousand samples after years. Thread-safe.
 */
public final class CommitTimes {
    private static final int PRECISION = 100;
    private static final int MERGE_EVERY = 256;

    /** The entries after the previous sample, up to {@code index}, were seen as committed between these times. */
    private record Sample(long index, long firstNanos, long lastNanos) {}

    private List<Sample> samples = new ArrayList<>();
    private long added;

    /** Call this about every second. */
    public synchronized void record(long nowNanos, long commitIndex) {
        if (samples.isEmpty() || commitIndex > samples.getLast().index) {
            samples.add(new Sample(commitIndex, nowNanos, nowNanos));
            if (++added % MERGE_EVERY == 0) {
                merge(nowNanos);
            }
        }
    }

    private void merge(long nowNanos) {
        List<Sample> merged = new ArrayList<>();
        for (Sample next : samples) {
            boolean close = !merged.isEmpty()
                    && next.lastNanos - merged.getLast().firstNanos <= (nowNanos - next.lastNanos) / PRECISION;
            merged.add(close ? new Sample(next.index, merged.removeLast().firstNanos, next.lastNanos) : next);
        }
        samples = merged;
    }

    /** Returns the age of the first committed entry after {@code index}, or zero. No entry counts as older than the first sample. */
    public synchronized Duration lag(long nowNanos, long index) {
        return samples.stream()
                .filter(sample -> sample.index > index)
                .findFirst()
                .map(sample -> Duration.ofNanos(Math.max(0, nowNanos - sample.firstNanos)))
                .orElse(Duration.ZERO);
    }

    synchronized int size() {
        return samples.size();
    }
}
