package io.walnut.node.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.Arrays;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;

class DurationHistogramTest {
    private final DurationHistogram histogram = new DurationHistogram();

    @Test
    void aBoundBelongsToItsBucketAndTheNextNanosecondToTheNextOne() {
        for (double bound : DurationHistogram.upperBoundsSeconds()) {
            histogram.record(Math.round(bound * 1e9));
            histogram.record(Math.round(bound * 1e9) + 1);
        }

        long[] counts = histogram.counts();
        assertThat(counts).startsWith(1).endsWith(1);
        assertThat(Arrays.copyOfRange(counts, 1, counts.length - 1)).containsOnly(2);
    }

    @Test
    void theSumNeitherFallsNorOverflows() {
        histogram.record(-5);
        assertThat(histogram.sumSeconds()).isZero();

        histogram.record(Long.MAX_VALUE);
        histogram.record(Long.MAX_VALUE);
        assertThat(histogram.sumSeconds()).isGreaterThan(Long.MAX_VALUE / 1e9);
    }

    @Test
    void concurrentWritersLoseNothing() {
        try (ExecutorService threads = Executors.newFixedThreadPool(4)) {
            for (int i = 0; i < 4; i++) {
                threads.execute(() -> record(100_000));
            }
        }

        assertThat(Arrays.stream(histogram.counts()).sum()).isEqualTo(400_000);
        assertThat(histogram.sumSeconds()).isEqualTo(400);
    }

    @Test
    void recordingAllocatesNothing() {
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        record(1_000);
        long before = threads.getCurrentThreadAllocatedBytes();

        record(100_000);

        assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(100_000);
    }

    private void record(int times) {
        for (int i = 0; i < times; i++) {
            histogram.record(1_000_000);
        }
    }
}
