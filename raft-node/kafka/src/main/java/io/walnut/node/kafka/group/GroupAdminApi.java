package io.walnut.node.kafka.group;

import static io.walnut.node.kafka.group.GroupAccess.withGroupErrors;

import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.CoordinatorNotAvailableException;
import org.apache.kafka.common.errors.NotCoordinatorException;
import org.apache.kafka.common.message.ConsumerGroupDescribeResponseData;
import org.apache.kafka.common.message.DeleteGroupsResponseData;
import org.apache.kafka.common.message.DeleteGroupsResponseData.DeletableGroupResult;
import org.apache.kafka.common.message.DescribeGroupsResponseData;
import org.apache.kafka.common.message.ListGroupsResponseData;
import org.apache.kafka.common.message.OffsetDeleteRequestData;
import org.apache.kafka.common.message.OffsetDeleteResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ConsumerGroupDescribeRequest;
import org.apache.kafka.common.requests.ConsumerGroupDescribeResponse;
import org.apache.kafka.common.requests.DeleteGroupsRequest;
import org.apache.kafka.common.requests.DeleteGroupsResponse;
import org.apache.kafka.common.requests.DescribeGroupsRequest;
import org.apache.kafka.common.requests.DescribeGroupsResponse;
import org.apache.kafka.common.requests.ListGroupsRequest;
import org.apache.kafka.common.requests.ListGroupsResponse;
import org.apache.kafka.common.requests.OffsetDeleteRequest;
import org.apache.kafka.common.requests.OffsetDeleteResponse;
import org.apache.kafka.common.utils.internals.BufferSupplier;
import org.apache.kafka.coordinator.group.GroupCoordinator;

/** Lists, describes and deletes groups, and deletes their offsets. */
final class GroupAdminApi {
    private static final Map<AclOperation, ServiceOperation> OPERATIONS = Map.of(
            AclOperation.READ,
            ServiceOperation.MOVE_CURSOR,
            AclOperation.DELETE,
            ServiceOperation.DELETE_GROUP,
            AclOperation.DESCRIBE,
            ServiceOperation.DESCRIBE,
            AclOperation.DESCRIBE_CONFIGS,
            ServiceOperation.DESCRIBE,
            AclOperation.ALTER_CONFIGS,
            ServiceOperation.CONFIGURE);

    private final Groups groups;
    private final GroupAccess access;
    private final LogCatalog catalog;

    GroupAdminApi(Groups groups, GroupAccess access, LogCatalog catalog) {
        this.groups = groups;
        this.access = access;
        this.catalog = catalog;
    }

    void addTo(Apis apis) {
        apis.add(ApiKeys.LIST_GROUPS, 0, 5, ListGroupsRequest.class, withGroupErrors(this::list));
        apis.add(ApiKeys.DESCRIBE_GROUPS, 0, 6, DescribeGroupsRequest.class, withGroupErrors(this::describeClassic));
        apis.add(
                ApiKeys.CONSUMER_GROUP_DESCRIBE,
                0,
                1,
                ConsumerGroupDescribeRequest.class,
                withGroupErrors(this::describe));
        apis.add(ApiKeys.DELETE_GROUPS, 0, 2, DeleteGroupsRequest.class, withGroupErrors(this::delete));
        apis.add(ApiKeys.OFFSET_DELETE, 0, 0, OffsetDeleteRequest.class, withGroupErrors(this::deleteOffsets));
    }

    /** Clients ask every broker and join the answers, so only the leader lists groups. */
    private ListGroupsResponse list(KafkaRequest<ListGroupsRequest> request) throws ServiceException {
        CallContext call = request.call();
        call.authorize(ServiceOperation.LIST, "");
        catalog.admit(call);
        try {
            catalog.barrier(call); // without a leader, the client must retry and not conclude that there are no groups
            if (!groups.isLeader() || catalog.find(Groups.LOG_NAME).isEmpty()) {
                return new ListGroupsResponse(new ListGroupsResponseData());
            }
            EmbeddedCoordinator coordinator = groups.coordinator();
            ListGroupsResponseData all = coordinator.ask(
                    kafka -> kafka.listGroups(request.context(), request.body().data()));
            if (call.may(ServiceOperation.INSPECT, "")) {
                return new ListGroupsResponse(all);
            }
            return new ListGroupsResponse(all.setGroups(all.groups().stream()
                    .filter(group -> call.may(ServiceOperation.DESCRIBE, GroupAccess.resource(group.groupId())))
                    .toList()));
        } catch (ServiceException | NotCoordinatorException e) {
            // Clients do not repeat this request after NOT_COORDINATOR.
            throw new CoordinatorNotAvailableException(e.getMessage());
        }
    }

    private DescribeGroupsResponse describeClassic(KafkaRequest<DescribeGroupsRequest> request)
            throws ServiceException {
        CallContext call = request.call();
        var response = new DescribeGroupsResponseData();
        List<String> allowed = admit(
                call,
                ServiceOperation.DESCRIBE,
                request.body().data().groups(),
                (group, error) -> response.groups().add(DescribeGroupsResponse.groupError(group, error)));
        if (!allowed.isEmpty()) {
            for (var group : groups.coordinatorAfterBarrier(call)
                    .ask(kafka -> kafka.describeGroups(request.context(), allowed))) {
                if (request.body().data().includeAuthorizedOperations()) {
                    group.setAuthorizedOperations(operations(call, group.groupId()));
                }
                response.groups().add(group);
            }
        }
        return new DescribeGroupsResponse(response);
    }

