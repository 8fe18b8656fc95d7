package io.walnut.node.kafka.group;

import static io.walnut.node.kafka.group.GroupAccess.withGroupErrors;

import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.message.OffsetCommitRequestData;
import org.apache.kafka.common.message.OffsetCommitRequestData.OffsetCommitRequestPartition;
import org.apache.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestGroup;
import org.apache.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestTopics;
import org.apache.kafka.common.message.OffsetFetchResponseData.OffsetFetchResponseGroup;
import org.apache.kafka.common.message.OffsetFetchResponseData.OffsetFetchResponsePartitions;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.OffsetCommitRequest;
import org.apache.kafka.common.requests.OffsetCommitResponse;
import org.apache.kafka.common.requests.OffsetFetchRequest;
import org.apache.kafka.common.requests.OffsetFetchResponse;
import org.apache.kafka.common.utils.internals.BufferSupplier;

/**
 * Commits and fetches offsets. The coordinator gets the id of each topic, so that it never returns an offset of an earlier topic of
 * the same name, not even before it has deleted that offset.
 */
final class OffsetApi {
    /** Matches no stored offset. The coordinator takes the id zero for any topic. */
    private static final Uuid NO_TOPIC = new Uuid(-1, -1);

    private final Groups groups;
    private final GroupAccess access;
    private final Topics topics;
    private final LogCatalog catalog;

    OffsetApi(Groups groups, GroupAccess access, Topics topics, LogCatalog catalog) {
        this.groups = groups;
        this.access = access;
        this.topics = topics;
        this.catalog = catalog;
    }

    void addTo(Apis apis) {
        apis.add(ApiKeys.OFFSET_COMMIT, 2, 9, OffsetCommitRequest.class, withGroupErrors(this::commit));
        apis.add(ApiKeys.OFFSET_FETCH, 1, 9, OffsetFetchRequest.class, withGroupErrors(this::fetch));
    }

    private OffsetCommitResponse commit(KafkaRequest<OffsetCommitRequest> request) throws ServiceException {
        OffsetCommitRequestData data = request.body().data().duplicate();
        CallContext call = request.call();
        access.admitConsumer(call, data.groupId());
        EmbeddedCoordinator coordinator = groups.coordinator();
        var response = OffsetCommitResponse.newBuilder(false);
        var offsets = new CommitCheck(
                access,
                coordinator,
                call,
                data.groupId(),
                data.topics().stream().map(topic -> topic.name()),
                response::addPartition);
        for (var topic : data.topics()) {
            offsets.removeRefused(
                    topic.name(),
                    topic.partitions(),
                    OffsetCommitRequestPartition::partitionIndex,
                    OffsetCommitRequestPartition::committedMetadata);
        }
        data.topics().removeIf(topic -> topic.partitions().isEmpty());
        data.topics().forEach(topic -> topic.setTopicId(offsets.topicId(topic.name())));
        if (!data.topics().isEmpty()) {
            response.merge(
                    coordinator.ask(kafka -> kafka.commitOffsets(request.context(), data, BufferSupplier.NO_CACHING)));
        }
        return response.build();
    }

    private OffsetFetchResponse fetch(KafkaRequest<OffsetFetchRequest> request) throws ServiceException {
        short version = request.body().version();
        catalog.admit(request.call());
        EmbeddedCoordinator coordinator = null;
        List<OffsetFetchResponseGroup> results = new ArrayList<>();
        Set<String> seen = new HashSet<>();
        for (OffsetFetchRequestGroup group : request.body().groups()) {
            // Repeating a group would let a small request ask for a response of any size.
            Errors error = seen.add(group.groupId())
                    ? access.checkGroup(request.call(), ServiceOperation.DESCRIBE, group.groupId())
                    : Errors.INVALID_REQUEST;
            if (error != Errors.NONE) {
                results.add(OffsetFetchResponse.groupError(group, error, version));
                continue;
            }
            if (coordinator == null) {
                coordinator = groups.coordinatorAfterBarrier(request.call());
            }
            try {
                results.add(
                        group.topics() == null
                                ? fetchAll(coordinator, request, group)
                                : fetchListed(coordinator, request, group));
            } catch (ApiException e) {
                results.add(OffsetFetchResponse.groupError(group, Errors.forException(e), version));
            }
        }
        return new OffsetFetchResponse.Builder(results).build(version);
    }

