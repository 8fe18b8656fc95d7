package io.walnut.simulation.access;

import static io.walnut.node.simulation.BrokenRule.check;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Splitter;
import io.walnut.node.kafka.wire.SocketlessPort;
import io.walnut.node.security.Acl.Operation;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.cluster.LeadershipView;
import io.walnut.simulation.access.Rights.Effect;
import io.walnut.simulation.access.Rights.Verdict;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.workload.Scene;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.message.DescribeProducersRequestData;
import org.apache.kafka.common.message.EndTxnRequestData;
import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.message.ListOffsetsRequestData;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.ShareFetchRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.DescribeProducersRequest;
import org.apache.kafka.common.requests.EndTxnRequest;
import org.apache.kafka.common.requests.FetchRequest;
import org.apache.kafka.common.requests.InitProducerIdRequest;
import org.apache.kafka.common.requests.ListOffsetsRequest;
import org.apache.kafka.common.requests.ProduceRequest;
import org.apache.kafka.common.requests.ShareFetchRequest;

/** Kafka's requests, each with the permissions that it needs. See "Permissions" in docs/operate/kafka-port.md. */
final class KafkaAttempts {
    /** No other client uses this name, and the ACL patterns for the streams match it. */
    private static final String TRANSACTIONAL_ID = "stream-of-user";

    private final Scene scene;
    private final Map<SimulatedNode.Running, SocketlessPort> ports = new HashMap<>();

    KafkaAttempts(Scene scene) {
        this.scene = scene;
    }

    Attempt any(RandomGenerator random) {
        String log = new ServiceAttempts(scene).anyLog(random);
        String own = ServiceAttempts.ownLog(random);
        TopicPartition partition = partitionOf(log);
        Function<Rights, Verdict> transacts = rights -> rights.onTransactionalId(Operation.WRITE, TRANSACTIONAL_ID);
        return switch (random.nextInt(7)) {
            case 0 ->
                attempt(
                        own,
                        Attempt.Kind.CHANGE,
                        rights -> rights.onPartition(Effect.APPEND, own),
                        _ -> produce(partitionOf(own)));
            case 1 ->
                attempt(
                        log,
                        Attempt.Kind.LOCAL_READ,
                        rights -> rights.onPartition(Effect.READ, log),
                        _ -> fetch(log, partition));
            case 2 ->
                attempt(
                        log,
                        Attempt.Kind.LOCAL_READ,
                        rights -> rights.onPartition(Effect.DESCRIBE, log),
                        _ -> listOffsets(partition));
            case 3 ->
                attempt(
                        log,
                        Attempt.Kind.LOCAL_READ,
                        rights -> rights.onPartition(Effect.READ, log),
                        _ -> describeProducers(partition));
            case 4 ->
                attempt(
                        TRANSACTIONAL_ID,
                        Attempt.Kind.CHANGE,
                        transacts,
                        _ -> new InitProducerIdRequest.Builder(new InitProducerIdRequestData()
                                        .setTransactionalId(TRANSACTIONAL_ID)
                                        .setTransactionTimeoutMs(60_000))
                                .build((short) 4));
            case 5 ->
                attempt(
                        TRANSACTIONAL_ID,
                        Attempt.Kind.CHANGE,
                        transacts,
                        _ -> new EndTxnRequest.Builder(
                                        new EndTxnRequestData()
                                                .setTransactionalId(TRANSACTIONAL_ID)
                                                .setProducerId(1),
                                        false)
                                .build((short) 3));
            default -> shareFetch();
        };
    }

    private Attempt shareFetch() {
        String log = ServiceAttempts.LOG;
        long id = scene.model.find(log).map(found -> found.id).orElse(-1L);
        return attempt(
                log,
                Attempt.Kind.CHANGE,
                rights -> rights.onGroup(Operation.READ, "h")
                        .and(rights.onPartition(Effect.READ, log))
                        .and(rights.onPartition(Effect.CONSUME, log)),
                node -> {
                    var data = new ShareFetchRequestData()
                            .setGroupId("h")
                            .setMemberId("user")
                            .setMaxRecords(1)
                            .setMaxBytes(1000);
                    var topic = new ShareFetchRequestData.FetchTopic()
                            .setTopicId(port(node).topicId(id, log));
                    topic.partitions().add(new ShareFetchRequestData.FetchPartition());
                    data.topics().add(topic);
                    return new ShareFetchRequest(data, (short) 1);
                });
    }

