package io.walnut.node.kafka.group;

import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.service.NodeService;
import io.walnut.wal.logs.LogInfo;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestGroup;
import org.apache.kafka.common.message.OffsetFetchResponseData.OffsetFetchResponseGroup;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.coordinator.group.generated.OffsetCommitKey;

/**
 * Knows in which log each offset was committed. The coordinator knows only the topic's id, which is that of partition 0, but any other
 * partition can be deleted, restored or created again on its own. Thread-safe.
 */
final class OffsetLogs {
    // The heap for the offsets of a group in one topic, without the names, and for each of these offsets.
    private static final int TOPIC_BYTES = 300;
    private static final int OFFSET_BYTES = 90;

    private final NodeService service;
    private final GroupHeap heap;

    /** By partition. Guarded by this. */
    private final Map<GroupTopic, Map<Integer, Commit>> commits = new HashMap<>();

    /**
     * Says where and when an offset was committed.
     *
     * @param logId 0 if it is not known, as for the offsets that an earlier release has stored
     * @param timeMs needed only without an id. It comes from the clock of the logs, which never runs backwards
     */
    record Commit(long logId, long timeMs) {
        static final Commit UNKNOWN = new Commit(0, Long.MAX_VALUE);
    }

    private record GroupTopic(String group, String topic) {
        long heapBytes() {
            return TOPIC_BYTES + 2L * group.length() + topic.length();
        }
    }

    OffsetLogs(NodeService service, GroupHeap heap) {
        this.service = service;
        this.heap = heap;
    }

    /** Returns what to store with an offset. If the partition has just been deleted, that is the log of the previous offset. */
    Commit commitOf(OffsetCommitKey key) {
        return log(key.topic(), key.partition())
                .map(log -> new Commit(log.id(), Long.MAX_VALUE))
                .orElseGet(() -> stored(key.group(), key.topic(), key.partition()));
    }

    private Optional<LogInfo> log(String topic, int partition) {
        return partition <= 0 ? Optional.empty() : service.catalog().find(Topics.partitionLog(topic, partition));
    }

    private synchronized Commit stored(String group, String topic, int partition) {
        return commits.getOrDefault(new GroupTopic(group, topic), Map.of()).getOrDefault(partition, Commit.UNKNOWN);
    }

    synchronized void committed(GroupRecord record) {
        if (!(record.key() instanceof OffsetCommitKey key) || key.partition() == 0) {
            return;
        }
        var topic = new GroupTopic(key.group(), key.topic());
        Map<Integer, Commit> partitions = commits.computeIfAbsent(topic, _ -> new HashMap<>());
        long bytesBefore = heapBytes(topic, partitions);
        if (record.value() == null) {
            partitions.remove(key.partition());
        } else {
            partitions.put(key.partition(), record.commit());
        }
        if (partitions.isEmpty()) {
            commits.remove(topic);
        }
        heap.add(heapBytes(topic, partitions) - bytesBefore);
    }

    private static long heapBytes(GroupTopic topic, Map<Integer, Commit> partitions) {
        return partitions.isEmpty() ? 0 : topic.heapBytes() + (long) OFFSET_BYTES * partitions.size();
    }

    /** Returns the offset below which the log of a partition has the records that the group has read, for each one that was replaced. */
    Map<TopicPartition, Long> limits(OffsetFetchRequestGroup request) {
        Map<TopicPartition, Long> limits = new HashMap<>();
        if (request.topics() != null) {
            for (var topic : request.topics()) {
                for (int partition : topic.partitionIndexes()) {
                    log(topic.name(), partition)
                            .map(log -> sharedEnd(log, stored(request.groupId(), topic.name(), partition)))
                            .filter(end -> end != Long.MAX_VALUE)
                            .ifPresent(end -> limits.put(new TopicPartition(topic.name(), partition), end));
                }
            }
        }
        return limits;
    }

    private long sharedEnd(LogInfo log, Commit commit) {
        if (commit.logId == log.id() || commit.equals(Commit.UNKNOWN)) {
            return Long.MAX_VALUE;
        }
        // A restored log has the time of creation of its source.
        return log.createdMs() > commit.timeMs ? 0 : service.coordinators().sharedEnd(log.id(), commit.logId);
    }

    /** Moves back each offset that would skip records of a new log. */
    static OffsetFetchResponseGroup limit(OffsetFetchResponseGroup answer, Map<TopicPartition, Long> limits) {
        if (limits.isEmpty()) {
            return answer;
        }
        OffsetFetchResponseGroup limited = answer.duplicate();
        for (var topic : limited.topics()) {
            for (var partition : topic.partitions()) {
                Long end = limits.get(new TopicPartition(topic.name(), partition.partitionIndex()));
                if (end != null && partition.committedOffset() > end) {
                    partition
                            .setCommittedOffset(end)
                            .setCommittedLeaderEpoch(RecordBatch.NO_PARTITION_LEADER_EPOCH)
                            .setMetadata("");
                }
            }
        }
        return limited;
    }
}
