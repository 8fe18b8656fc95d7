package io.walnut.cli.bench;

import io.walnut.cli.bench.report.Plot;
import java.util.ArrayList;
import java.util.List;
import org.HdrHistogram.Histogram;

/** Collects latencies from a moment on, in total and by interval. Thread-safe. */
final class LatencyTimeline {
    private static final int INTERVALS = 40;

    private final long fromNanos;
    private final long stepNanos;
    private final Histogram all = new Histogram(3);
    private final Histogram current = new Histogram(2);
    private final List<Plot.Interval> intervals = new ArrayList<>();
    private long step;
    private long lastNanos;

    LatencyTimeline(long fromNanos, long untilNanos) {
        this.fromNanos = fromNanos;
        this.lastNanos = untilNanos;
        this.stepNanos = (untilNanos - fromNanos) / INTERVALS;
    }

    synchronized void done(long startNanos, long endNanos) {
        if (endNanos - fromNanos < 0) {
            return;
        }
        long at = Math.min(INTERVALS - 1, (endNanos - fromNanos) / stepNanos);
        if (at > step) {
            endInterval();
            step = at;
        }
        lastNanos += Math.max(0, endNanos - lastNanos);
        all.recordValue(Math.max(0, endNanos - startNanos));
        current.recordValue(Math.max(0, endNanos - startNanos));
    }

    private void endInterval() {
        if (current.getTotalCount() > 0) {
            intervals.add(new Plot.Interval(
                    (step + 1) * (stepNanos / 1e9),
                    current.getValueAtPercentile(50) / 1e3,
                    current.getValueAtPercentile(99) / 1e3,
                    current.getMaxValue() / 1e3));
            current.reset();
        }
    }

    /** Returns the length of the measurement, including the wait for the last records. */
    synchronized double seconds() {
        return (lastNanos - fromNanos) / 1e9;
    }

    synchronized Plot.Series series(String workload, String name) {
        endInterval();
        return new Plot.Series(workload, name, all.copy(), List.copyOf(intervals));
    }
}
