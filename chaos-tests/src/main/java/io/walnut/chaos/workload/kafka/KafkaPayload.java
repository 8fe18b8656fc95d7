package io.walnut.chaos.workload.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.chaos.history.Ids;
import io.walnut.chaos.workload.Payload;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.jspecify.annotations.Nullable;

/** Derives the key, value, headers and time of a record from its id. The reads through gRPC verify it as a {@link Payload}. */
final class KafkaPayload {
    private static final int VALUE_SIZES = 600;
    private static final int KEYS = 1_000;
    private static final int DELETE_ONE_IN = 20;
    private static final long EARLIEST_TIME_MS = 1_700_000_000_000L;
    private static final int PADDING_BYTES = 100;

    private KafkaPayload() {}

    static ProducerRecord<byte[], byte[]> of(TopicPartition partition, long id) {
        SplittableRandom random = new SplittableRandom(id);
        byte[] value = Payload.of(id, Payload.SMALLEST_BYTES + random.nextInt(VALUE_SIZES));
        int key = random.nextInt(KEYS);
        boolean delete = random.nextInt(DELETE_ONE_IN) == 0;
        List<Header> headers = List.of(
                new RecordHeader(Payload.headerName(Integer.toString(key), delete), value),
                new RecordHeader("padding", random.nextBoolean() ? null : new byte[PADDING_BYTES]));
        return new ProducerRecord<>(
                partition.topic(),
                partition.partition(),
                EARLIEST_TIME_MS + random.nextInt(Integer.MAX_VALUE),
                Integer.toString(key).getBytes(UTF_8),
                delete ? null : value,
                headers);
    }

    /** Returns the id of a record, or {@link Ids#ALTERED}. */
    static long idOf(
            TopicPartition partition, long timeMs, byte @Nullable [] key, byte @Nullable [] value, Header[] headers) {
        long id = headers.length == 0 || headers[0].value() == null ? Ids.ALTERED : Payload.id(headers[0].value());
        ProducerRecord<byte[], byte[]> sent = of(partition, id);
        boolean intact = sent.timestamp() == timeMs
                && Arrays.equals(sent.key(), key)
                && Arrays.equals(sent.value(), value)
                && Arrays.equals(sent.headers().toArray(), headers);
        return intact ? id : Ids.ALTERED;
    }
}
