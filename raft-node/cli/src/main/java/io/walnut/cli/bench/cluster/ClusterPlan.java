package io.walnut.cli.bench.cluster;

import java.time.Duration;
import java.util.List;
import java.util.Locale;

/**
 * What {@code bench cluster} measures, and for how long.
 *
 * @param warmUp mixed load before the first row, for the JIT compilers
 * @param rowWarmUp load of a row before its first window
 */
record ClusterPlan(List<Row> rows, Duration warmUp, Duration rowWarmUp, Duration window, String heap, boolean tls) {
    static final int NODES = 3;
    static final int WINDOWS = 3;

    /** The longest time for which the warm-up appends to one log. */
    static final Duration WARM_UP_STEP = Duration.ofSeconds(5);

    private static final double NODE_BYTES_PER_SECOND = 200e6;

    /** For the log that is read back, and for deleted logs, which stay on disk until the next snapshot. */
    private static final double NODE_SPARE_BYTES = 1.5e9;

    /** In the order of a run: light rows before there are many files to delete, and last the row that leaves cold nodes. */
    enum Row {
        LATENCY,
        CLIENTS,
        IDLE,
        SATURATED_1K,
        SATURATED_100,
        HALF_LOAD,
        READ,
        CATCH_UP,
        FAILOVER;

        String id() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    ClusterPlan {
        rows = rows.stream().distinct().sorted().toList();
    }

    /** Estimates the most disk space that the run takes at one time. */
    long neededBytes() {
        double seconds = Math.min(seconds(warmUp), seconds(WARM_UP_STEP));
        for (Row row : rows) {
            seconds = Math.max(seconds, saturatedSeconds(row));
        }
        return (long) (NODES * (seconds * NODE_BYTES_PER_SECOND + NODE_SPARE_BYTES));
    }

    private double saturatedSeconds(Row row) {
        return switch (row) {
            case LATENCY, CLIENTS, IDLE, READ, FAILOVER -> 0;
            case SATURATED_1K, SATURATED_100, HALF_LOAD -> seconds(rowWarmUp) + WINDOWS * seconds(window);
            case CATCH_UP -> seconds(rowWarmUp) + 2 * WINDOWS * seconds(window);
        };
    }

    static double seconds(Duration time) {
        return time.toNanos() / 1e9;
    }
}
