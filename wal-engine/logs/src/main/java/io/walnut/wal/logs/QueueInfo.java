package io.walnut.wal.logs;

/**
 * A queue in one log at one moment. The counts are numbers of jobs.
 *
 * @param offset the lowest unfinished offset, which is that of the cursor
 * @param nextOffset the lowest offset that has never been delivered
 * @param fresh never delivered
 * @param locked delivered, with a lock that has not expired
 * @param retrying waiting for a further attempt
 * @param dead waiting to become dead letters
 * @param scheduled set aside until their due time
 */
public record QueueInfo(
        QueueSettings settings,
        long offset,
        long nextOffset,
        long fresh,
        long locked,
        long retrying,
        long dead,
        Totals totals,
        long scheduled) {

    /** Describes a queue without scheduled jobs. */
    public QueueInfo(
            QueueSettings settings,
            long offset,
            long nextOffset,
            long fresh,
            long locked,
            long retrying,
            long dead,
            Totals totals) {
        this(settings, offset, nextOffset, fresh, locked, retrying, dead, totals, 0);
    }

    /**
     * What has happened since the queue was created.
     *
     * @param deadLetters includes the jobs that a queue without a dead-letter log has dropped
     * @param trimmed unfinished jobs whose records were removed by a trim or by retention
     */
    public record Totals(long redeliveries, long deadLetters, long trimmed) {
        public static final Totals NONE = new Totals(0, 0, 0);

        public Totals plus(long moreRedeliveries, long moreDeadLetters, long moreTrimmed) {
            return new Totals(redeliveries + moreRedeliveries, deadLetters + moreDeadLetters, trimmed + moreTrimmed);
        }
    }

    /** Returns the number of unfinished jobs. */
    public long depth() {
        return fresh + locked + retrying + dead + scheduled;
    }
}
