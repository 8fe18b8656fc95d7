package io.walnut.node.kafka.admin;

import io.walnut.node.kafka.broker.Brokers;
import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.CloseConnectionException;
import io.walnut.node.kafka.wire.KafkaErrors;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.errors.InvalidTopicException;
import org.apache.kafka.common.errors.UnknownTopicIdException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.message.CreateTopicsRequestData;
import org.apache.kafka.common.message.CreateTopicsRequestData.CreatableTopic;
import org.apache.kafka.common.message.CreateTopicsResponseData.CreatableTopicResult;
import org.apache.kafka.common.message.MetadataRequestData;
import org.apache.kafka.common.message.MetadataRequestData.MetadataRequestTopic;
import org.apache.kafka.common.message.MetadataResponseData;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponseBroker;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponsePartition;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponseTopic;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.CreateTopicsRequest;
import org.apache.kafka.common.requests.CreateTopicsResponse;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.MetadataResponse;
import org.jspecify.annotations.Nullable;

/** Answers Metadata at any node, and creates missing topics if the client and {@code kafka.auto-create} allow it. Thread-safe. */
final class MetadataApi {
    /** A node that cannot reach the leader must still tell its clients about the other brokers soon. */
    private static final Duration BARRIER = Duration.ofMillis(500);

    /** The client asks again for the remaining ones. */
    private static final int MAX_AUTO_CREATED = 100;

    // The objects and the encoding together.
    private static final int TOPIC_BYTES = 300;
    private static final int PARTITION_BYTES = 100;

    private final LogCatalog logs;
    private final Topics topics;
    private final TopicAccess access;
    private final Brokers brokers;
    private final LeaderDispatch leader;
    private final boolean autoCreate;

    /** A topic of the response. Invariant: {@code topic} is null exactly if there is an error. */
    private record Found(
            @Nullable String name, Uuid id, @Nullable Topic topic, Errors error) {
        static Found of(Topic topic) {
            return new Found(topic.name(), topic.id(), topic, Errors.NONE);
        }

        Found failed(Errors reason) {
            return new Found(name, id, null, reason);
        }
    }

    MetadataApi(
            LogCatalog logs,
            Topics topics,
            TopicAccess access,
            Brokers brokers,
            LeaderDispatch leader,
            boolean autoCreate) {
        this.logs = logs;
        this.topics = topics;
        this.access = access;
        this.brokers = brokers;
        this.leader = leader;
        this.autoCreate = autoCreate;
    }

    MetadataResponse handle(KafkaRequest<MetadataRequest> request) throws ServiceException {
        CallContext call = request.call();
        MetadataRequestData asked = request.body().data();
        call.authorize(ServiceOperation.STATUS, "");
        AdminRequests.admit(logs, call);
        List<Found> found = withinLimits(request.body().isAllTopics() ? all(request) : named(request));

        Brokers.View view = brokers.view(request.external());
        var response = new MetadataResponseData().setClusterId(view.clusterId()).setControllerId(view.controllerId());
        for (Node node : view.nodes()) {
            response.brokers()
                    .add(new MetadataResponseBroker()
                            .setNodeId(node.id())
                            .setHost(node.host())
                            .setPort(node.port())
                            .setRack(node.rack()));
        }
        if (asked.includeClusterAuthorizedOperations()) {
            response.setClusterAuthorizedOperations(ClusterInfoApi.authorizedOperations(call));
        }
        for (Found each : found) {
            var entry = new MetadataResponseTopic()
                    .setName(each.name)
                    .setTopicId(each.id)
                    .setErrorCode(each.error.code());
            if (each.topic != null) {
                entry.setPartitions(partitions(each.topic, view));
                if (asked.includeTopicAuthorizedOperations()) {
                    entry.setTopicAuthorizedOperations(TopicAccess.authorizedOperations(call, each.topic));
                }
            }
            response.topics().add(entry);
        }
        return new MetadataResponse(response, request.body().version());
    }

    /** Fails rather than leave a topic out, because clients take a missing topic for a deleted one. */
    private List<Found> all(KafkaRequest<?> request) throws ServiceException {
        CallContext call = request.call();
        AdminRequests.barrier(logs, call);
        // Counted first, so that a request holds no memory while it waits for its reservation.
        var sizes = access.visible(call)
                .limit(AdminRequests.MAX_DESCRIBED + 1)
                .mapToInt(Topic::partitions)
                .summaryStatistics();
        if (sizes.getCount() > AdminRequests.MAX_DESCRIBED) {
            throw new CloseConnectionException("the client asks for all topics, and may see more than "
                    + AdminRequests.MAX_DESCRIBED + "; ask for topics by name, or give it permissions on fewer logs");
        }
        reserve(request, sizes.getCount(), sizes.getSum());
        List<Topic> listed = access.visible(call).toList();
        // While an entry creates or deletes a topic, partition 0 is missing and the others look like plain logs.
        if (listed.stream().anyMatch(Topic::plain)) {
            AdminRequests.barrier(logs, call);
        }
        return listed.stream()
                .filter(topic -> !topic.plain() || topics.find(topic.id()).isPresent())
                .map(Found::of)
                .toList();
    }

