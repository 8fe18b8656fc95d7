package io.walnut.node.kafka.group;

import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.node.service.coordinator.KafkaGroups;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.wal.logs.LogName;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.internals.ConsumerProtocol;
import org.apache.kafka.common.GroupType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.UnknownMemberIdException;
import org.apache.kafka.common.message.ListGroupsRequestData;
import org.apache.kafka.common.message.ListGroupsResponseData;
import org.apache.kafka.common.message.OffsetCommitRequestData;
import org.apache.kafka.common.message.OffsetCommitRequestData.OffsetCommitRequestPartition;
import org.apache.kafka.common.message.OffsetCommitRequestData.OffsetCommitRequestTopic;
import org.apache.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestGroup;
import org.apache.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestTopics;
import org.apache.kafka.common.message.OffsetFetchResponseData.OffsetFetchResponsePartitions;
import org.apache.kafka.common.message.OffsetFetchResponseData.OffsetFetchResponseTopics;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.protocol.types.SchemaException;
import org.apache.kafka.common.utils.internals.BufferSupplier;
import org.jspecify.annotations.Nullable;

/** Lets Walnut's own tools manage Kafka's groups, with the same requests to the coordinator that Kafka's tools cause. Thread-safe. */
final class ManagedGroups implements KafkaGroups {
    private final Groups groups;
    private final GroupAccess access;
    private final Topics topics;
    private final LogCatalog catalog;

    private interface Request<T> {
        T run(EmbeddedCoordinator coordinator) throws ServiceException;
    }

    ManagedGroups(Groups groups, GroupAccess access, Topics topics, LogCatalog catalog) {
        this.groups = groups;
        this.access = access;
        this.topics = topics;
        this.catalog = catalog;
    }

    @Override
    public Map<String, Boolean> list(CallContext call) throws ServiceException {
        if (catalog.find(Groups.LOG_NAME).isEmpty()) {
            return Map.of();
        }
        return ask(
                call,
                false,
                coordinator ->
                        coordinator
                                .ask(kafka -> kafka.listGroups(Groups.OWN_REQUEST, new ListGroupsRequestData()))
                                .groups()
                                .stream()
                                .filter(group ->
                                        call.may(ServiceOperation.DESCRIBE, GroupAccess.resource(group.groupId())))
                                .collect(Collectors.toMap(
                                        ListGroupsResponseData.ListedGroup::groupId,
                                        group -> !group.groupState().equals("Empty"))));
    }

    @Override
    public String cursorName(String group) {
        return CursorCopy.cursorName(group);
    }

    @Override
    public Optional<State> describe(CallContext call, String group) throws ServiceException {
        if (catalog.find(Groups.LOG_NAME).isEmpty()
                || !call.may(ServiceOperation.DESCRIBE, GroupAccess.resource(group))) {
            return Optional.empty();
        }
        return ask(call, false, coordinator -> {
            State state = new State(new ArrayList<>(), new HashMap<>(), new HashMap<>());
            if (!addConsumerMembers(coordinator, group, state) && !addClassicMembers(coordinator, group, state)) {
                return Optional.empty();
            }
            addOffsets(coordinator, call, group, state);
            return Optional.of(state);
        });
    }

    @Override
    public List<ConsumerGroup.Member> shareMembers(CallContext call, String queue) throws ServiceException {
        if (catalog.find(Groups.LOG_NAME).isEmpty()) {
            return List.of();
        }
        return ask(call, false, coordinator -> {
            List<String> names = shareGroupsOf(coordinator, queue);
            return coordinator.ask(kafka -> kafka.shareGroupDescribe(Groups.OWN_REQUEST, names)).stream()
                    .filter(group -> exists(group.errorCode()))
                    .flatMap(group -> group.members().stream())
                    .map(member -> member(member.memberId(), member.clientId(), member.clientHost()))
                    .toList();
        });
    }

    @Override
    public Optional<String> shareGroupWithHash(CallContext call, String queue) throws ServiceException {
        if (catalog.find(Groups.LOG_NAME).isEmpty()) {
            return Optional.empty();
        }
        return ask(
                call,
                false,
                coordinator -> shareGroupsOf(coordinator, queue).stream()
                        .filter(group -> !queue.equals(ConsumerGroup.SHARE_PREFIX + group))
                        .findAny());
    }

