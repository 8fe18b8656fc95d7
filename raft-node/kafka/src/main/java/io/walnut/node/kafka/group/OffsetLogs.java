package io.walnut.node.kafka.group;

import com.google.common.collect.Maps;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.service.NodeService;
import io.walnut.wal.logs.LogAncestry;
import io.walnut.wal.logs.LogInfo;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestGroup;
import org.apache.kafka.common.message.OffsetFetchResponseData.OffsetFetchResponseGroup;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.coordinator.group.generated.OffsetCommitKey;
import org.jspecify.annotations.Nullable;

/**
 * Knows in which log each offset was committed. The coordinator knows only the topic's id, which is that of partition 0, but any other
 * partition can be deleted, restored or created again on its own. Thread-safe.
 */
final class OffsetLogs {
    // The heap for the offsets of a group in one topic, without the names, for each of these offsets, and for each
    // source of its log.
    private static final int TOPIC_BYTES = 300;
    private static final int OFFSET_BYTES = 120;
    private static final int SOURCE_BYTES = 70;

    private final NodeService service;
    private final GroupHeap heap;

    /** By partition. Guarded by this. */
    private final Map<GroupTopic, Map<Integer, Commit>> commits = new HashMap<>();

    /**
     * Says where and when an offset was committed.
     *
     * @param log null if it is not known, as for the offsets that an earlier release has stored
     * @param timeMs needed only without a log. It comes from the clock of the logs, which never runs backwards
     */
    record Commit(@Nullable LogAncestry log, long timeMs) {
        static final Commit UNKNOWN = new Commit(null, Long.MAX_VALUE);

        static Commit in(LogAncestry log) {
            return new Commit(log, Long.MAX_VALUE);
        }

        long heapBytes() {
            return OFFSET_BYTES
                    + (log == null ? 0 : (long) SOURCE_BYTES * log.sharedEnds().size());
        }
    }

    /**
     * Says where a group continues in a log that has replaced the one that it has read.
     *
     * @param sharedEnd below this offset, the two logs have the same records
     */
    record Limit(long sharedEnd, long startOffset) {
        /** An offset below the start would make a consumer jump to the end, as is its default. */
        long apply(long committed) {
            return committed < sharedEnd ? committed : Math.max(sharedEnd, startOffset);
        }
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
                .flatMap(log -> service.coordinators().ancestry(log.id()))
                .map(Commit::in)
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
        long topicBytesBefore = partitions.isEmpty() ? 0 : topic.heapBytes();
        Commit before = record.value() == null
                ? partitions.remove(key.partition())
                : partitions.put(key.partition(), record.commit());
        if (partitions.isEmpty()) {
            commits.remove(topic);
        }
        heap.add((partitions.isEmpty() ? 0 : topic.heapBytes())
                - topicBytesBefore
                + (record.value() == null ? 0 : record.commit().heapBytes())
                - (before == null ? 0 : before.heapBytes()));
    }

    /** Returns a limit for each partition whose log was replaced since its offset was committed. */
    Map<TopicPartition, Limit> limits(OffsetFetchRequestGroup request) {
        Map<TopicPartition, Limit> limits = new HashMap<>();
        if (request.topics() != null) {
            for (var topic : request.topics()) {
                for (int partition : topic.partitionIndexes()) {
                    log(topic.name(), partition)
                            .map(log -> new Limit(
                                    sharedEnd(log, stored(request.groupId(), topic.name(), partition)),
                                    log.startOffset()))
                            .filter(limit -> limit.sharedEnd != Long.MAX_VALUE)
                            .ifPresent(limit -> limits.put(new TopicPartition(topic.name(), partition), limit));
                }
            }
        }
        return limits;
    }

    /** Returns the offsets that were committed in another log than their partition has now. */
    List<OffsetCommitKey> inReplacedLogs() {
        Map<GroupTopic, Map<Integer, Commit>> all;
        synchronized (this) {
            all = Map.copyOf(Maps.transformValues(commits, Map::copyOf));
        }
        List<OffsetCommitKey> keys = new ArrayList<>();
        all.forEach((topic, partitions) -> partitions.forEach((partition, commit) -> {
            if (log(topic.topic, partition)
                    .filter(log -> sharedEnd(log, commit) != Long.MAX_VALUE)
                    .isPresent()) {
                keys.add(new OffsetCommitKey()
                        .setGroup(topic.group)
                        .setTopic(topic.topic)
                        .setPartition(partition));
            }
        }));
        return keys;
    }

    private long sharedEnd(LogInfo log, Commit commit) {
        LogAncestry read = commit.log;
        if (read == null ? commit.equals(Commit.UNKNOWN) : read.logId() == log.id()) {
            return Long.MAX_VALUE;
        }
        // A restored log has the time of creation of its source.
        if (log.createdMs() > commit.timeMs) {
            return 0;
        }
        return service.coordinators()
                .ancestry(log.id())
                .map(own -> read == null
                        ? own.lowestSharedEnd()
                        : service.coordinators().sharedEnd(own, read))
                .orElse(0L);
    }

    /** Moves each offset that would skip records of a new log. */
    static OffsetFetchResponseGroup limit(OffsetFetchResponseGroup answer, Map<TopicPartition, Limit> limits) {
        if (limits.isEmpty()) {
            return answer;
        }
        OffsetFetchResponseGroup limited = answer.duplicate();
        for (var topic : limited.topics()) {
            for (var partition : topic.partitions()) {
                Limit limit = limits.get(new TopicPartition(topic.name(), partition.partitionIndex()));
                if (limit != null && limit.apply(partition.committedOffset()) != partition.committedOffset()) {
                    partition
                            .setCommittedOffset(limit.apply(partition.committedOffset()))
                            .setCommittedLeaderEpoch(RecordBatch.NO_PARTITION_LEADER_EPOCH)
                            .setMetadata("");
                }
            }
        }
        return limited;
    }
}
