package io.walnut.node.kafka.group;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.kafka.KafkaCluster;
import io.walnut.node.kafka.RawConnection;
import io.walnut.node.kafka.RawRequests;
import io.walnut.node.service.call.ServiceException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.AddOffsetsToTxnRequestData;
import org.apache.kafka.common.message.ConsumerGroupHeartbeatRequestData;
import org.apache.kafka.common.message.EndTxnRequestData;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.message.JoinGroupRequestData;
import org.apache.kafka.common.message.JoinGroupRequestData.JoinGroupRequestProtocol;
import org.apache.kafka.common.message.OffsetCommitRequestData;
import org.apache.kafka.common.message.OffsetCommitRequestData.OffsetCommitRequestPartition;
import org.apache.kafka.common.message.OffsetCommitRequestData.OffsetCommitRequestTopic;
import org.apache.kafka.common.message.OffsetFetchRequestData;
import org.apache.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestGroup;
import org.apache.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestTopics;
import org.apache.kafka.common.message.TxnOffsetCommitRequestData;
import org.apache.kafka.common.message.TxnOffsetCommitRequestData.TxnOffsetCommitRequestPartition;
import org.apache.kafka.common.message.TxnOffsetCommitRequestData.TxnOffsetCommitRequestTopic;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.AddOffsetsToTxnRequest;
import org.apache.kafka.common.requests.AddPartitionsToTxnRequest;
import org.apache.kafka.common.requests.ConsumerGroupHeartbeatRequest;
import org.apache.kafka.common.requests.EndTxnRequest;
import org.apache.kafka.common.requests.InitProducerIdRequest;
import org.apache.kafka.common.requests.InitProducerIdResponse;
import org.apache.kafka.common.requests.JoinGroupRequest;
import org.apache.kafka.common.requests.OffsetCommitRequest;
import org.apache.kafka.common.requests.OffsetFetchRequest;
import org.apache.kafka.common.requests.OffsetFetchResponse;
import org.apache.kafka.common.requests.ProduceRequest;
import org.apache.kafka.common.requests.TxnOffsetCommitRequest;

/** Builds single requests about offsets and transactions, and waits for the calls of an admin client. */
final class GroupRequests {
    private GroupRequests() {}

    /** Returns the result, or throws Kafka's own exception. */
    static <T> T get(KafkaFuture<T> future) {
        try {
            return future.toCompletionStage().toCompletableFuture().join();
        } catch (CompletionException e) {
            throw (RuntimeException) ServiceException.unwrap(e);
        }
    }

