package io.walnut.chaos.workload.kafka;

import static io.walnut.chaos.history.Fact.CONSUMER_GROUP;
import static io.walnut.chaos.history.Fact.POSITION;

import io.walnut.chaos.workload.Recorder;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;

/** One process of the history for each partition. A request about several partitions is recorded as one call of each. */
final class PartitionProcesses {
    private final Recorder recorder;
    private final Map<TopicPartition, Integer> processes = new HashMap<>();

    PartitionProcesses(Recorder recorder) {
        this.recorder = recorder;
    }

    PartitionCall begin(TopicPartition partition, long invoked) {
        return new PartitionCall(
                recorder, processes.computeIfAbsent(partition, _ -> recorder.newProcess()), partition, invoked);
    }

    /** Begins the calls of a request that commits these offsets. */
    List<PartitionCall> beginCommit(WorkloadGroup group, Map<TopicPartition, OffsetAndMetadata> offsets) {
        return offsets.entrySet().stream()
                .map(offset -> begin(offset.getKey(), recorder.now())
                        .with(CONSUMER_GROUP, group.number)
                        .with(POSITION, offset.getValue().offset()))
                .toList();
    }
}
