package io.walnut.chaos.workload.kafka;

import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.common.TopicPartition;

/** The topics of the workload. */
final class WorkloadTopics {
    static final int PARTITIONS = 3;
    static final List<TopicPartition> INPUT = partitionsOf("input");
    static final List<TopicPartition> OUTPUT = partitionsOf("output");
    static final List<TopicPartition> ALL =
            Stream.concat(INPUT.stream(), OUTPUT.stream()).toList();

    private WorkloadTopics() {}

    private static List<TopicPartition> partitionsOf(String topic) {
        return IntStream.range(0, PARTITIONS)
                .mapToObj(number -> new TopicPartition(topic, number))
                .toList();
    }

    static TopicPartition anyInput(Random random) {
        return INPUT.get(random.nextInt(PARTITIONS));
    }

    static List<String> namesOf(List<TopicPartition> partitions) {
        return partitions.stream().map(TopicPartition::topic).distinct().toList();
    }

    static String log(TopicPartition partition) {
        return partition.topic() + "/" + partition.partition();
    }

    /** Returns the number of a partition in the history. */
    static long number(TopicPartition partition) {
        return ALL.indexOf(partition);
    }
}
