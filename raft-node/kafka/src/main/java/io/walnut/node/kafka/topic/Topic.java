package io.walnut.node.kafka.topic;

import io.walnut.wal.logs.command.LogSeries;
import org.apache.kafka.common.Uuid;

/**
 * A topic at one moment.
 *
 * @param partitions the number of partitions
 * @param plain whether the topic is a single log of the same name, which cannot get more partitions
 */
public record Topic(String name, Uuid id, int partitions, boolean plain) {
    /** Returns the name of the log of a partition. */
    public String logName(int partition) {
        return plain && partition == 0 ? name : Topics.partitionLog(name, partition);
    }

    /** Returns the id of the log of partition 0, which holds the settings of the topic. */
    public long firstLogId() {
        return id.getLeastSignificantBits();
    }

    public LogSeries series() {
        return new LogSeries(name, firstLogId(), plain ? 0 : partitions);
    }
}
