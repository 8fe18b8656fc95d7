package io.walnut.chaos.report;

import org.HdrHistogram.Histogram;

/** A histogram of latencies in nanoseconds, with their exact maximum. */
final class Latencies {
    private final Histogram counts = new Histogram(1);
    private long max;

    void add(long nanos) {
        counts.recordValue(nanos);
        max = Math.max(max, nanos);
    }

    void add(Latencies others) {
        counts.add(others.counts);
        max = Math.max(max, others.max);
    }

    long total() {
        return counts.getTotalCount();
    }

    long max() {
        return max;
    }

    /** Returns the latency that this share of the calls did not exceed, or up to a tenth more; 0 if there were no calls. */
    long quantile(double share) {
        return Math.min(counts.getValueAtPercentile(100 * share), max);
    }
}
