package io.walnut.client;

import java.time.Duration;
import java.util.Objects;

/**
 * The limits and the condition of an {@link Appender}.
 *
 * @param batchBytes size at which a batch is sent. It is sent earlier if nothing is in flight
 * @param maxBatchesInFlight number of unacknowledged batches at which methods that add records block, 1 to
 *     {@value #MAX_BATCHES_IN_FLIGHT}
 * @param maxBytesInFlight number of unacknowledged bytes at which methods that add records block. A single larger batch is
 *     allowed
 * @param linger how long a batch that is not full waits for more records although nothing is in flight, up to a minute
 * @param condition its writer epoch goes with every batch. Its end offset is that of the first record, and every other record must
 *     follow without a record of another writer in between
 */
public record AppenderOptions(
        int batchBytes, int maxBatchesInFlight, long maxBytesInFlight, Duration linger, AppendCondition condition) {
    /** The number of batches of one appender that a log remembers, and among which it recognises a retry. */
    public static final int MAX_BATCHES_IN_FLIGHT = 32;

    private static final int DEFAULT_BATCH_BYTES = 128 << 10;
    private static final long DEFAULT_BYTES_IN_FLIGHT = 16L << 20;

    /**
     * Checks the limits.
     *
     * @throws IllegalArgumentException if a limit is out of range
     */
    public AppenderOptions {
        if (Objects.requireNonNull(condition, "condition").hasKeys()) {
            throw new IllegalArgumentException(
                    "an appender cannot have an idempotency key or a condition on a key, because these apply to one batch; use append or appendAsync");
        }
        if (linger.isNegative() || linger.compareTo(Duration.ofMinutes(1)) > 0) {
            throw new IllegalArgumentException("linger is " + linger + "; expected 0 to 1 minute");
        }
        if (batchBytes < 1) {
            throw new IllegalArgumentException("batchBytes is " + batchBytes + "; expected 1 or more");
        }
        if (maxBatchesInFlight < 1 || maxBatchesInFlight > MAX_BATCHES_IN_FLIGHT) {
            throw new IllegalArgumentException(
                    "maxBatchesInFlight is " + maxBatchesInFlight + "; expected 1 to " + MAX_BATCHES_IN_FLIGHT);
        }
        if (maxBytesInFlight < 1) {
            throw new IllegalArgumentException("maxBytesInFlight is " + maxBytesInFlight + "; expected 1 or more");
        }
    }

    /** Creates limits without linger and without a condition. */
    public AppenderOptions(int batchBytes, int maxBatchesInFlight, long maxBytesInFlight) {
        this(batchBytes, maxBatchesInFlight, maxBytesInFlight, Duration.ZERO, AppendCondition.NONE);
    }

    /** Returns the default limits: batches of 128 KiB, and 32 batches and 16 MiB in flight. */
    public static AppenderOptions defaults() {
        return new AppenderOptions(DEFAULT_BATCH_BYTES, MAX_BATCHES_IN_FLIGHT, DEFAULT_BYTES_IN_FLIGHT);
    }

    /** Returns the same limits with another batch size. */
    public AppenderOptions withBatchBytes(int bytes) {
        return new AppenderOptions(bytes, maxBatchesInFlight, maxBytesInFlight, linger, condition);
    }

    /** Returns the same limits with another number of batches in flight. */
    public AppenderOptions withMaxBatchesInFlight(int batches) {
        return new AppenderOptions(batchBytes, batches, maxBytesInFlight, linger, condition);
    }

    /** Returns the same limits with another number of bytes in flight. */
    public AppenderOptions withMaxBytesInFlight(long bytes) {
        return new AppenderOptions(batchBytes, maxBatchesInFlight, bytes, linger, condition);
    }

    /** Returns the same limits with another time that a batch waits for more records. */
    public AppenderOptions withLinger(Duration time) {
        return new AppenderOptions(batchBytes, maxBatchesInFlight, maxBytesInFlight, time, condition);
    }

    /** Returns the same limits with a condition. The appender stops at the first batch for which it does not hold. */
    public AppenderOptions onlyIf(AppendCondition newCondition) {
        return new AppenderOptions(batchBytes, maxBatchesInFlight, maxBytesInFlight, linger, newCondition);
    }
}
