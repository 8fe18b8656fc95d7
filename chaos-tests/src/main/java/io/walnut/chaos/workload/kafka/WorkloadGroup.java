package io.walnut.chaos.workload.kafka;

import java.util.List;
import java.util.Locale;
import org.apache.kafka.common.TopicPartition;

/** The consumer groups of the workload. */
enum WorkloadGroup {
    CLASSIC(0),
    CONSUMER(1),
    PROCESSORS(2);

    /** Identifies the group in the history. */
    final long number;

    WorkloadGroup(long number) {
        this.number = number;
    }

    String id() {
        return name().toLowerCase(Locale.ROOT);
    }

    List<TopicPartition> partitions() {
        return this == PROCESSORS ? WorkloadTopics.INPUT : WorkloadTopics.ALL;
    }

    /** Returns the name of one of the workload's activities. */
    String commitsIn(TopicPartition partition) {
        return "commits of group " + id() + " in " + WorkloadTopics.log(partition);
    }
}
