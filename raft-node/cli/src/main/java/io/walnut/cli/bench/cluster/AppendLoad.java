package io.walnut.cli.bench.cluster;

import io.walnut.client.Walnut;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * Clients that append until they are closed, so that successive windows see one continuous load. Each has its own connections and
 * thread. A latency is the time from adding a record to its acknowledgement. One thread calls the methods.
 */
public final class AppendLoad implements AutoCloseable {
    private static final Duration END_TIMEOUT = Duration.ofMinutes(1);

    /**
     * What the clients do.
     *
     * @param inFlight most unacknowledged records of one client
     * @param rate records per second of one client, which makes up for stalls; infinite for as many as possible
     */
    public record Shape(int clients, int recordBytes, int inFlight, double rate) {
        /** One client, limited by 32,768 records in flight or by the default bound of its appender. */
        public static Shape saturated(int recordBytes) {
            return new Shape(1, recordBytes, 32_768, Double.POSITIVE_INFINITY);
        }

        static Shape oneInFlight(int clients, int recordBytes) {
            return new Shape(clients, recordBytes, 1, Double.POSITIVE_INFINITY);
        }

        public Shape pacedAt(double recordsPerSecond) {
            return new Shape(clients, recordBytes, inFlight, recordsPerSecond);
        }
    }

    /** The latencies, in nanoseconds, of the records that were acknowledged in a span of time. */
    public record Sample(Histogram latencies, double seconds) {
        public double perSecond() {
            return latencies.getTotalCount() / seconds;
        }

        public double millis(double percentile) {
            return latencies.getValueAtPercentile(percentile) / 1e6;
        }
    }

    private final Shape shape;
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean closed;
    private volatile @Nullable RuntimeException failure;

    // Guarded by this.
    private Histogram latencies = new Histogram(3);
    private long sampledNanos = System.nanoTime();
    private long watchedFromNanos = sampledNanos;
    private CompletableFuture<Long> watched = new CompletableFuture<>();

    /** Starts appending to an existing log. */
    public AppendLoad(String endpoints, String log, Shape shape) {
        this(() -> Walnut.builder().endpoints(endpoints), log, shape);
    }

    AppendLoad(Supplier<Walnut.Builder> builder, String log, Shape shape) {
        this.shape = shape;
        for (int i = 0; i < shape.clients; i++) {
            threads.add(Thread.ofPlatform().daemon().name("bench-append-" + i).start(() -> run(builder, log)));
        }
    }

    /** Returns what was acknowledged since the last call. Throws if an append has failed. */
    public synchronized Sample sample() {
        check();
        long now = System.nanoTime();
        Sample sample = new Sample(latencies, (now - sampledNanos) / 1e9);
        latencies = new Histogram(3);
        sampledNanos = now;
        return sample;
    }

    /** Returns the {@link System#nanoTime} of the first acknowledgement of a record that is added from now on. */
    synchronized CompletableFuture<Long> nextAcknowledgement() {
        watchedFromNanos = System.nanoTime();
        watched = new CompletableFuture<>();
        return watched;
    }

    /** Throws if an append has failed. Throws each failure once, because an exception cannot suppress itself. */
    void check() {
        RuntimeException failed = failure;
        if (failed != null) {
            failure = null;
            throw failed;
        }
    }

    private void run(Supplier<Walnut.Builder> builder, String log) {
        try (Walnut walnut = builder.get().build()) {
            new AppendLoop(shape.recordBytes, shape.inFlight, shape.rate)
                    .run(walnut, log, () -> closed, this::acknowledged);
        } catch (RuntimeException e) {
            failure = e;
        } catch (InterruptedException | OutOfMemoryError e) {
            failure = new IllegalStateException("a client has stopped: " + e, e);
        }
    }

    private synchronized void acknowledged(long[] addedNanos, long now) {
        for (long added : addedNanos) {
            latencies.recordValue(now - added);
        }
        if (addedNanos[addedNanos.length - 1] - watchedFromNanos > 0) {
            watched.complete(now);
        }
    }

    /** Waits for the records in flight. Throws if an append has failed. */
    @Override
    public void close() {
        closed = true;
        threads.forEach(AppendLoad::awaitEnd);
        check();
    }

    static void awaitEnd(Thread client) {
        try {
            if (!client.join(END_TIMEOUT)) {
                throw new IllegalStateException(
                        client.getName() + " has not ended within " + END_TIMEOUT.toSeconds() + " s");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