    private SocketlessPort port(SimulatedNode.Running node) {
        return ports.computeIfAbsent(
                node, _ -> new SocketlessPort(node.service(), new LeadershipView(node.member()), node.node().config));
    }

    private Attempt attempt(
            String subject,
            Attempt.Kind kind,
            Function<Rights, Verdict> needs,
            Function<SimulatedNode.Running, AbstractRequest> request) {
        boolean inEventLoop = scene.scheduler.random().nextBoolean();
        return new Attempt(
                "sends a Kafka request about " + subject,
                kind,
                needs,
                (node, call) -> {
                    AbstractRequest sent = request.apply(node);
                    AbstractResponse response = port(node)
                            .serve(port(node).accept(), sent, call, inEventLoop)
                            .get();
                    for (Errors error : errorsOf(response)) {
                        check(
                                error != Errors.UNKNOWN_SERVER_ERROR || node.hasCrashed(),
                                "a sound node does not fail",
                                response::toString);
                        throw ServiceException.of(
                                error.exception() instanceof AuthorizationException
                                        ? Code.PERMISSION_DENIED
                                        : Code.OUTCOME_UNKNOWN,
                                sent.apiKey().name + " gets " + error);
                    }
                    return true;
                },
                null);
    }

    private static List<Errors> errorsOf(AbstractResponse response) {
        return response.errorCounts().keySet().stream()
                .filter(error -> error != Errors.NONE)
                .sorted()
                .toList();
    }

    private static TopicPartition partitionOf(String log) {
        List<String> parts = Splitter.on('/').splitToList(log);
        return new TopicPartition(parts.getFirst(), parts.size() == 1 ? 0 : Integer.parseInt(parts.get(1)));
    }

    private AbstractRequest produce(TopicPartition partition) {
        var data = new ProduceRequestData().setAcks((short) -1).setTimeoutMs(30_000);
        data.topicData()
                .add(new ProduceRequestData.TopicProduceData()
                        .setName(partition.topic())
                        .setPartitionData(List.of(new ProduceRequestData.PartitionProduceData()
                                .setIndex(partition.partition())
                                .setRecords(MemoryRecords.withRecords(
                                        Compression.NONE,
                                        new SimpleRecord(
                                                scene.scheduler.millis(),
                                                scene.newValue().getBytes(UTF_8)))))));
        return new ProduceRequest(data, (short) 9);
    }

    private AbstractRequest fetch(String log, TopicPartition partition) {
        var wanted = new FetchRequestData.FetchPartition()
                .setPartition(partition.partition())
                .setFetchOffset(scene.model.find(log).map(found -> found.start).orElse(0L))
                .setPartitionMaxBytes(1);
        return new FetchRequest(
                new FetchRequestData()
                        .setTopics(List.of(new FetchRequestData.FetchTopic()
                                .setTopic(partition.topic())
                                .setPartitions(List.of(wanted)))),
                (short) 12);
    }

    private static AbstractRequest listOffsets(TopicPartition partition) {
        var wanted = new ListOffsetsRequestData.ListOffsetsPartition()
                .setPartitionIndex(partition.partition())
                .setTimestamp(ListOffsetsRequest.LATEST_TIMESTAMP);
        return ListOffsetsRequest.Builder.forConsumer(true, IsolationLevel.READ_COMMITTED)
                .setTargetTimes(List.of(new ListOffsetsRequestData.ListOffsetsTopic()
                        .setName(partition.topic())
                        .setPartitions(List.of(wanted))))
                .build((short) 7);
    }

    private static AbstractRequest describeProducers(TopicPartition partition) {
        var wanted = new DescribeProducersRequestData.TopicRequest()
                .setName(partition.topic())
                .setPartitionIndexes(List.of(partition.partition()));
        var data = new DescribeProducersRequestData();
        data.topics().add(wanted);
        return new DescribeProducersRequest.Builder(data).build((short) 0);
    }
}
