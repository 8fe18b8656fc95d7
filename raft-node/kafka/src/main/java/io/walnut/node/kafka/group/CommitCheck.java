package io.walnut.node.kafka.group;

import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.InvalidCommitOffsetSizeException;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.coordinator.group.generated.OffsetCommitKey;
import org.jspecify.annotations.Nullable;

/** Checks the offsets of one commit, inside or outside a transaction, before the coordinator sees them. For one thread. */
final class CommitCheck {
    /** The most that the record of an offset takes apart from its strings. */
    private static final int RECORD_BYTES = 88;

    private final GroupAccess access;
    private final EmbeddedCoordinator coordinator;
    private final CallContext call;
    private final String group;
    private final Map<String, Topic> found;
    private final Refusals refusals;
    private long batchBytes;

    /** Adds the error of a partition to the response. */
    @FunctionalInterface
    interface Refusals {
        void add(Uuid topicId, String topic, int partition, Errors error);
    }

    CommitCheck(
            GroupAccess access,
            EmbeddedCoordinator coordinator,
            CallContext call,
            String group,
            Stream<String> topics,
            Refusals refusals)
            throws ServiceException {
        this.access = access;
        this.coordinator = coordinator;
        this.call = call;
        this.group = group;
        this.refusals = refusals;
        this.found = access.findTopics(call, topics);
    }

    /**
     * Removes the offsets that cannot be committed, and reports each of them. The two kinds of request share no type for an offset.
     *
     * @throws InvalidCommitOffsetSizeException if the offsets so far do not fit into one batch
     */
    <P> void removeRefused(
            String topic, List<P> offsets, ToIntFunction<P> partitionOf, Function<P, @Nullable String> metadataOf) {
        offsets.removeIf(offset -> {
            int partition = partitionOf.applyAsInt(offset);
            Errors error = check(topic, partition, metadataOf.apply(offset));
            if (error != Errors.NONE) {
                refusals.add(Uuid.ZERO_UUID, topic, partition, error);
            }
            return error != Errors.NONE;
        });
    }

    private Errors check(String topic, int partition, @Nullable String metadata) {
        Errors error = access.checkOffset(call, found, topic, partition);
        if (error != Errors.NONE) {
            return error;
        }
        // The coordinator checks this too, but only after it has created the group, which no record would then account
        // for.
        if (metadata != null && metadata.length() > coordinator.maxMetadataChars()) {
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
