package io.walnut.node.kafka.group;

import static io.walnut.node.kafka.group.GroupAccess.withGroupErrors;

import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.wal.logs.StateVersion;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.apache.kafka.common.message.AlterShareGroupOffsetsRequestData;
import org.apache.kafka.common.message.AlterShareGroupOffsetsResponseData;
import org.apache.kafka.common.message.AlterShareGroupOffsetsResponseData.AlterShareGroupOffsetsResponsePartition;
import org.apache.kafka.common.message.AlterShareGroupOffsetsResponseData.AlterShareGroupOffsetsResponseTopic;
import org.apache.kafka.common.message.DeleteShareGroupOffsetsRequestData;
import org.apache.kafka.common.message.DeleteShareGroupOffsetsResponseData;
import org.apache.kafka.common.message.DeleteShareGroupOffsetsResponseData.DeleteShareGroupOffsetsResponseTopic;
import org.apache.kafka.common.message.DescribeShareGroupOffsetsRequestData.DescribeShareGroupOffsetsRequestGroup;
import org.apache.kafka.common.message.DescribeShareGroupOffsetsResponseData;
import org.apache.kafka.common.message.DescribeShareGroupOffsetsResponseData.DescribeShareGroupOffsetsResponseGroup;
import org.apache.kafka.common.message.DescribeShareGroupOffsetsResponseData.DescribeShareGroupOffsetsResponsePartition;
import org.apache.kafka.common.message.DescribeShareGroupOffsetsResponseData.DescribeShareGroupOffsetsResponseTopic;
import org.apache.kafka.common.message.ShareGroupDescribeResponseData;
import org.apache.kafka.common.message.ShareGroupHeartbeatRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AlterShareGroupOffsetsRequest;
import org.apache.kafka.common.requests.AlterShareGroupOffsetsResponse;
import org.apache.kafka.common.requests.DeleteShareGroupOffsetsRequest;
import org.apache.kafka.common.requests.DeleteShareGroupOffsetsResponse;
import org.apache.kafka.common.requests.DescribeShareGroupOffsetsRequest;
import org.apache.kafka.common.requests.DescribeShareGroupOffsetsResponse;
import org.apache.kafka.common.requests.ShareGroupDescribeRequest;
import org.apache.kafka.common.requests.ShareGroupDescribeResponse;
import org.apache.kafka.common.requests.ShareGroupHeartbeatRequest;
import org.apache.kafka.common.requests.ShareGroupHeartbeatResponse;

/** The requests about the members and the offsets of share groups. Kafka's coordinator answers them. */
final class ShareGroupApi {
    private final Groups groups;
    private final GroupAccess access;
    private final LogCatalog catalog;

    ShareGroupApi(Groups groups, GroupAccess access, LogCatalog catalog) {
        this.groups = groups;
        this.access = access;
        this.catalog = catalog;
    }

    void addTo(Apis apis) {
        apis.add(
                ApiKeys.SHARE_GROUP_HEARTBEAT,
                1,
                1,
                ShareGroupHeartbeatRequest.class,
                withGroupErrors(this::heartbeat));
        apis.add(ApiKeys.SHARE_GROUP_DESCRIBE, 1, 1, ShareGroupDescribeRequest.class, withGroupErrors(this::describe));
        apis.add(
                ApiKeys.DESCRIBE_SHARE_GROUP_OFFSETS,
                0,
                1,
                DescribeShareGroupOffsetsRequest.class,
                withGroupErrors(this::describeOffsets));
        apis.add(
                ApiKeys.ALTER_SHARE_GROUP_OFFSETS,
                0,
                0,
                AlterShareGroupOffsetsRequest.class,
                withGroupErrors(this::alterOffsets));
        apis.add(
                ApiKeys.DELETE_SHARE_GROUP_OFFSETS,
                0,
                0,
                DeleteShareGroupOffsetsRequest.class,
                withGroupErrors(this::deleteOffsets));
    }

    private void requireQueues() throws ServiceException {
        try {
            catalog.requireStateVersion(StateVersion.QUEUES);
        } catch (ServiceException e) {
            if (e.code() == ServiceException.Code.REFUSED) {
                throw Errors.UNSUPPORTED_VERSION.exception(e.getMessage());
            }
            throw e;
        }
    }

