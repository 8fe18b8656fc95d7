package io.walnut.node.metrics;

import java.util.Arrays;
import java.util.concurrent.atomic.DoubleAdder;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Counts durations in buckets that are the same on all nodes, so that Prometheus can add them up. Recording takes no lock and
 * allocates nothing; the histogram of Prometheus's library makes writers take a lock during a scrape. Thread-safe.
 */
public final class DurationHistogram {
    private static final double NANOS_PER_SECOND = 1e9;

    /** Inclusive upper bounds. They are closest around a millisecond, and include the limits of the alert rules. */
    private static final long[] BOUNDS_NANOS = LongStream.of(
                    50,
                    100,
                    250,
                    500,
                    750,
                    1_000,
                    1_500,
                    2_500,
                    5_000,
                    7_500,
                    10_000,
                    25_000,
                    50_000,
                    100_000,
                    250_000,
                    500_000,
                    1_000_000,
                    2_500_000,
                    5_000_000,
                    10_000_000)
            .map(micros -> micros * 1_000)
            .toArray();

    private final LongAdder[] buckets =
            Stream.generate(LongAdder::new).limit(BOUNDS_NANOS.length + 1).toArray(LongAdder[]::new);

    /** Not a long: a busy leader's appends add up to 2^63 ns within months. */
    private final DoubleAdder sumNanos = new DoubleAdder();

    public void record(long nanos) {
        int bucket = 0;
        while (bucket < BOUNDS_NANOS.length && nanos > BOUNDS_NANOS[bucket]) {
            bucket++;
        }
        buckets[bucket].increment();
        sumNanos.add((double) Math.max(0, nanos));
    }

    /** Returns the upper bounds of all buckets but the last, which has none. */
    public static double[] upperBoundsSeconds() {
        return Arrays.stream(BOUNDS_NANOS)
                .mapToDouble(nanos -> nanos / NANOS_PER_SECOND)
                .toArray();
    }

    /** Returns the count of each bucket, without those of the buckets before it. */
    public long[] counts() {
        return Arrays.stream(buckets).mapToLong(LongAdder::sum).toArray();
    }

    public double sumSeconds() {
        return sumNanos.sum() / NANOS_PER_SECOND;
    }
}
