package io.walnut.chaos.process;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.Await;
import io.walnut.client.Appender;
import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.HdrHistogram.Recorder;

/** Appends 0, 1, 2 and so on to a log of its own, one after the other, and measures how long each takes. */
final class NumberedLoad implements AutoCloseable {
    private static final String LOG = "numbers";
    private static final Duration PAUSE = Duration.ofMillis(2);

    private final Recorder micros = new Recorder(2);
    private final AtomicLong acknowledged = new AtomicLong();
    private final CompletableFuture<Void> running;
    private volatile boolean stopping;

    NumberedLoad(Walnut walnut) {
        walnut.createLogIfAbsent(LOG);
        running = CompletableFuture.runAsync(() -> append(walnut), Thread.ofPlatform()::start);
    }

    private void append(Walnut walnut) {
        while (!stopping) {
            long begin = System.nanoTime();
            walnut.append(LOG, Record.of(acknowledged.toString().getBytes(UTF_8)));
            micros.recordValue((System.nanoTime() - begin) / 1000);
            acknowledged.incrementAndGet();
            LockSupport.parkNanos(PAUSE.toNanos());
        }
    }

    long acknowledged() {
        return acknowledged.get();
    }

    void awaitMore(int appends) throws Exception {
        long enough = acknowledged() + appends;
        Await.until("appends", Duration.ofMinutes(10), () -> acknowledged() >= enough || running.isDone());
        assertThat(running).isNotDone();
    }

    /** Returns the p99 since the last call. */
    double p99Millis() {
        return micros.getIntervalHistogram().getValueAtPercentile(99) / 1000.0;
    }

    /** Checks that a cluster has the numbers in order, and returns how many. */
    static long countIn(Walnut walnut) {
        long count = 0;
        try (LogReader reader = walnut.read(LOG, 0)) {
            for (StoredRecord record : reader) {
                assertThat(new String(record.value(), UTF_8)).isEqualTo(Long.toString(count));
                count++;
            }
        }
        return count;
    }

    /** Appends random bytes to another log. */
    static void fill(Walnut walnut, long mebibytes) {
        byte[] value = new byte[16 << 10];
        new Random(1).nextBytes(value);
        walnut.createLogIfAbsent("bulk");
        try (Appender appender = walnut.appender("bulk")) {
            for (long bytes = 0; bytes < mebibytes << 20; bytes += value.length) {
                appender.add(value);
            }
        }
    }

    /** Fails if an append has failed. */
    @Override
    public void close() {
        stopping = true;
        running.join();
    }
}
