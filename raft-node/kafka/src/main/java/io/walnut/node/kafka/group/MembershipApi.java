package io.walnut.node.kafka.group;

import static io.walnut.node.kafka.group.GroupAccess.withGroupErrors;

import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.common.message.ConsumerGroupHeartbeatRequestData;
import org.apache.kafka.common.message.HeartbeatRequestData;
import org.apache.kafka.common.message.JoinGroupRequestData;
import org.apache.kafka.common.message.JoinGroupResponseData;
import org.apache.kafka.common.message.LeaveGroupRequestData;
import org.apache.kafka.common.message.SyncGroupRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ConsumerGroupHeartbeatRequest;
import org.apache.kafka.common.requests.ConsumerGroupHeartbeatResponse;
import org.apache.kafka.common.requests.HeartbeatRequest;
import org.apache.kafka.common.requests.HeartbeatResponse;
import org.apache.kafka.common.requests.JoinGroupRequest;
import org.apache.kafka.common.requests.JoinGroupResponse;
import org.apache.kafka.common.requests.LeaveGroupRequest;
import org.apache.kafka.common.requests.LeaveGroupResponse;
import org.apache.kafka.common.requests.SyncGroupRequest;
import org.apache.kafka.common.requests.SyncGroupResponse;
import org.apache.kafka.common.utils.internals.BufferSupplier;

/** The requests with which consumers join and leave groups, in the classic protocol and in that of KIP-848. */
final class MembershipApi {
    private final Groups groups;
    private final GroupAccess access;

    MembershipApi(Groups groups, GroupAccess access) {
        this.groups = groups;
        this.access = access;
    }

    void addTo(Apis apis) {
        apis.add(ApiKeys.JOIN_GROUP, 0, 9, JoinGroupRequest.class, withGroupErrors(this::join));
        apis.add(ApiKeys.SYNC_GROUP, 0, 5, SyncGroupRequest.class, withGroupErrors(this::sync));
        apis.add(ApiKeys.HEARTBEAT, 0, 4, HeartbeatRequest.class, withGroupErrors(this::heartbeat));
        apis.add(ApiKeys.LEAVE_GROUP, 0, 5, LeaveGroupRequest.class, withGroupErrors(this::leave));
        apis.add(
                ApiKeys.CONSUMER_GROUP_HEARTBEAT,
                0,
                1,
                ConsumerGroupHeartbeatRequest.class,
                withGroupErrors(this::consumerHeartbeat));
    }

    private JoinGroupResponse join(KafkaRequest<JoinGroupRequest> request) throws ServiceException {
        JoinGroupRequestData data = request.body().data();
        access.admitConsumer(request.call(), data.groupId());
        EmbeddedCoordinator coordinator = groups.coordinator();
        boolean isNew = data.memberId().isEmpty();
        if (isNew) {
            coordinator.heap().admitMember(data.groupId());
        }
        JoinGroupResponseData response = coordinator.join(request);
        if (isNew && !response.memberId().isEmpty()) {
            coordinator
                    .heap()
                    .addJoiningMember(
                            response.memberId().length() + data.groupId().length(),
                            System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(data.sessionTimeoutMs()));
        }
        return new JoinGroupResponse(response, request.body().version());
    }

    private SyncGroupResponse sync(KafkaRequest<SyncGroupRequest> request) throws ServiceException {
        SyncGroupRequestData data = request.body().data();
        access.admitConsumer(request.call(), data.groupId());
        if (!request.body().areMandatoryProtocolTypeAndNamePresent()) {
            throw Errors.INCONSISTENT_GROUP_PROTOCOL.exception();
        }
        return new SyncGroupResponse(groups.coordinator()
                .askDuringRebalance(
                        request, kafka -> kafka.syncGroup(request.context(), data, BufferSupplier.NO_CACHING)));
    }

    /** Counts towards no quota, because a client that is over its quota would lose its partitions. */
    private HeartbeatResponse heartbeat(KafkaRequest<HeartbeatRequest> request) throws ServiceException {
        HeartbeatRequestData data = request.body().data();
        request.call().authorize(ServiceOperation.MOVE_CURSOR, GroupAccess.resource(data.groupId()));
        return new HeartbeatResponse(groups.coordinator().ask(kafka -> kafka.heartbeat(request.context(), data)));
    }

    private LeaveGroupResponse leave(KafkaRequest<LeaveGroupRequest> request) throws ServiceException {
        LeaveGroupRequestData data = request.body().normalizedData();
        access.admitConsumer(request.call(), data.groupId());
        return new LeaveGroupResponse(
                groups.coordinator().ask(kafka -> kafka.leaveGroup(request.context(), data)),
                request.body().version());
    }

    private ConsumerGroupHeartbeatResponse consumerHeartbeat(KafkaRequest<ConsumerGroupHeartbeatRequest> request)
            throws ServiceException {
        ConsumerGroupHeartbeatRequestData data = request.body().data();
        CallContext call = request.call();
        access.admitConsumer(call, data.groupId());
        List<String> subscribed = Objects.requireNonNullElse(data.subscribedTopicNames(), List.of());
        for (String topic : subscribed) {
            access.checkPartition(call, ServiceOperation.DESCRIBE, topic, 0).maybeThrow();
        }
        EmbeddedCoordinator coordinator = groups.coordinator();
        boolean joins = data.memberEpoch() == ConsumerGroupHeartbeatRequest.JOIN_GROUP_MEMBER_EPOCH;
        if (joins) {
            coordinator.heap().admitMember(data.groupId());
        }
        if (data.memberEpoch() >= 0 && (!subscribed.isEmpty() || data.subscribedTopicRegex() != null)) {
            coordinator.images().include(subscribed, data.subscribedTopicRegex());
        }
        var context = new RegexAuthorizer.MemberContext(request.context(), topic -> access.maySee(call, topic, 0));
        var response = coordinator.ask(kafka -> kafka.consumerGroupHeartbeat(context, data));
        if (joins && response.errorCode() == Errors.UNKNOWN_SERVER_ERROR.code()) {
            // Kafka 4.4 fails to convert a classic group during its first rebalance (ConsumerGroup.fromClassicGroup).
            // The coordinator has logged the cause. Its error code would end the consumer.
            throw Errors.COORDINATOR_LOAD_IN_PROGRESS.exception("the group cannot accept a member now; try again");
        }
        return new ConsumerGroupHeartbeatResponse(response);
    }
}
