package io.walnut.chaos.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.jspecify.annotations.Nullable;

/** All that a copy of a record must preserve. */
record TopicEntry(
        int partition,
        long timeMs,
        @Nullable String key,
        @Nullable String value,
        List<Header> headers) {
    static final int PARTITIONS = 3;

    /** An hour ago, so that it differs from the time of an append and is within Kafka's default retention. */
    private static final long FIRST_TIME_MS = System.currentTimeMillis() - 3_600_000;

    static TopicEntry of(ConsumerRecord<String, String> record) {
        return new TopicEntry(
                record.partition(),
                record.timestamp(),
                record.key(),
                record.value(),
                List.of(record.headers().toArray()));
    }

    /** Returns distinct records, ordered by partition. Some have no key or no value. */
    static List<TopicEntry> samples(int from, int to) {
        return byPartition(IntStream.range(from, to)
                .mapToObj(n -> new TopicEntry(
                        n % PARTITIONS,
                        FIRST_TIME_MS + n,
                        n % 10 == 3 ? null : "key-" + n,
                        n % 10 == 7 ? null : "größe-" + n,
                        List.of(new RecordHeader("number", Integer.toString(n).getBytes(UTF_8)))))
                .toList());
    }

    /** Keeps the order within each partition. */
    static List<TopicEntry> byPartition(Collection<TopicEntry> entries) {
        return entries.stream()
                .sorted(Comparator.comparingInt(TopicEntry::partition))
                .toList();
    }

    TopicEntry withoutTime() {
        return new TopicEntry(partition, 0, key, value, headers);
    }

    ProducerRecord<String, String> to(String topic) {
        return new ProducerRecord<>(topic, partition, timeMs, key, value, headers);
    }
}