    private List<Found> named(KafkaRequest<MetadataRequest> request) throws ServiceException {
        List<MetadataRequestTopic> asked = request.body().data().topics();
        if (request.body().version() < 12 && asked.stream().anyMatch(MetadataApi::isById)) {
            throw new InvalidRequestException("topic ids need version 12 of Metadata");
        }
        // Responses keep topics in a hash table by name, where all unknown ids collide.
        AdminRequests.checkCount(asked.stream().filter(MetadataApi::isById).toList());
        boolean current = asked.isEmpty() || logs.tryBarrier(request.call(), BARRIER);
        List<Found> found = asked.stream()
                .map(topic -> find(request.call(), topic, current))
                .distinct()
                .toList();
        if (autoCreate && request.body().allowAutoTopicCreation()) {
            found = createMissing(request, found);
        }
        reserve(
                request,
                found.size(),
                found.stream()
                        .mapToLong(each -> each.topic == null ? 0 : each.topic.partitions())
                        .sum());
        return found;
    }

    private static boolean isById(MetadataRequestTopic asked) {
        return asked.name() == null
                || (asked.name().isEmpty() && !asked.topicId().equals(Uuid.ZERO_UUID));
    }

    private Found find(CallContext call, MetadataRequestTopic asked, boolean current) {
        Errors error;
        try {
            return Found.of(isById(asked) ? access.require(call, asked.topicId()) : access.require(call, asked.name()));
        } catch (UnknownTopicOrPartitionException | UnknownTopicIdException e) {
            error = current ? Errors.forException(e) : Errors.LEADER_NOT_AVAILABLE;
        } catch (InvalidTopicException e) {
            error = Errors.INVALID_TOPIC_EXCEPTION;
        } catch (ServiceException e) {
            error = e.isRetryable() ? Errors.LEADER_NOT_AVAILABLE : KafkaErrors.of(e);
        }
        return isById(asked)
                ? new Found(null, asked.topicId(), null, error)
                : new Found(asked.name(), Uuid.ZERO_UUID, null, error);
    }

    private List<Found> createMissing(KafkaRequest<?> request, List<Found> found) {
        var creation = new CreateTopicsRequestData();
        found.stream()
                .filter(each -> each.error == Errors.UNKNOWN_TOPIC_OR_PARTITION)
                .limit(MAX_AUTO_CREATED)
                .forEach(each -> creation.topics()
                        .add(new CreatableTopic()
                                .setName(each.name)
                                .setNumPartitions(CreateTopicsRequest.NO_NUM_PARTITIONS)
                                .setReplicationFactor(CreateTopicsRequest.NO_REPLICATION_FACTOR)));
        if (creation.topics().isEmpty()) {
            return found;
        }
        Map<String, Errors> refusals = create(request, creation);
        return found.stream()
                .map(each -> each.name == null || each.error != Errors.UNKNOWN_TOPIC_OR_PARTITION
                        ? each
                        : refusals.containsKey(each.name)
                                ? each.failed(refusals.get(each.name))
                                : find(request.call(), new MetadataRequestTopic().setName(each.name), false))
                .toList();
    }

    /** Returns the errors that another attempt would get, too. */
    private Map<String, Errors> create(KafkaRequest<?> request, CreateTopicsRequestData creation) {
        CreateTopicsResponse response;
        try {
            response = (CreateTopicsResponse) leader.run(request, new CreateTopicsRequest(creation, (short) 4));
        } catch (ServiceException e) {
            return Map.of(); // the leader is changing or busy, and the client asks again
        }
        Map<String, Errors> refusals = new HashMap<>();
        for (CreatableTopicResult result : response.data().topics()) {
            Errors error = Errors.forCode(result.errorCode());
            if (error == Errors.INVALID_TOPIC_EXCEPTION
                    || error == Errors.TOPIC_AUTHORIZATION_FAILED
                    || error == Errors.POLICY_VIOLATION) {
                refusals.put(result.name(), error);
            }
        }
        return Collections.unmodifiableMap(refusals);
    }

    private static void reserve(KafkaRequest<?> request, long topicCount, long partitionCount) throws ServiceException {
        AdminRequests.reserve(
                request,
                topicCount * TOPIC_BYTES + Math.min(partitionCount, AdminRequests.MAX_DESCRIBED) * PARTITION_BYTES);
    }

    /** Topics whose partitions do not fit get an error, because a client would spread keys differently over fewer partitions. */
    private List<Found> withinLimits(List<Found> found) {
        List<Found> limited = new ArrayList<>(found.size());
        int room = AdminRequests.MAX_DESCRIBED;
        for (Found each : found) {
            if (each.topic == null) {
                limited.add(each);
            } else if (each.topic.partitions() > room) {
                limited.add(each.failed(Errors.POLICY_VIOLATION));
            } else {
                limited.add(each);
                room -= each.topic.partitions();
            }
        }
        return limited;
    }

    private List<MetadataResponsePartition> partitions(Topic topic, Brokers.View view) {
        List<Integer> replicas = view.replicasFor(topics.replicationFactor(topic.name()));
        List<Integer> inSync = replicas.stream().filter(view.inSync()::contains).toList();
        List<Integer> offline = replicas.stream()
                .filter(id -> view.nodes().stream().noneMatch(node -> node.id() == id))
                .toList();
        int leaderId = view.leader().map(Node::id).orElse(MetadataResponse.NO_LEADER_ID);
        Errors error = view.leader().isPresent() ? Errors.NONE : Errors.LEADER_NOT_AVAILABLE;
        return IntStream.range(0, topic.partitions())
                .mapToObj(index -> new MetadataResponsePartition()
                        .setPartitionIndex(index)
                        .setErrorCode(error.code())
                        .setLeaderId(leaderId)
                        .setLeaderEpoch(view.leaderEpoch())
                        .setReplicaNodes(replicas)
                        .setIsrNodes(inSync)
                        .setOfflineReplicas(offline))
                .toList();
    }
}
