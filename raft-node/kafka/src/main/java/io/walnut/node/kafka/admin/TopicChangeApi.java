package io.walnut.node.kafka.admin;

import io.walnut.node.kafka.broker.Brokers;
import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.change.DeleteOperations;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.InvalidPartitionsException;
import org.apache.kafka.common.errors.InvalidReplicaAssignmentException;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.message.CreatePartitionsRequestData.CreatePartitionsTopic;
import org.apache.kafka.common.message.CreatePartitionsResponseData;
import org.apache.kafka.common.message.CreatePartitionsResponseData.CreatePartitionsTopicResult;
import org.apache.kafka.common.message.CreateTopicsRequestData.CreatableReplicaAssignment;
import org.apache.kafka.common.message.CreateTopicsRequestData.CreatableTopic;
import org.apache.kafka.common.message.CreateTopicsResponseData;
import org.apache.kafka.common.message.CreateTopicsResponseData.CreatableTopicConfigs;
import org.apache.kafka.common.message.CreateTopicsResponseData.CreatableTopicResult;
import org.apache.kafka.common.message.DeleteTopicsRequestData.DeleteTopicState;
import org.apache.kafka.common.message.DeleteTopicsResponseData;
import org.apache.kafka.common.message.DeleteTopicsResponseData.DeletableTopicResult;
import org.apache.kafka.common.requests.ApiError;
import org.apache.kafka.common.requests.CreatePartitionsRequest;
import org.apache.kafka.common.requests.CreatePartitionsResponse;
import org.apache.kafka.common.requests.CreateTopicsRequest;
import org.apache.kafka.common.requests.CreateTopicsResponse;
import org.apache.kafka.common.requests.DeleteTopicsRequest;
import org.apache.kafka.common.requests.DeleteTopicsResponse;
import org.apache.kafka.common.requests.DescribeConfigsResponse.ConfigSource;

/** Creates topics, adds partitions and deletes topics, at the leader. Each topic changes in one Raft entry. Thread-safe. */
final class TopicChangeApi {
    private final LogCatalog logs;
    private final DeleteOperations deletes;
    private final Topics topics;
    private final TopicAccess access;
    private final Brokers brokers;
    private final DynamicConfigs dynamic;
    private final ConfigSchema schema;
    private final int defaultPartitions;

    /** The entries of a response for settings at their defaults. All topics share them. */
    private final List<CreatableTopicConfigs> defaultEntries;

    TopicChangeApi(
            LogCatalog logs,
            DeleteOperations deletes,
            Topics topics,
            TopicAccess access,
            Brokers brokers,
            DynamicConfigs dynamic,
            ConfigSchema schema,
            int defaultPartitions) {
        this.logs = logs;
        this.deletes = deletes;
        this.topics = topics;
        this.access = access;
        this.brokers = brokers;
        this.dynamic = dynamic;
        this.schema = schema;
        this.defaultPartitions = defaultPartitions;
        this.defaultEntries = schema.keys().stream()
                .map(key -> new CreatableTopicConfigs()
                        .setName(key.name())
                        .setValue(key.defaultValue())
                        .setConfigSource(ConfigSource.DEFAULT_CONFIG.id()))
                .toList();
    }

    CreateTopicsResponse create(CallContext call, CreateTopicsRequest request) {
        Collection<CreatableTopic> asked = request.data().topics();
        AdminRequests.checkDistinct(asked, CreatableTopic::name);
        checkTotal(asked.stream().mapToInt(this::partitionCount));
        var response = new CreateTopicsResponseData();
        response.topics().addAll(AdminRequests.concurrently(asked, topic -> {
            var result = new CreatableTopicResult().setName(topic.name());
            ApiError error = AdminRequests.attempt(() -> dynamic.runTopicChange(
                    () -> createTopic(call, topic, request.data().validateOnly(), result)));
            return result.setErrorCode(error.error().code()).setErrorMessage(error.message());
        }));
        return new CreateTopicsResponse(response);
    }

    private void createTopic(CallContext call, CreatableTopic asked, boolean validateOnly, CreatableTopicResult result)
            throws ServiceException {
        String name = asked.name();
        Topics.checkName(name);
        call.authorize(ServiceOperation.CREATE, Topics.partitionLog(name, 0));
        if (topics.find(name).isPresent()) {
            throw new TopicExistsException("Topic '" + name + "' already exists."); // scripts look for Kafka's words
        }
        org.apache.kafka.common.internals.Topic.validate(name);
        Topics.refuseInternal(name);
        int count = partitionCount(asked);
        checkPartitions(count, 1);
        int factor = replicationFactor(asked);
        Map<String, String> own = new HashMap<>();
        asked.configs().forEach(config -> own.put(config.name(), schema.normalize(config.name(), config.value())));
        var declared = new TopicDeclaration(own, Map.of(), true, factor).with(own, dynamic.topicDefaults());
        Map<String, String> configs = declared.effective();
        if (!validateOnly) {
            logs.requireSeries(); // must come first: the attributes depend on the state version
        }
        LogAttributes.Kafka attributes = declared.toAttributes(logs::supports);
        if (validateOnly) {
            LogCatalog.authorize(call, ServiceOperation.CREATE, new LogSeries(name, Command.ANY_LOG, count), 0);
        } else {
            LogInfo first = logs.create(
                    call.withRequest(() -> "partitions=" + count + " " + configs),
                    name,
                    count,
                    TopicConfigs.toLogSettings(configs),
                    LogAttributes.NONE.withKafka(attributes));
            result.setTopicId(topics.id(first));
        }
        result.setNumPartitions(count).setReplicationFactor((short)
                brokers.view(false).replicasFor(attributes.replicationFactor()).size());
        for (CreatableTopicConfigs entry : defaultEntries) {
            String value = configs.get(entry.name());
            ConfigSource source = own.containsKey(entry.name())
                    ? ConfigSource.TOPIC_CONFIG
                    : ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG;
            result.configs()
                    .add(
                            value == null
                                    ? entry
                                    : entry.duplicate().setValue(value).setConfigSource(source.id()));
        }
    }

