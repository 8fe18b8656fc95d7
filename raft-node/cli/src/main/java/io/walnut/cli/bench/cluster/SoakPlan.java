package io.walnut.cli.bench.cluster;

import java.time.Duration;
import java.util.List;

/**
 * What {@code bench soak} appends, and where it stops to measure.
 *
 * @param stops numbers of records, in ascending order
 * @param tails number of idle tails; 0 to leave that measurement out
 * @param window how long the node's CPU time is measured, with and without the tails
 * @param offline whether the records up to each stop are written into the log of the stopped node
 */
record SoakPlan(List<Long> stops, int logs, int recordBytes, int tails, Duration window, String heap, boolean offline) {
    /** Snapshots and restarts at each stop. */
    static final int REPEATS = 3;

    static final int APPENDS_PER_SECOND_BESIDE_TAILS = 100;

    /** The run ends if less than this is free. */
    static final long LEAST_FREE_BYTES = 1_000_000_000;

    /** An upper estimate of what a batch takes on disk besides its value: its header, its row in the index, and padding. */
    private static final int OVERHEAD_BYTES = 100;

    SoakPlan {
        stops = List.copyOf(stops);
    }

    /** Returns the number of records between a snapshot and the kill, which is the same at every stop. */
    long replayedRecords() {
        return Math.clamp(stops.getFirst() / 100, 1, 10_000);
    }

    /** Returns the number of random reads that are timed at each stop. */
    int reads() {
        return Math.clamp(stops.getFirst() / 100, 1, 2_000);
    }

    long neededBytes() {
        return stops.getLast() * (recordBytes + OVERHEAD_BYTES) + LEAST_FREE_BYTES;
    }

    String logName(int number) {
        return "soak-" + number;
    }
}
