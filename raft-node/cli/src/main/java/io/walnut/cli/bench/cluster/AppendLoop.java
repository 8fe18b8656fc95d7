package io.walnut.cli.bench.cluster;

import io.walnut.client.Appender;
import io.walnut.client.AppenderOptions;
import io.walnut.client.Walnut;
import java.util.Random;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** One client of a benchmark, which appends records of one size with a limit on how many are unacknowledged. Runs once. */
public final class AppendLoop {
    /** A paced client sleeps at least this long; waking up for every record would take a core. */
    private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** Is called for each acknowledged batch, in order. */
    public interface Acknowledgements {
        /** Takes the {@link System#nanoTime} at which each record of the batch was added. */
        void acknowledged(long[] addedNanos, long nowNanos);
    }

    private final byte[] value;
    private final double stepNanos;
    private final Semaphore free;

    /** A ring by the number of the record: acknowledgements come in order. */
    private final long[] addedNanos;

    private int oldest;

    /**
     * Creates a client that has not started.
     *
     * @param rate records per second, making up for stalls; infinite for as many as possible
     */
    public AppendLoop(int recordBytes, int inFlight, double rate) {
        this.value = new byte[recordBytes];
        new Random(1).nextBytes(value);
        this.stepNanos = 1e9 / rate;
        this.free = new Semaphore(inFlight);
        this.addedNanos = new long[inFlight];
    }

    /** Appends until {@code isOver}, and then waits for the records in flight. */
    public void run(Walnut client, String log, BooleanSupplier isOver, Acknowledgements listener)
            throws InterruptedException {
        try (Appender appender = client.appender(
                log, AppenderOptions.defaults(), batch -> acknowledged((int) batch.count(), listener))) {
            long start = System.nanoTime();
            long number = 0;
            while (!isOver.getAsBoolean()) {
                long early = stepNanos == 0 ? 0 : start + (long) (number * stepNanos) - System.nanoTime();
                if (early > 0) {
                    LockSupport.parkNanos(Math.max(early, TICK_NANOS));
                } else if (free.tryAcquire(1, TimeUnit.SECONDS)) {
                    addedNanos[(int) (number++ % addedNanos.length)] = System.nanoTime();
                    appender.add(value);
                } else {
                    appender.flush(); // throws if the appender has stopped
                }
            }
        }
    }

    private synchronized void acknowledged(int records, Acknowledgements listener) {
        long now = System.nanoTime();
        long[] added = new long[records];
        for (int i = 0; i < records; i++) {
            added[i] = addedNanos[oldest];
            oldest = (oldest + 1) % addedNanos.length;
        }
        listener.acknowledged(added, now);
        free.release(records);
    }
}