    private ShareGroupHeartbeatResponse heartbeat(KafkaRequest<ShareGroupHeartbeatRequest> request)
            throws ServiceException {
        ShareGroupHeartbeatRequestData data = request.body().data();
        access.admitConsumer(request.call(), data.groupId());
        ShareSession.checkMember(data.memberId());
        List<String> subscribed = Objects.requireNonNullElse(data.subscribedTopicNames(), List.of());
        for (String topic : subscribed) {
            access.checkPartition(request.call(), ServiceOperation.DESCRIBE, topic, 0)
                    .maybeThrow();
        }
        EmbeddedCoordinator coordinator = groups.coordinator();
        requireQueues();
        if (data.memberEpoch() == ShareGroupHeartbeatRequest.JOIN_GROUP_MEMBER_EPOCH) {
            coordinator.heap().admitMember(data.groupId());
        }
        if (data.memberEpoch() >= 0 && !subscribed.isEmpty()) {
            coordinator.images().include(subscribed, null);
        }
        return new ShareGroupHeartbeatResponse(
                coordinator.ask(kafka -> kafka.shareGroupHeartbeat(request.context(), data)));
    }

    private ShareGroupDescribeResponse describe(KafkaRequest<ShareGroupDescribeRequest> request)
            throws ServiceException {
        CallContext call = request.call();
        catalog.admit(call);
        var response = new ShareGroupDescribeResponseData();
        BiConsumer<String, Errors> refuse = (group, error) -> response.groups()
                .add(new ShareGroupDescribeResponseData.DescribedGroup()
                        .setGroupId(group)
                        .setErrorCode(error.code()));
        List<String> allowed = new ArrayList<>();
        for (String group : new LinkedHashSet<>(request.body().data().groupIds())) {
            Errors error = access.checkGroup(call, ServiceOperation.DESCRIBE, group);
            if (error == Errors.NONE) {
                allowed.add(group);
            } else {
                refuse.accept(group, error);
            }
        }
        if (!allowed.isEmpty()) {
            for (var group : groups.coordinatorAfterBarrier(call)
                    .ask(kafka -> kafka.shareGroupDescribe(request.context(), allowed))) {
                if (request.body().data().includeAuthorizedOperations()) {
                    group.setAuthorizedOperations(GroupAdminApi.operations(call, group.groupId()));
                }
                if (group.members().stream()
                        .flatMap(member -> member.assignment().topicPartitions().stream())
                        .allMatch(topic -> access.maySee(call, topic.topicName(), 0))) {
                    response.groups().add(group);
                } else {
                    refuse.accept(group.groupId(), Errors.TOPIC_AUTHORIZATION_FAILED);
                }
            }
        }
        return new ShareGroupDescribeResponse(response);
    }

    private DescribeShareGroupOffsetsResponse describeOffsets(KafkaRequest<DescribeShareGroupOffsetsRequest> request)
            throws ServiceException {
        catalog.admit(request.call());
        var response = new DescribeShareGroupOffsetsResponseData();
        Set<String> seen = new HashSet<>();
        for (var group : request.body().data().groups()) {
            // Repeating a group would let a small request ask for a response of any size.
            Errors error = seen.add(group.groupId())
                    ? access.checkGroup(request.call(), ServiceOperation.DESCRIBE, group.groupId())
                    : Errors.INVALID_REQUEST;
            response.groups()
                    .add(
                            error == Errors.NONE
                                    ? describeOffsets(request, group.duplicate())
                                    : new DescribeShareGroupOffsetsResponseGroup()
                                            .setGroupId(group.groupId())
                                            .setErrorCode(error.code()));
        }
        return new DescribeShareGroupOffsetsResponse(response);
    }

    private DescribeShareGroupOffsetsResponseGroup describeOffsets(
            KafkaRequest<?> request, DescribeShareGroupOffsetsRequestGroup group) throws ServiceException {
        CallContext call = request.call();
        EmbeddedCoordinator coordinator = groups.coordinatorAfterBarrier(call);
        if (group.topics() == null) {
            var all = coordinator.ask(kafka -> kafka.describeShareGroupAllOffsets(request.context(), group));
            return all.setTopics(all.topics().stream()
                    .filter(topic -> access.maySee(call, topic.topicName(), 0))
                    .toList());
        }
        List<DescribeShareGroupOffsetsResponseTopic> topics = new ArrayList<>();
        group.topics().removeIf(topic -> {
            Errors error = access.checkPartition(call, ServiceOperation.DESCRIBE, topic.topicName(), 0);
            return error != Errors.NONE
                    && topics.add(new DescribeShareGroupOffsetsResponseTopic()
                            .setTopicName(topic.topicName())
                            .setPartitions(topic.partitions().stream()
                                    .map(index -> new DescribeShareGroupOffsetsResponsePartition()
                                            .setPartitionIndex(index)
                                            .setStartOffset(-1)
                                            .setErrorCode(error.code()))
                                    .toList()));
        });
        coordinator
                .images()
                .include(group.topics().stream().map(topic -> topic.topicName()).toList(), null);
        var found = coordinator.ask(kafka -> kafka.describeShareGroupOffsets(request.context(), group));
        topics.addAll(found.topics());
        return found.setTopics(topics);
    }

