package io.walnut.node.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.message.FetchRequestData.FetchPartition;
import org.apache.kafka.common.message.FetchRequestData.FetchTopic;
import org.apache.kafka.common.message.FetchResponseData.PartitionData;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.ProduceRequestData.PartitionProduceData;
import org.apache.kafka.common.message.ProduceRequestData.TopicProduceData;
import org.apache.kafka.common.message.ProduceResponseData.PartitionProduceResponse;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.requests.FetchRequest;
import org.apache.kafka.common.requests.FetchResponse;
import org.apache.kafka.common.requests.ProduceRequest;
import org.apache.kafka.common.requests.ProduceResponse;
import org.apache.kafka.common.utils.Utils;

/** Produce and Fetch requests for partition 0, for a {@link RawConnection}. */
public final class RawRequests {
    private RawRequests() {}

    public static SimpleRecord record(String key, String value) {
        return new SimpleRecord(1_000, key.getBytes(UTF_8), value.getBytes(UTF_8));
    }

    public static MemoryRecords batch(SimpleRecord... records) {
        return MemoryRecords.withRecords(Compression.NONE, records);
    }

    public static ProduceRequest produce(String topic, int acks, MemoryRecords records) {
        var data = new ProduceRequestData().setAcks((short) acks).setTimeoutMs(60_000);
        data.topicData()
                .add(new TopicProduceData()
                        .setName(topic)
                        .setPartitionData(List.of(new PartitionProduceData().setRecords(records))));
        return new ProduceRequest(data, (short) 11);
    }

    public static PartitionProduceResponse produce(RawConnection connection, String topic, MemoryRecords records)
            throws IOException {
        connection.send(produce(topic, -1, records));
        return produced(connection);
    }

    public static PartitionProduceResponse produced(RawConnection connection) throws IOException {
        return connection
                .receive(ProduceResponse.class)
                .data()
                .responses()
                .iterator()
                .next()
                .partitionResponses()
                .getFirst();
    }

    public static FetchRequestData fetch(String topic, long offset, int maxBytes) {
        return new FetchRequestData()
                .setTopics(List.of(new FetchTopic()
                        .setTopic(topic)
                        .setPartitions(List.of(
                                new FetchPartition().setFetchOffset(offset).setPartitionMaxBytes(maxBytes)))));
    }

    public static PartitionData fetch(RawConnection connection, FetchRequestData request) throws IOException {
        connection.send(new FetchRequest(request, (short) 12));
        return fetched(connection);
    }

    public static PartitionData fetched(RawConnection connection) throws IOException {
        return connection
                .receive(FetchResponse.class)
                .data()
                .responses()
                .getFirst()
                .partitions()
                .getFirst();
    }

    public static List<String> valuesOf(PartitionData fetched) {
        assertThat(Errors.forCode(fetched.errorCode())).isEqualTo(Errors.NONE);
        List<String> values = new ArrayList<>();
        FetchResponse.recordsOrFail(fetched).records().forEach(record -> values.add(Utils.utf8(record.value())));
        return values;
    }
}
