package io.walnut.chaos.differential;

import static io.walnut.chaos.differential.Step.Kind.CHANGE;
import static io.walnut.chaos.differential.Step.Kind.QUERY;
import static io.walnut.chaos.differential.Step.Kind.WAIT;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.apache.kafka.common.message.DeleteRecordsRequestData;
import org.apache.kafka.common.message.DescribeProducersRequestData;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.message.InitProducerIdResponseData;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.ProduceResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.DefaultRecordBatch;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.internal.SimpleRecord;

/** Produces and deletes records outside transactions. */
final class RecordSteps {

    /** After this time, both systems forget a producer. */
    static final Duration IDLE_TIME = Duration.ofSeconds(10);

    static final List<Step> ALL = List.of(
            new Step("produce", 14, CHANGE, RecordSteps::produce),
            new Step("produce idempotently", 14, CHANGE, RecordSteps::produceIdempotently),
            new Step("delete records", 2, CHANGE, RecordSteps::deleteRecords),
            new Step("describe producers", 2, QUERY, RecordSteps::describeProducers));

    static final Step IDLE = new Step("stay idle", 1, WAIT, _ -> Thread.sleep(IDLE_TIME.multipliedBy(2)));

    /** A producer, with what it has sent in its epoch. */
    static final class ProducerState {
        long id;
        short epoch;
        boolean endsEpochs;
        final Map<TopicPartition, Integer> sequences = new HashMap<>();
        final Map<TopicPartition, LastBatch> last = new HashMap<>();

        void begin(long newId, short newEpoch) {
            id = newId;
            epoch = newEpoch;
            sequences.clear();
            last.clear();
        }

        void forgetBatchesOf(String topic) {
            last.keySet().removeIf(partition -> partition.topic().equals(topic));
        }
    }

    record LastBatch(MemoryRecords records, long timeMs) {}

    private RecordSteps() {}

    static SimpleRecord[] records(ClientState client) {
        var records = new SimpleRecord[1 + client.random.nextInt(4)];
        for (int i = 0; i < records.length; i++) {
            Header[] headers = client.oneIn(3)
                    ? new Header[] {
                        new RecordHeader("h", client.any(null, new byte[0], new byte[] {1})),
                        new RecordHeader("h", new byte[] {2})
                    }
                    : new Header[0];
            String value = client.mostly("v" + client.random.nextInt(), null, "", "w".repeat(6000));
            // Kafka forgets a producer by the times of its records.
            records[i] = new SimpleRecord(
                    client.nowMs + client.random.nextInt(20),
                    bytes(client.mostly("k" + client.random.nextInt(4), null, "")),
                    bytes(value),
                    headers);
        }
        return records;
    }

    static byte[] bytes(String text) {
        return text == null ? null : text.getBytes(UTF_8);
    }

    static Compression codec(ClientState client) {
        return Compression.of(client.any("none", "none", "none", "gzip", "snappy", "lz4", "zstd"))
                .build();
    }

    static ProduceRequestData request(TopicPartition partition, MemoryRecords records) {
        var request = new ProduceRequestData().setAcks((short) -1).setTimeoutMs(60_000);
        request.topicData()
                .add(new ProduceRequestData.TopicProduceData()
                        .setName(partition.topic())
                        .setPartitionData(List.of(new ProduceRequestData.PartitionProduceData()
                                .setIndex(partition.partition())
                                .setRecords(records))));
        return request;
    }

    static Errors errorOf(Optional<ProduceResponseData> response) {
        return response.map(each -> Errors.forCode(each.responses()
                        .iterator()
                        .next()
                        .partitionResponses()
                        .getFirst()
                        .errorCode()))
                .orElse(Errors.NETWORK_EXCEPTION);
    }