    private AlterShareGroupOffsetsResponse alterOffsets(KafkaRequest<AlterShareGroupOffsetsRequest> request)
            throws ServiceException {
        AlterShareGroupOffsetsRequestData data = request.body().data();
        CallContext call = request.call()
                .withRequest(() ->
                        data.topics().stream().map(topic -> topic.topicName()).collect(Collectors.joining(" ")));
        access.admitConsumer(call, data.groupId());
        EmbeddedCoordinator coordinator = groups.coordinatorAfterBarrier(call);
        requireQueues();
        Map<String, Topic> found =
                access.findTopics(call, data.topics().stream().map(topic -> topic.topicName()));
        var allowed = new AlterShareGroupOffsetsRequestData().setGroupId(data.groupId());
        List<AlterShareGroupOffsetsResponseTopic> refused = new ArrayList<>();
        for (var topic : data.topics()) {
            // The coordinator answers for the partitions that a topic does not have.
            Errors error = topic.partitions().stream()
                    .map(partition -> access.checkPartition(
                            call, ServiceOperation.MOVE_CURSOR, topic.topicName(), partition.partitionIndex()))
                    .filter(each -> each != Errors.NONE)
                    .findFirst()
                    .orElse(found.containsKey(topic.topicName()) ? Errors.NONE : Errors.UNKNOWN_TOPIC_OR_PARTITION);
            if (error == Errors.NONE) {
                allowed.topics().add(topic.duplicate());
            } else {
                refused.add(new AlterShareGroupOffsetsResponseTopic()
                        .setTopicName(topic.topicName())
                        .setPartitions(topic.partitions().stream()
                                .map(partition -> new AlterShareGroupOffsetsResponsePartition()
                                        .setPartitionIndex(partition.partitionIndex())
                                        .setErrorCode(error.code()))
                                .toList()));
            }
        }
        coordinator.heap().admitMember(data.groupId());
        coordinator
                .images()
                .include(
                        allowed.topics().stream()
                                .map(topic -> topic.topicName())
                                .toList(),
                        null);
        AlterShareGroupOffsetsResponseData response = coordinator
                .ask(kafka -> kafka.alterShareGroupOffsets(request.context(), data.groupId(), allowed))
                .duplicate();
        call.audit(
                ServiceOperation.SEEK_GROUP,
                GroupAccess.resource(data.groupId()),
                response.errorCode() == Errors.NONE.code() ? null : ServiceException.Code.REFUSED);
        response.responses().addAll(refused);
        return new AlterShareGroupOffsetsResponse(response);
    }

    private DeleteShareGroupOffsetsResponse deleteOffsets(KafkaRequest<DeleteShareGroupOffsetsRequest> request)
            throws ServiceException {
        DeleteShareGroupOffsetsRequestData data = request.body().data().duplicate();
        CallContext call = request.call()
                .withRequest(() ->
                        data.topics().stream().map(topic -> topic.topicName()).collect(Collectors.joining(" ")));
        call.authorize(ServiceOperation.DELETE_GROUP, GroupAccess.resource(data.groupId()));
        catalog.admit(call);
        List<DeleteShareGroupOffsetsResponseTopic> topics = new ArrayList<>();
        data.topics().removeIf(topic -> {
            Errors error = access.checkPartition(call, ServiceOperation.MOVE_CURSOR, topic.topicName(), 0);
            return error != Errors.NONE
                    && topics.add(new DeleteShareGroupOffsetsResponseTopic()
                            .setTopicName(topic.topicName())
                            .setErrorCode(error.code()));
        });
        EmbeddedCoordinator coordinator = groups.coordinatorAfterBarrier(call);
        coordinator
                .images()
                .include(data.topics().stream().map(topic -> topic.topicName()).toList(), null);
        DeleteShareGroupOffsetsResponseData response =
                coordinator.ask(kafka -> kafka.deleteShareGroupOffsets(request.context(), data));
        GroupAdminApi.audit(call, data.groupId(), Errors.forCode(response.errorCode()));
        topics.addAll(response.responses());
        return new DeleteShareGroupOffsetsResponse(response.setResponses(topics));
    }
}
