package io.walnut.chaos.compare;

import java.util.List;
import java.util.stream.IntStream;

/**
 * The rounds of a warm-up.
 *
 * @param settled whether it ended because the load had settled, and not at its limit
 */
record WarmUpCurve(List<Step> steps, boolean settled) {
    static final int INTERVAL_SECONDS = 10;

    /** One round. {@code compilerSeconds} is the sum over the client and the nodes. */
    record Step(double seconds, long records, double compilerSeconds) {}

    double seconds() {
        return steps.stream().mapToDouble(Step::seconds).sum();
    }

    double compilerSeconds() {
        return steps.stream().mapToDouble(Step::compilerSeconds).sum();
    }

    /** Returns the records per second of each complete interval. A round that spans two intervals is divided in proportion. */
    List<Double> rates() {
        return IntStream.range(0, (int) (seconds() / INTERVAL_SECONDS))
                .mapToObj(i -> (recordsUntil((i + 1) * INTERVAL_SECONDS) - recordsUntil(i * INTERVAL_SECONDS))
                        / INTERVAL_SECONDS)
                .toList();
    }

    private double recordsUntil(double seconds) {
        double records = 0;
        double left = seconds;
        for (Step step : steps) {
            records += step.records * Math.clamp(left / step.seconds, 0, 1);
            left -= step.seconds;
        }
        return records;
    }
}
