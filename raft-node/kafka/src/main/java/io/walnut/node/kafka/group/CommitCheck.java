package io.walnut.node.kafka.group;

import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.service.CallContext;
import io.walnut.node.service.ServiceException;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.InvalidCommitOffsetSizeException;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.coordinator.group.GroupCoordinatorConfig;
import org.apache.kafka.coordinator.group.generated.OffsetCommitKey;
import org.jspecify.annotations.Nullable;

/** Checks the offsets of one commit, inside or outside a transaction, before the coordinator sees them. For one thread. */
final class CommitCheck {
    /** The most that the record of an offset takes apart from its strings. */
    private static final int RECORD_BYTES = 72;

    private final GroupAccess access;
    private final EmbeddedCoordinator coordinator;
    private final CallContext call;
    private final String group;
    private final Map<String, Topic> found;
    private long batchBytes;

    CommitCheck(
            GroupAccess access, EmbeddedCoordinator coordinator, CallContext call, String group, Stream<String> topics)
            throws ServiceException {
        this.access = access;
        this.coordinator = coordinator;
        this.call = call;
        this.group = group;
        this.found = access.findTopics(call, topics);
    }

    /**
     * Returns why an offset cannot be committed.
     *
     * @throws InvalidCommitOffsetSizeException if the offsets so far do not fit into one batch
     */
    Errors check(String topic, int partition, @Nullable String metadata) {
        Errors error = access.checkOffset(call, found, topic, partition);
        if (error != Errors.NONE) {
            return error;
        }
        // The coordinator checks this too, but only after it has created the group, which no record would then account
        // for.
        if (metadata != null && metadata.length() > GroupCoordinatorConfig.OFFSET_METADATA_MAX_SIZE_DEFAULT) {
            return Errors.OFFSET_METADATA_TOO_LARGE;
        }
        // Each record repeats the names, so the batch can be a thousand times as large as the request.
        batchBytes += RECORD_BYTES
                + Utils.utf8Length(group)
                + topic.length()
                + (metadata == null ? 0 : Utils.utf8Length(metadata));
        if (batchBytes > coordinator.maxBatchBytes()) {
            throw new InvalidCommitOffsetSizeException("the offsets take more than " + coordinator.maxBatchBytes()
                    + " bytes (limits.batch-size); commit fewer at once");
        }
        var key = new OffsetCommitKey().setGroup(group).setTopic(topic).setPartition(partition);
        return coordinator.heap().admitsOffset(key) ? Errors.NONE : Errors.INVALID_COMMIT_OFFSET_SIZE;
    }

    /** Returns the id of a topic of which an offset has passed the check. */
    Uuid topicId(String topic) {
        return Objects.requireNonNull(found.get(topic)).id();
    }
}
