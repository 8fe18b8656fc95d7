package io.walnut.wal.logs.command;

import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.QueueSettings;

/**
 * Says what has become of adjacent jobs. It is refused unless all of them still have the receipt.
 *
 * @param to the offset after the last job
 * @param durationMs the delay or the new lock, or {@link #DEFAULT_DURATION}
 * @param error why the jobs have failed, or empty
 */
public record Settlement(
        long logId, String queue, long from, long to, long receipt, Outcome outcome, long durationMs, String error) {
    /** Selects the back-off or the lock time from the queue's settings. */
    public static final long DEFAULT_DURATION = -1;

    /** What happens to the jobs. Commands store the ordinal. */
    public enum Outcome {
        /** Finishes the jobs. */
        ACK,
        /** Ends the attempt. The jobs are delivered again after the delay, unless it was their last one. */
        RELEASE,
        /** Renews the lock. */
        EXTEND,
        /** Makes the jobs dead letters, without further attempts. */
        REJECT,
        /** Takes the attempt back, because the jobs have not reached a consumer. */
        UNDO,
        /** Finishes jobs that are due to become dead letters. The leader appends the letters in the same command. */
        DEAD_LETTER,
        /** Takes the attempt back, because the due time of the jobs has not come. */
        DEFER,
        /**
         * Finishes the redeliveries of a cursor that is no queue. The first offset must be one of them, and the receipt is the epoch of
         * the cursor's lease.
         */
        REDELIVERED
    }

    /** @throws IllegalArgumentException with a message for the user */
    public Settlement {
        if (from < 0 || to <= from || error.length() > JobRange.MAX_ERROR_LENGTH) {
            throw new IllegalArgumentException("cannot settle the offsets from " + from + " to " + to
                    + " with an error of " + error.length() + " characters");
        }
        if (durationMs != DEFAULT_DURATION) {
            QueueSettings.checkDuration(
                    outcome == Outcome.EXTEND ? "lock" : "delay", durationMs, outcome == Outcome.EXTEND ? 1 : 0);
        }
    }

    /** Settles a whole range, without an error. */
    public static Settlement of(long logId, String queue, JobRange jobs, Outcome outcome, long durationMs) {
        return new Settlement(logId, queue, jobs.from(), jobs.to(), jobs.receipt(), outcome, durationMs, "");
    }

    public boolean endsRedelivery() {
        return outcome == Outcome.REDELIVERED;
    }

    /** Returns the encoded length of this settlement within a command. */
    public int sizeBytes() {
        return 5 * Long.BYTES + 1 + QueueCodec.size(queue) + QueueCodec.size(error);
    }
}
