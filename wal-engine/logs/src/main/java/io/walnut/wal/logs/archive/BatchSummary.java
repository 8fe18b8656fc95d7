package io.walnut.wal.logs.archive;

import java.nio.ByteBuffer;

/**
 * Describes the batches in a range of offsets, so that a search can skip them. Append times are the stored ones, which never decrease.
 *
 * @param toOffset the end of the last batch
 * @param bytes total length of the batches
 * @param firstMs append time of the first batch
 * @param lastMs append time of the last batch
 * @param highestRecordMs the highest time that a record carries; {@link Long#MIN_VALUE} if none carries one, and {@link Long#MAX_VALUE} if it is unknown
 * @param usedAppendMs the last append time of a record that carries no time, or {@link Long#MIN_VALUE}
 */
public record BatchSummary(
        long fromOffset,
        long toOffset,
        long bytes,
        long firstMs,
        long lastMs,
        long highestRecordMs,
        long usedAppendMs) {
    public static final int BYTES = 7 * Long.BYTES;

    public BatchSummary {
        if (fromOffset < 0 || toOffset <= fromOffset || bytes < 0 || lastMs < firstMs) {
            throw new IllegalArgumentException("batches of " + bytes + " bytes from offset " + fromOffset + " to "
                    + toOffset + " and from time " + firstMs + " to " + lastMs);
        }
    }

    /** Returns the summary of these batches and later ones together. */
    public BatchSummary then(BatchSummary next) {
        return new BatchSummary(
                fromOffset,
                next.toOffset,
                bytes + next.bytes,
                firstMs,
                next.lastMs,
                Math.max(highestRecordMs, next.highestRecordMs),
                Math.max(usedAppendMs, next.usedAppendMs));
    }

    /**
     * Returns the share of {@code whole} that is proportional to the offsets from {@code startOffset} on. The result is 0 only if there are
     * no such offsets.
     */
    long share(long whole, long startOffset) {
        if (startOffset >= toOffset) {
            return 0;
        }
        return startOffset <= fromOffset
                ? whole
                : Math.max(1, (long) ((double) whole * (toOffset - startOffset) / (toOffset - fromOffset)));
    }

    public void putInto(ByteBuffer target) {
        target.putLong(fromOffset)
                .putLong(toOffset)
                .putLong(bytes)
                .putLong(firstMs)
                .putLong(lastMs)
                .putLong(highestRecordMs)
                .putLong(usedAppendMs);
    }

    public static BatchSummary read(ByteBuffer source) {
        return new BatchSummary(
                source.getLong(),
                source.getLong(),
                source.getLong(),
                source.getLong(),
                source.getLong(),
                source.getLong(),
                source.getLong());
    }
}
