package io.walnut.client;

import io.walnut.protocol.v1.TopicTotals;
import java.time.Instant;
import java.util.Optional;

/**
 * The totals of a topic, or of a single log.
 *
 * @param id the id of partition 0, or of the log
 * @param partitions 0 for a single log
 * @param recordCount without trimmed, compacted and aborted records
 * @param sealed whether all partitions are sealed
 */
public record TopicInfo(
        String name,
        long id,
        int partitions,
        long recordCount,
        boolean sealed,
        Instant created,
        Optional<Instant> lastAppend) {
    static TopicInfo of(TopicTotals totals) {
        return new TopicInfo(
                totals.getName(),
                totals.getFirstLogId(),
                totals.getPartitions(),
                totals.getRecordCount(),
                totals.getSealed(),
                Instant.ofEpochMilli(totals.getCreatedMs()),
                totals.getLastAppendMs() == 0
                        ? Optional.empty()
                        : Optional.of(Instant.ofEpochMilli(totals.getLastAppendMs())));
    }
}