    /** Asks twice, because the coordinator compares no topic ids when it returns all offsets. */
    private OffsetFetchResponseGroup fetchAll(
            EmbeddedCoordinator coordinator, KafkaRequest<OffsetFetchRequest> request, OffsetFetchRequestGroup group)
            throws ServiceException {
        List<OffsetFetchRequestTopics> visible = new ArrayList<>();
        Set<TopicPartition> committedAsNone = new HashSet<>();
        for (var topic : ask(coordinator, request, group).topics()) {
            Uuid id = topicId(topic.name());
            topic.partitions().stream()
                    .filter(partition -> partition.errorCode() == Errors.NONE.code()
                            && partition.committedOffset() == OffsetFetchResponse.INVALID_OFFSET)
                    .filter(partition -> !coordinator
                            .unsetOffsets()
                            .isOfAnotherTopic(group.groupId(), topic.name(), partition.partitionIndex(), id))
                    .forEach(partition ->
                            committedAsNone.add(new TopicPartition(topic.name(), partition.partitionIndex())));
            visible.add(new OffsetFetchRequestTopics()
                    .setName(topic.name())
                    .setPartitionIndexes(topic.partitions().stream()
                            .map(OffsetFetchResponsePartitions::partitionIndex)
                            .filter(partition -> access.maySee(request.call(), topic.name(), partition))
                            .toList()));
        }
        OffsetFetchResponseGroup result =
                fetchListed(coordinator, request, group.duplicate().setTopics(visible));
        for (var topic : result.topics()) {
            topic.partitions()
                    .removeIf(partition -> partition.errorCode() == Errors.NONE.code()
                            && partition.committedOffset() == OffsetFetchResponse.INVALID_OFFSET
                            && !committedAsNone.contains(new TopicPartition(topic.name(), partition.partitionIndex())));
        }
        result.topics().removeIf(topic -> topic.partitions().isEmpty());
        return result;
    }

    private OffsetFetchResponseGroup fetchListed(
            EmbeddedCoordinator coordinator, KafkaRequest<OffsetFetchRequest> request, OffsetFetchRequestGroup group)
            throws ServiceException {
        Set<TopicPartition> seen = new HashSet<>();
        for (var topic : group.topics()) {
            topic.setTopicId(topicId(topic.name()));
            topic.setPartitionIndexes(topic.partitionIndexes().stream()
                    .filter(partition -> seen.add(new TopicPartition(topic.name(), partition)))
                    .toList());
        }
        OffsetFetchResponseGroup result = ask(coordinator, request, group);
        for (var topic : result.topics()) {
            topic.partitions().replaceAll(partition -> {
                Errors error = access.checkPartition(
                        request.call(), ServiceOperation.DESCRIBE, topic.name(), partition.partitionIndex());
                return error == Errors.NONE
                        ? partition
                        : new OffsetFetchResponsePartitions()
                                .setPartitionIndex(partition.partitionIndex())
                                .setCommittedOffset(OffsetFetchResponse.INVALID_OFFSET)
                                .setErrorCode(error.code());
            });
        }
        return result;
    }

    private Uuid topicId(String name) {
        return topics.find(name).map(Topic::id).orElse(NO_TOPIC);
    }

    private static OffsetFetchResponseGroup ask(
            EmbeddedCoordinator coordinator, KafkaRequest<OffsetFetchRequest> request, OffsetFetchRequestGroup group)
            throws ServiceException {
        OffsetFetchResponseGroup result = coordinator.ask(_ -> coordinator.fetchOffsets(
                request.context(), group, request.body().requireStable()));
        Errors.forCode(result.errorCode()).maybeThrow();
        return result.duplicate(); // its lists may be immutable
    }
}