    private static void produce(ClientState client) throws Exception {
        var partition = new TopicPartition(client.topic(), client.partition());
        MemoryRecords records = MemoryRecords.withRecords(codec(client), records(client));

        switch (client.mostly("valid", "checksum", "two batches", "empty", "old format", "future")) {
            case "checksum" -> records.buffer().putInt(DefaultRecordBatch.CRC_OFFSET, 7);
            case "two batches" ->
                records = MemoryRecords.readableRecords(ByteBuffer.allocate(2 * records.sizeInBytes())
                        .put(records.buffer())
                        .put(records.buffer())
                        .flip());
            case "empty" -> records = MemoryRecords.EMPTY;
            case "old format" ->
                records = MemoryRecords.withRecords(
                        RecordBatch.MAGIC_VALUE_V1,
                        Compression.NONE,
                        new SimpleRecord(client.nowMs, bytes("k"), bytes("v".repeat(50))));
            case "future" ->
                records = MemoryRecords.withRecords(
                        Compression.NONE,
                        new SimpleRecord(client.nowMs + Duration.ofDays(1).toMillis(), bytes("k"), bytes("v")));
            default -> {}
        }
        var request = request(partition, records)
                .setAcks(client.mostly(client.any(-1, 1), 2).shortValue());
        client.send(
                request,
                client.version(ApiKeys.PRODUCE, request.acks() == 2 ? 7 : 3, 12),
                ApiMessage.class); // zstd before version 7 is a fault too
    }

    private static void produceIdempotently(ClientState client) throws Exception {
        if (!client.producers.containsKey("")) {
            var init = (InitProducerIdResponseData) client.side.require(
                    new InitProducerIdRequestData().setTransactionalId(null), client.version(ApiKeys.INIT_PRODUCER_ID));
            client.producers
                    .computeIfAbsent("", _ -> new ProducerState())
                    .begin(init.producerId(), init.producerEpoch());
        }
        ProducerState producer = client.producers.get("");
        if (client.oneIn(25)) {
            producer.begin(producer.id, (short) (producer.epoch + 1));
        }
        var partition = new TopicPartition(client.prefix + client.any("a", "b"), 0);
        LastBatch last = producer.last.get(partition);
        // Near the end of the idle time, only one of the systems may still know the producer.
        boolean known = last != null && client.nowMs - last.timeMs < IDLE_TIME.toMillis() / 2;
        String kind = known ? client.any("next", "next", "next", "retry", "gap", "old epoch") : "next";
        int sequence = producer.sequences.getOrDefault(partition, 0);
        SimpleRecord[] records = records(client);
        MemoryRecords batch = kind.equals("retry")
                ? last.records
                : MemoryRecords.withIdempotentRecords(
                        codec(client),
                        producer.id,
                        (short) (kind.equals("old epoch") && producer.epoch > 0 ? producer.epoch - 1 : producer.epoch),
                        kind.equals("next") ? sequence : sequence + 5,
                        records);
        ProduceRequestData request = request(partition, batch);
        if (errorOf(client.send(request, client.version(ApiKeys.PRODUCE, 7, 12), ProduceResponseData.class))
                        == Errors.NONE
                && kind.equals("next")) {
            producer.sequences.put(partition, sequence + records.length);
            producer.last.put(partition, new LastBatch(batch, client.nowMs));
        }
    }

    private static void deleteRecords(ClientState client) throws Exception {
        var partition = new DeleteRecordsRequestData.DeleteRecordsPartition()
                .setPartitionIndex(client.partition())
                .setOffset(client.any(0, 1, 2, 5, 1000, -1, -2));
        client.send(new DeleteRecordsRequestData()
                .setTimeoutMs(60_000)
                .setTopics(List.of(new DeleteRecordsRequestData.DeleteRecordsTopic()
                        .setName(client.topic())
                        .setPartitions(List.of(partition)))));
    }

    /** Compares the producers with an open transaction. The others may be about to expire. */
    private static void describeProducers(ClientState client) throws Exception {
        var topic = new DescribeProducersRequestData.TopicRequest()
                .setName(client.any(client.topic(), client.transactionalTopic()))
                .setPartitionIndexes(List.of(client.partition()));
        var request = new DescribeProducersRequestData();
        request.topics().add(topic);
        client.send(request);
        Map<String, String> seen = client.seen.values;
        List<String> idle = seen.keySet().stream()
                .filter(path -> path.endsWith(".currentTxnStartOffset")
                        && seen.get(path).equals("-1"))
                .map(path -> path.replace("currentTxnStartOffset", ""))
                .toList();
        seen.keySet().removeIf(path -> idle.stream().anyMatch(path::startsWith));
    }
}