    @Override
    public Optional<String> groupReading(CallContext call, String log) throws ServiceException {
        Topic topic = topics.topicOf(log).orElse(null);
        if (topic == null || catalog.find(Groups.LOG_NAME).isEmpty()) {
            return Optional.empty();
        }
        return ask(call, false, coordinator -> {
            var listed = coordinator.ask(kafka -> kafka.listGroups(Groups.OWN_REQUEST, new ListGroupsRequestData()));
            Errors.forCode(listed.errorCode()).maybeThrow();
            for (var group : listed.groups()) {
                State state = new State(new ArrayList<>(), new HashMap<>(), new HashMap<>());
                if (!group.groupState().equals("Empty")
                        && (addConsumerMembers(coordinator, group.groupId(), state)
                                || addClassicMembers(coordinator, group.groupId(), state))) {
                    // During a rebalance, the log may have no owner.
                    boolean reads = state.owners().keySet().stream()
                                    .anyMatch(owned -> topics.topicOf(owned).equals(Optional.of(topic)))
                            || (state.owners().isEmpty() && hasOffsetIn(coordinator, group.groupId(), topic));
                    if (reads) {
                        return Optional.of(group.groupId());
                    }
                }
            }
            return Optional.empty();
        });
    }

    private static boolean hasOffsetIn(EmbeddedCoordinator coordinator, String group, Topic topic)
            throws ServiceException {
        return fetch(coordinator, group, null).stream()
                .anyMatch(stored -> stored.name().equals(topic.name()));
    }

    /**
     * Returns the share groups that use a queue. Scans all groups, because the queue's name may contain only a hash of the group's name.
     */
    private static List<String> shareGroupsOf(EmbeddedCoordinator coordinator, String queue) throws ServiceException {
        var listed = coordinator.ask(kafka -> kafka.listGroups(
                Groups.OWN_REQUEST, new ListGroupsRequestData().setTypesFilter(List.of(GroupType.SHARE.toString()))));
        Errors.forCode(listed.errorCode()).maybeThrow();
        return listed.groups().stream()
                .map(ListGroupsResponseData.ListedGroup::groupId)
                .filter(group -> ShareSettings.queueName(group).equals(queue))
                .toList();
    }

    private boolean addConsumerMembers(EmbeddedCoordinator coordinator, String group, State state)
            throws ServiceException {
        var found = coordinator
                .ask(kafka -> kafka.consumerGroupDescribe(Groups.OWN_REQUEST, List.of(group)))
                .getFirst();
        for (var member : found.members()) {
            state.members().add(member(member.memberId(), member.clientId(), member.clientHost()));
            member.assignment()
                    .topicPartitions()
                    .forEach(topic -> topic.partitions()
                            .forEach(partition -> assign(state, topic.topicName(), partition, member.memberId())));
        }
        return exists(found.errorCode());
    }

    private boolean addClassicMembers(EmbeddedCoordinator coordinator, String group, State state)
            throws ServiceException {
        var found = coordinator
                .ask(kafka -> kafka.describeGroups(Groups.OWN_REQUEST, List.of(group)))
                .getFirst();
        for (var member : found.members()) {
            state.members().add(member(member.memberId(), member.clientId(), member.clientHost()));
            if (found.protocolType().equals(ConsumerProtocol.PROTOCOL_TYPE)) {
                assignment(member.memberAssignment())
                        .forEach(partition ->
                                assign(state, partition.topic(), partition.partition(), member.memberId()));
            }
        }
        return exists(found.errorCode()) && !found.groupState().equals("Dead");
    }

    /** The bytes come from a client, and are empty during a rebalance. */
    private static List<TopicPartition> assignment(byte[] bytes) {
        try {
            return ConsumerProtocol.deserializeAssignment(ByteBuffer.wrap(bytes))
                    .partitions();
        } catch (SchemaException e) {
            return List.of();
        }
    }

    private static boolean exists(short errorCode) {
        Errors error = Errors.forCode(errorCode);
        if (error != Errors.GROUP_ID_NOT_FOUND && error != Errors.INVALID_GROUP_ID) {
            error.maybeThrow();
        }
        return error == Errors.NONE;
    }

    private static ConsumerGroup.Member member(String id, String clientId, String host) {
        return new ConsumerGroup.Member(id, true, clientId + " at " + host.replaceFirst("^/", ""));
    }

    private void assign(State state, String topic, int partition, String member) {
        topics.find(topic).ifPresent(found -> state.owners().put(found.logName(partition), member));
    }

