package io.walnut.chaos.compare;

import java.util.Locale;

/**
 * The workloads, in the order in which they run. Small requests come first, because only they make the code that runs once per request hot
 * in reasonable time. The workloads that disturb a cluster most come last.
 */
enum ComparisonRow {
    START_UP("start of a new cluster to the first acknowledgement", "s"),
    CLIENTS("16 clients, 1 in flight each", "records/s"),
    LATENCY("1 KiB, 1 in flight, p50", "ms"),
    SATURATED_1K("1 KiB, saturated", "records/s"),
    MEMORY("anonymous memory of the largest node under load", "MB"),
    SATURATED_100("100 B, saturated", "records/s"),
    LZ4("1 KiB, saturated, lz4", "records/s"),
    CLIENTS_AFTER_BULK("16 clients, after the saturated rows", "records/s"),
    HALF_LOAD("p99 of single appends beside", "ms"),
    FIXED_RATE("p99 from the due time at", "ms"),
    FOLLOWER_STALL("a follower's disk stalls, p99 at", "ms"),
    LEADER_STALL("the leader's disk stalls, p99 at", "ms"),
    END_TO_END("producer to consumer, mean", "ms"),
    READ("read back", "MB/s"),
    QUEUE("queue with 4 consumers, 1 KiB", "records/s"),
    TRANSACTIONS("transactions of 10 records", "commits/s"),
    PARTITIONS("1 KiB, saturated, 1,000 partitions", "records/s"),
    SMALL_BATCHES("batches of one record of 100 B, 1,000 partitions", "batches/s"),
    FAILOVER("kill -9 of the leader to the next acknowledgement", "s");

    private final String title;
    private final String unit;

    ComparisonRow(String title, String unit) {
        this.title = title;
        this.unit = unit;
    }

    /** Returns the title. {@code offeredRate} is 0 for a row without a fixed rate. */
    String title(int offeredRate) {
        return offeredRate == 0 ? title : String.format(Locale.ROOT, "%s %,d records/s", title, offeredRate);
    }

    String unit() {
        return unit;
    }

    boolean stalls() {
        return this == FOLLOWER_STALL || this == LEADER_STALL;
    }

    boolean hasFixedRates() {
        return this == FIXED_RATE || stalls();
    }

    boolean hasSingleRecordBatches() {
        return this == CLIENTS || this == LATENCY || this == SMALL_BATCHES;
    }

    int partitions() {
        return this == PARTITIONS || this == SMALL_BATCHES ? 1000 : 1;
    }

    int recordBytes() {
        return this == SATURATED_100 || this == SMALL_BATCHES ? 100 : 1024;
    }

    /** Returns whether the row measures a continuous load, for which warm-up and processor time matter. */
    boolean isSteady() {
        return this != START_UP && this != MEMORY && this != FAILOVER;
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