    private int partitionCount(CreatableTopic topic) {
        if (!topic.assignments().isEmpty()) {
            return topic.assignments().size();
        }
        return topic.numPartitions() == CreateTopicsRequest.NO_NUM_PARTITIONS
                ? defaultPartitions
                : topic.numPartitions();
    }

    /** Returns the factor that the topic is to report, or 0 if the client leaves it to the cluster. */
    private static int replicationFactor(CreatableTopic topic) {
        if (topic.assignments().isEmpty()) {
            return topic.replicationFactor() == CreateTopicsRequest.NO_REPLICATION_FACTOR
                    ? 0
                    : ReassignmentApi.checkFactor(topic.replicationFactor());
        }
        if (topic.replicationFactor() != CreateTopicsRequest.NO_REPLICATION_FACTOR
                || topic.numPartitions() != CreateTopicsRequest.NO_NUM_PARTITIONS) {
            throw new InvalidRequestException(
                    "found an assignment of replicas, expected -1 as the number of partitions and the replication factor");
        }
        for (int partition = 0; partition < topic.assignments().size(); partition++) {
            if (topic.assignments().find(partition) == null) {
                throw new InvalidReplicaAssignmentException(
                        "the assignment lacks partition " + partition + "; expected consecutive numbers from 0");
            }
        }
        return ReassignmentApi.factorOf(topic.assignments().stream()
                .map(CreatableReplicaAssignment::brokerIds)
                .toList());
    }

    CreatePartitionsResponse grow(CallContext call, CreatePartitionsRequest request) {
        Collection<CreatePartitionsTopic> asked = request.data().topics();
        AdminRequests.checkDistinct(asked, CreatePartitionsTopic::name);
        checkTotal(asked.stream().mapToInt(CreatePartitionsTopic::count));
        return new CreatePartitionsResponse(new CreatePartitionsResponseData()
                .setResults(AdminRequests.concurrently(asked, topic -> {
                    ApiError error = AdminRequests.attempt(
                            () -> growTopic(call, topic, request.data().validateOnly()));
                    return new CreatePartitionsTopicResult()
                            .setName(topic.name())
                            .setErrorCode(error.error().code())
                            .setErrorMessage(error.message());
                })));
    }

    private void growTopic(CallContext call, CreatePartitionsTopic asked, boolean validateOnly)
            throws ServiceException {
        Topic topic = access.require(call, asked.name());
        if (topic.plain()) {
            throw new InvalidPartitionsException("topic '" + topic.name()
                    + "' is a single log, and cannot get more partitions; create another topic with a Kafka client");
        }
        checkPartitions(asked.count(), topic.partitions() + 1);
        int added = asked.count() - topic.partitions();
        if (asked.assignments() != null && asked.assignments().size() != added) {
            throw new InvalidReplicaAssignmentException(
                    "the request has " + asked.assignments().size() + " assignments; expected " + added + ", or none");
        }
        if (validateOnly) {
            LogCatalog.authorize(
                    call,
                    ServiceOperation.CREATE,
                    new LogSeries(topic.name(), topic.firstLogId(), asked.count()),
                    topic.partitions());
        } else {
            logs.grow(call.withRequest(() -> "partitions=" + asked.count()), topic.series(), asked.count());
        }
    }

    DeleteTopicsResponse delete(CallContext call, DeleteTopicsRequest request) {
        AdminRequests.checkDistinct(request.topics(), topic -> topic.name() + " " + topic.topicId());
        var response = new DeleteTopicsResponseData();
        response.responses().addAll(AdminRequests.concurrently(request.topics(), asked -> {
            var result = new DeletableTopicResult().setName(asked.name()).setTopicId(asked.topicId());
            ApiError error = AdminRequests.attempt(() -> deleteTopic(call, asked, result));
            return result.setErrorCode(error.error().code()).setErrorMessage(error.message());
        }));
        return new DeleteTopicsResponse(response);
    }

    private void deleteTopic(CallContext call, DeleteTopicState asked, DeletableTopicResult result)
            throws ServiceException {
        if ((asked.name() == null) == asked.topicId().equals(Uuid.ZERO_UUID)) {
            throw new InvalidRequestException("expected either the name or the id of a topic");
        }
        Topic topic = asked.name() == null ? access.require(call, asked.topicId()) : access.require(call, asked.name());
        result.setName(topic.name());
        deletes.delete(call.withRequest(() -> "partitions=" + topic.partitions()), topic.series());
        result.setTopicId(topic.id());
    }

    private static void checkPartitions(int count, int min) {
        if (count < min || count > Topics.MAX_PARTITIONS) {
            throw new InvalidPartitionsException(
                    "the number of partitions is " + count + "; expected " + min + " to " + Topics.MAX_PARTITIONS);
        }
    }

    /** Counts that are invalid by themselves get their own error later. */
    private static void checkTotal(IntStream counts) {
        long total = counts.filter(count -> count > 0 && count <= Topics.MAX_PARTITIONS)
                .asLongStream()
                .sum();
        if (total > Topics.MAX_PARTITIONS) {
            throw new PolicyViolationException("the request asks for " + total + " partitions; expected at most "
                    + Topics.MAX_PARTITIONS + ", so split it");
        }
    }
}