    /** Returns partition 0. */
    static TopicPartition createTopic(Admin admin, String topic, int partitions) {
        get(admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 1)))
                .all());
        return new TopicPartition(topic, 0);
    }

    static void commit(Admin admin, String group, TopicPartition partition, long offset) {
        get(admin.alterConsumerGroupOffsets(group, Map.of(partition, new OffsetAndMetadata(offset)))
                .all());
    }

    static Map<TopicPartition, Long> offsets(Admin admin, String group) {
        return get(admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata()).entrySet().stream()
                .collect(Collectors.toMap(
                        Map.Entry::getKey, entry -> entry.getValue().offset()));
    }

    /** Sends a request on a new connection. */
    static AbstractResponse call(int port, AbstractRequest request) {
        try (var connection = new RawConnection(port)) {
            return connection.call(request, AbstractResponse.class);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static Errors errorOf(AbstractResponse response) {
        return response.errorCounts().keySet().stream()
                .filter(error -> error != Errors.NONE)
                .findAny()
                .orElse(Errors.NONE);
    }

    /** Returns the first answer of a coordinator: an offset, or the name of an error. */
    static String fetch(KafkaCluster cluster, String group, TopicPartition partition, boolean requireStable) {
        List<String> answers = new ArrayList<>();
        await("a coordinator answers", () -> {
            var response = (OffsetFetchResponse)
                    call(cluster.port(cluster.leader(), "kafka"), fetchRequest(group, partition, requireStable));
            Errors error = errorOf(response);
            answers.add(
                    error == Errors.NONE
                            ? ""
                                    + response.data()
                                            .topics()
                                            .getFirst()
                                            .partitions()
                                            .getFirst()
                                            .committedOffset()
                            : error.name());
            return error != Errors.NOT_COORDINATOR && error != Errors.COORDINATOR_NOT_AVAILABLE;
        });
        return answers.getLast();
    }

    static OffsetFetchRequest fetchRequest(String group, TopicPartition partition, boolean requireStable) {
        var topic = new OffsetFetchRequestTopics()
                .setName(partition.topic())
                .setPartitionIndexes(List.of(partition.partition()));
        var data = new OffsetFetchRequestData()
                .setRequireStable(requireStable)
                .setGroups(
                        List.of(new OffsetFetchRequestGroup().setGroupId(group).setTopics(List.of(topic))));
        return OffsetFetchRequest.Builder.forTopicNames(data, true).build((short) 7);
    }

    static OffsetCommitRequest commitRequest(String group, String topic, int partitions, String metadata) {
        var offsets = IntStream.range(0, partitions)
                .mapToObj(n ->
                        new OffsetCommitRequestPartition().setPartitionIndex(n).setCommittedMetadata(metadata))
                .toList();
        return new OffsetCommitRequest(
                new OffsetCommitRequestData()
                        .setGroupId(group)
                        .setTopics(List.of(
                                new OffsetCommitRequestTopic().setName(topic).setPartitions(offsets))),
                (short) 2);
    }

    static JoinGroupRequest joinRequest(String group) {
        var data = new JoinGroupRequestData()
                .setGroupId(group)
                .setProtocolType("test")
                .setSessionTimeoutMs(6_000)
                .setRebalanceTimeoutMs(6_000);
        data.protocols().add(new JoinGroupRequestProtocol().setName("any"));
        return new JoinGroupRequest(data, (short) 5);
    }

    static ConsumerGroupHeartbeatRequest subscribeRequest(String group, String topic) {
        return new ConsumerGroupHeartbeatRequest(
                new ConsumerGroupHeartbeatRequestData()
                        .setGroupId(group)
                        .setMemberId("member")
                        .setRebalanceTimeoutMs(60_000)
                        .setSubscribedTopicNames(List.of(topic))
                        .setTopicPartitions(List.of()),
                (short) 1);
    }

    static InitProducerIdRequest initRequest(String id, int timeoutMs) {
        return new InitProducerIdRequest.Builder(
                        new InitProducerIdRequestData().setTransactionalId(id).setTransactionTimeoutMs(timeoutMs))
                .build((short) 4);
    }

    static void expect(RawConnection connection, AbstractRequest request, Errors error) throws IOException {
        assertThat(errorOf(connection.call(request, AbstractResponse.class)))
                .as("%s", request)
                .isEqualTo(error);
    }

    static KafkaProducer<String, String> producer(KafkaCluster cluster, String id, int timeoutMs) {
        var producer = cluster.producer(Map.of("transactional.id", id, "transaction.timeout.ms", timeoutMs));
        producer.initTransactions();
        return producer;
    }

    /** Begins a transaction with a number as a record, and as the offset of the group that is named like the topic. */
    @SuppressWarnings("removal") // the constructor is the only way to commit without a consumer
    static void begin(KafkaProducer<String, String> producer, TopicPartition partition, int number) {
        producer.beginTransaction();
        var _ = producer.send(new ProducerRecord<>(partition.topic(), partition.partition(), null, "" + number));
        producer.flush();
        producer.sendOffsetsToTransaction(
                Map.of(partition, new OffsetAndMetadata(number)), new ConsumerGroupMetadata(partition.topic()));
    }

    static List<String> readCommitted(KafkaCluster cluster, TopicPartition partition, int count) {
        try (var consumer = cluster.consumer(Map.of("isolation.level", "read_committed"))) {
            consumer.assign(List.of(partition));
            return KafkaCluster.poll(consumer, count).stream()
                    .map(record -> record.value())
                    .toList();
        }
    }

    /** The requests of one instance of a transactional producer. */
    record RawProducer(String id, long producerId, short epoch) {
        static RawProducer init(RawConnection connection, String id) throws IOException {
            var response = connection.call(initRequest(id, 600_000), InitProducerIdResponse.class);
            assertThat(response.error()).isEqualTo(Errors.NONE);
            return new RawProducer(
                    id, response.data().producerId(), response.data().producerEpoch());
        }

        AddPartitionsToTxnRequest addPartitions(TopicPartition... partitions) {
            return AddPartitionsToTxnRequest.Builder.forClient(id, producerId, epoch, List.of(partitions))
                    .build((short) 3);
        }

        AddOffsetsToTxnRequest addOffsets(String group) {
            return new AddOffsetsToTxnRequest(
                    new AddOffsetsToTxnRequestData()
                            .setTransactionalId(id)
                            .setProducerId(producerId)
                            .setProducerEpoch(epoch)
                            .setGroupId(group),
                    (short) 3);
        }

        TxnOffsetCommitRequest commitOffset(String group, TopicPartition partition, long offset) {
            var topic = new TxnOffsetCommitRequestTopic()
                    .setName(partition.topic())
                    .setPartitions(List.of(new TxnOffsetCommitRequestPartition()
                            .setPartitionIndex(partition.partition())
                            .setCommittedOffset(offset)));
            return new TxnOffsetCommitRequest(
                    new TxnOffsetCommitRequestData()
                            .setTransactionalId(id)
                            .setProducerId(producerId)
                            .setProducerEpoch(epoch)
                            .setGroupId(group)
                            .setTopics(List.of(topic)),
                    (short) 3);
        }

        AbstractRequest produce(String topic, int sequence, String value) {
            var records = MemoryRecords.withTransactionalRecords(
                    Compression.NONE, producerId, epoch, sequence, RawRequests.record("k", value));
            return new ProduceRequest(
                    RawRequests.produce(topic, -1, records).data().setTransactionalId(id), (short) 11);
        }

        EndTxnRequest end(boolean commit, int version) {
            return new EndTxnRequest.Builder(
                            new EndTxnRequestData()
                                    .setTransactionalId(id)
                                    .setProducerId(producerId)
                                    .setProducerEpoch(epoch)
                                    .setCommitted(commit),
                            version >= 5)
                    .build((short) version);
        }
    }
}