    /** Asks twice, for the reason that {@link OffsetApi} gives. */
    private void addOffsets(EmbeddedCoordinator coordinator, CallContext call, String group, State state)
            throws ServiceException {
        List<OffsetFetchRequestTopics> current = new ArrayList<>();
        for (var stored : fetch(coordinator, group, null)) {
            topics.find(stored.name())
                    .ifPresent(topic -> current.add(new OffsetFetchRequestTopics()
                            .setName(topic.name())
                            .setTopicId(topic.id())
                            .setPartitionIndexes(stored.partitions().stream()
                                    .map(OffsetFetchResponsePartitions::partitionIndex)
                                    .filter(partition -> access.maySee(call, topic.name(), partition))
                                    .toList())));
        }
        for (var stored : fetch(coordinator, group, current)) {
            topics.find(stored.name())
                    .ifPresent(topic -> stored.partitions().stream()
                            .filter(partition -> partition.committedOffset() >= 0)
                            .forEach(partition -> state.offsets()
                                    .put(topic.logName(partition.partitionIndex()), partition.committedOffset())));
        }
    }

    private static List<OffsetFetchResponseTopics> fetch(
            EmbeddedCoordinator coordinator, String group, @Nullable List<OffsetFetchRequestTopics> wanted)
            throws ServiceException {
        var answer = coordinator.ask(_ -> coordinator.fetchOffsets(
                Groups.OWN_REQUEST,
                new OffsetFetchRequestGroup().setGroupId(group).setTopics(wanted),
                false));
        Errors.forCode(answer.errorCode()).maybeThrow();
        return answer.topics();
    }

    @Override
    public void commit(CallContext call, String group, Map<String, Long> offsets) throws ServiceException {
        call.authorize(ServiceOperation.SEEK_GROUP, GroupAccess.resource(group));
        Map<String, OffsetCommitRequestTopic> byTopic = new TreeMap<>();
        for (var offset : offsets.entrySet()) {
            Topic topic = topics.topicOf(offset.getKey())
                    .orElseThrow(() -> ServiceException.refused(
                            "Kafka's clients do not see log '" + offset.getKey() + "'; name a topic"));
            byTopic.computeIfAbsent(
                            topic.name(),
                            name -> new OffsetCommitRequestTopic().setName(name).setTopicId(topic.id()))
                    .partitions()
                    .add(new OffsetCommitRequestPartition()
                            .setPartitionIndex(topic.plain() ? 0 : LogName.partitionNumber(offset.getKey()))
                            .setCommittedOffset(offset.getValue()));
        }
        var request = new OffsetCommitRequestData().setGroupId(group).setTopics(List.copyOf(byTopic.values()));
        boolean _ = ask(call, true, coordinator -> {
            var check = new CommitCheck(
                    access,
                    coordinator,
                    call,
                    group,
                    byTopic.keySet().stream(),
                    (_, _, _, error) -> error.maybeThrow());
            request.topics()
                    .forEach(topic -> check.removeRefused(
                            topic.name(), topic.partitions(), OffsetCommitRequestPartition::partitionIndex, _ -> ""));
            coordinator
                    .ask(kafka -> kafka.commitOffsets(Groups.OWN_REQUEST, request, BufferSupplier.NO_CACHING))
                    .topics()
                    .forEach(topic -> topic.partitions()
                            .forEach(partition ->
                                    Errors.forCode(partition.errorCode()).maybeThrow()));
            return true;
        });
    }

    @Override
    public void delete(CallContext call, String group) throws ServiceException {
        call.authorize(ServiceOperation.DELETE_GROUP, GroupAccess.resource(group));
        boolean _ = ask(
                call,
                true,
                coordinator -> exists(coordinator
                        .ask(kafka -> kafka.deleteGroups(Groups.OWN_REQUEST, List.of(group), BufferSupplier.NO_CACHING))
                        .iterator()
                        .next()
                        .errorCode()));
    }

    /** Translates Kafka's errors. */
    private <T> T ask(CallContext call, boolean changes, Request<T> request) throws ServiceException {
        boolean sent = false;
        try {
            EmbeddedCoordinator coordinator = groups.coordinatorAfterBarrier(call);
            sent = changes;
            return request.run(coordinator);
        } catch (UnknownMemberIdException | GroupNotEmptyException e) {
            throw ServiceException.refused("a consumer has just joined the group; stop it first");
        } catch (RetriableException e) {
            throw ServiceException.of(
                    sent ? ServiceException.Code.OUTCOME_UNKNOWN : ServiceException.Code.UNAVAILABLE,
                    "Kafka's group coordinator is not available: " + e.getMessage());
        } catch (ApiException e) {
            throw ServiceException.refused("Kafka's group coordinator refuses the request: " + e.getMessage());
        }
    }
}
