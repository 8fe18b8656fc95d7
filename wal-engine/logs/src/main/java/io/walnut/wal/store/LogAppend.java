package io.walnut.wal.store;

import io.walnut.wal.logs.command.Command;
import io.walnut.wal.record.BatchWriter;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A batch to append to a log, with the conditions for the append.
 *
 * @param count number of records in the batch, at least 1
 * @param bytes the encoded batch, opaque to the store. The caller must not change it until the append has returned or its
 *     future has completed
 * @param expectedOffset offset that the first record must get, or {@link Command#ANY_OFFSET}
 * @param writerEpoch epoch of the writer, at least 1, or {@link Command#NO_EPOCH}. The append is refused if the log has seen
 *     a higher one
 * @param producerId identifies the producer, so that a repeated append is recognised as a duplicate; 0 for none. Of batches
 *     that are appended together, either all have a producer or none has
 * @param producerEpoch unsigned; a higher epoch restarts the sequence, and appends of a lower one are refused
 * @param sequence number of records that the producer has already appended to this log in this epoch
 */
public record LogAppend(
        String log,
        int count,
        ByteBuffer bytes,
        long expectedOffset,
        long writerEpoch,
        long producerId,
        int producerEpoch,
        long sequence) {
    public LogAppend {
        check(count >= 1, "an append has 1 record or more, not ", count);
        check(
                expectedOffset >= Command.ANY_OFFSET,
                "the expected offset must be 0 or more, or -1 for any, not ",
                expectedOffset);
        check(writerEpoch >= Command.NO_EPOCH, "the writer epoch must be 1 or more, or 0 for none, not ", writerEpoch);
        check(sequence >= 0, "the sequence must be 0 or more, not ", sequence);
    }

    private static void check(boolean holds, String message, long found) {
        if (!holds) {
            throw new IllegalArgumentException(message + found);
        }
    }

    /**
     * Checks that batches can be appended together. Batches with a producer cannot be mixed with batches without one: a retry
     * would recognise the former and append the latter again.
     *
     * <p>This is checked here and not when commands are applied, because commands that an older version has accepted must
     * always have the same result.
     */
    static void checkTogether(List<LogAppend> batches) {
        if (batches.isEmpty()) {
            throw new IllegalArgumentException("an append needs at least one batch");
        }
        @Nullable LogAppend with = null;
        @Nullable LogAppend without = null;
        for (LogAppend batch : batches) {
            if (batch.producerId != 0) {
                with = batch;
            } else {
                without = batch;
            }
        }
        if (with != null && without != null) {
            throw new IllegalArgumentException("the batch for log '" + without.log
                    + "' has no producer but the one for log '" + with.log
                    + "' has one; a retry would append the former again. Set a producer for all batches or for none");
        }
    }

    /**
     * Creates an append without conditions. The caller ensures that {@code bytes} contains {@code count} records; this is not
     * checked.
     */
    public static LogAppend of(String log, int count, ByteBuffer bytes) {
        return new LogAppend(log, count, bytes, Command.ANY_OFFSET, Command.NO_EPOCH, 0, 0, 0);
    }

    /**
     * Creates an append of the records in a writer. The writer must not be changed until the append has returned or its
     * future has completed.
     */
    public static LogAppend of(String log, BatchWriter records) {
        return of(log, records.count(), records.bytes());
    }

    /** Returns this append with the condition that the log ends at {@code offset}. */
    public LogAppend expecting(long offset) {
        return new LogAppend(log, count, bytes, offset, writerEpoch, producerId, producerEpoch, sequence);
    }

    /** Returns this append with the condition that no writer with a higher epoch has used the log. */
    public LogAppend inEpoch(long epoch) {
        return new LogAppend(log, count, bytes, expectedOffset, epoch, producerId, producerEpoch, sequence);
    }

    /** Returns this append with a producer, so that repeating it does not append the batch again. */
    public LogAppend by(long producer, int epoch, long recordsBefore) {
        return new LogAppend(log, count, bytes, expectedOffset, writerEpoch, producer, epoch, recordsBefore);
    }
}
