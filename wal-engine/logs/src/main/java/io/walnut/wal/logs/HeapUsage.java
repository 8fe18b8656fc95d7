package io.walnut.wal.logs;

import java.util.Locale;

/** The number of items of each kind in the state, with estimates of the heap that they take. */
public record HeapUsage(
        Amount logs,
        Amount cursors,
        Amount producers,
        Amount compactedRanges,
        Amount batches,
        Amount transactions,
        Amount jobs) {
    /** What grows in the heap. */
    public enum Kind {
        /** The bytes include their archived extents and the table of packs. */
        LOGS,
        CURSORS,
        PRODUCERS,
        COMPACTED_RANGES,
        /** Only those that are not in index files. */
        BATCHES,
        /** Counts the transactional ids. The bytes include their open transactions. */
        TRANSACTIONS,
        /** Only the jobs that a queue has delivered and that are not finished. */
        JOBS;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    /** A number of items, and the heap that they take together. */
    public record Amount(long count, long bytes) {}

    public Amount of(Kind kind) {
        return switch (kind) {
            case LOGS -> logs;
            case CURSORS -> cursors;
            case PRODUCERS -> producers;
            case COMPACTED_RANGES -> compactedRanges;
            case BATCHES -> batches;
            case TRANSACTIONS -> transactions;
            case JOBS -> jobs;
        };
    }

    /** Returns the bytes of all kinds together. */
    public long bytes() {
        return logs.bytes
                + cursors.bytes
                + producers.bytes
                + compactedRanges.bytes
                + batches.bytes
                + transactions.bytes
                + jobs.bytes;
    }

    public HeapUsage plusLogBytes(long more) {
        return new HeapUsage(
                new Amount(logs.count, logs.bytes + more),
                cursors,
                producers,
                compactedRanges,
                batches,
                transactions,
                jobs);
    }

    public HeapUsage withJobs(long count, long bytes) {
        return new HeapUsage(
                logs, cursors, producers, compactedRanges, batches, transactions, new Amount(count, bytes));
    }
}