    private ConsumerGroupDescribeResponse describe(KafkaRequest<ConsumerGroupDescribeRequest> request)
            throws ServiceException {
        CallContext call = request.call();
        var response = new ConsumerGroupDescribeResponseData();
        BiConsumer<String, Errors> refuse = (group, error) -> response.groups()
                .add(new ConsumerGroupDescribeResponseData.DescribedGroup()
                        .setGroupId(group)
                        .setErrorCode(error.code()));
        List<String> allowed =
                admit(call, ServiceOperation.DESCRIBE, request.body().data().groupIds(), refuse);
        if (!allowed.isEmpty()) {
            for (var group : groups.coordinatorAfterBarrier(call)
                    .ask(kafka -> kafka.consumerGroupDescribe(request.context(), allowed))) {
                if (request.body().data().includeAuthorizedOperations()) {
                    group.setAuthorizedOperations(operations(call, group.groupId()));
                }
                boolean visible = group.members().stream()
                        .flatMap(member -> Stream.of(member.assignment(), member.targetAssignment()))
                        .flatMap(assignment -> assignment.topicPartitions().stream())
                        .allMatch(topic -> access.maySee(call, topic.topicName(), 0));
                if (visible) {
                    response.groups().add(group);
                } else {
                    refuse.accept(group.groupId(), Errors.TOPIC_AUTHORIZATION_FAILED);
                }
            }
        }
        return new ConsumerGroupDescribeResponse(response);
    }

    /** Returns what the caller may do with a group that it may describe, as a bit set. */
    static int operations(CallContext call, String group) {
        return OPERATIONS.entrySet().stream()
                .filter(each -> call.may(each.getValue(), GroupAccess.resource(group)))
                .mapToInt(each -> 1 << each.getKey().code())
                .sum();
    }

    private DeleteGroupsResponse delete(KafkaRequest<DeleteGroupsRequest> request) throws ServiceException {
        CallContext call = request.call();
        var response = new DeleteGroupsResponseData();
        List<String> allowed = admit(
                call,
                ServiceOperation.DELETE_GROUP,
                request.body().data().groupsNames(),
                (group, error) -> response.results()
                        .add(new DeletableGroupResult().setGroupId(group).setErrorCode(error.code())));
        if (!allowed.isEmpty()) {
            for (var result : change(
                    call,
                    allowed,
                    kafka -> kafka.deleteGroups(request.context(), allowed, BufferSupplier.NO_CACHING))) {
                audit(call, result.groupId(), Errors.forCode(result.errorCode()));
                response.results().add(result.duplicate());
            }
        }
        return new DeleteGroupsResponse(response);
    }

    private OffsetDeleteResponse deleteOffsets(KafkaRequest<OffsetDeleteRequest> request) throws ServiceException {
        OffsetDeleteRequestData data = request.body().data().duplicate();
        CallContext call = request.call()
                .withRequest(() -> data.topics().stream()
                        .flatMap(topic -> topic.partitions().stream()
                                .map(partition -> Topics.partitionLog(topic.name(), partition.partitionIndex())))
                        .collect(Collectors.joining(" ")));
        call.authorize(ServiceOperation.DELETE_GROUP, GroupAccess.resource(data.groupId()));
        catalog.admit(call);
        Map<String, Topic> found =
                access.findTopics(call, data.topics().stream().map(topic -> topic.name()));
        var response = new OffsetDeleteResponse.Builder();
        for (var topic : data.topics()) {
            topic.partitions().removeIf(partition -> {
                Errors error = access.checkOffset(call, found, topic.name(), partition.partitionIndex());
                if (error != Errors.NONE) {
                    response.addPartition(topic.name(), partition.partitionIndex(), error);
                }
                return error != Errors.NONE;
            });
        }
        OffsetDeleteResponseData result = change(
                call,
                List.of(data.groupId()),
                kafka -> kafka.deleteOffsets(request.context(), data, BufferSupplier.NO_CACHING));
        boolean deletedAny = result.topics().stream()
                .flatMap(topic -> topic.partitions().stream())
                .anyMatch(partition -> partition.errorCode() == Errors.NONE.code());
        Errors error = Errors.forCode(result.errorCode());
        audit(call, data.groupId(), error == Errors.NONE && !deletedAny ? Errors.INVALID_REQUEST : error);
        return response.merge(result).build();
    }

    /** Counts the request, and returns the distinct groups on which the caller has a permission. */
    private List<String> admit(
            CallContext call, ServiceOperation operation, List<String> names, BiConsumer<String, Errors> refuse)
            throws ServiceException {
        catalog.admit(call);
        List<String> allowed = new ArrayList<>();
        for (String group : new LinkedHashSet<>(names)) {
            Errors error = access.checkGroup(call, operation, group);
            if (error == Errors.NONE) {
                allowed.add(group);
            } else {
                refuse.accept(group, error);
            }
        }
        return allowed;
    }

    /** Audits the change if there is no answer. The barrier is for the answers that write nothing, such as that a group is unknown. */
    private <T> T change(CallContext call, List<String> names, Function<GroupCoordinator, CompletableFuture<T>> request)
            throws ServiceException {
        EmbeddedCoordinator coordinator = groups.coordinatorAfterBarrier(call);
        try {
            return coordinator.ask(request);
        } catch (ServiceException | ApiException e) {
            names.forEach(group -> audit(call, group, Errors.COORDINATOR_NOT_AVAILABLE));
            throw e;
        }
    }

    static void audit(CallContext call, String group, Errors error) {
        Code failure = switch (error) {
            case NONE -> null;
            case NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE, UNKNOWN_SERVER_ERROR -> Code.OUTCOME_UNKNOWN;
            default -> Code.REFUSED;
        };
        call.audit(ServiceOperation.DELETE_GROUP, GroupAccess.resource(group), failure);
    }
}
