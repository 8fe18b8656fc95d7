package io.walnut.node.keys;

import io.walnut.client.PartitionedLog;
import io.walnut.wal.logs.KnownTopic;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.CRC32;

/**
 * Says where a topic can have the records of a key. The <i>home</i> of a key is the partition that Kafka's Java producer chooses. Other
 * clients have other partitioners, and homes change when a topic grows.
 */
public final class KeyPartitions {
    /** In a larger topic, only the present and the earlier choices of Kafka's Java producer and of librdkafka are searched. */
    public static final int MAX_SEARCHED = 1_000;

    private KeyPartitions() {}

    public static int home(ByteBuffer key, int partitions) {
        byte[] bytes = new byte[key.remaining()];
        key.get(key.position(), bytes);
        return PartitionedLog.partitionOf(bytes, Math.max(1, partitions));
    }

    private static int librdkafkaChoice(ByteBuffer key, int partitions) {
        var crc = new CRC32();
        crc.update(key.duplicate());
        return (int) (crc.getValue() % Math.max(1, partitions));
    }

    /** Returns the partitions whose records of a key count. */
    public static List<Integer> searched(KnownTopic topic, ByteBuffer key) {
        return topic.partitions() <= MAX_SEARCHED
                ? IntStream.range(0, topic.partitions()).boxed().toList()
                : topic.state().sizes().stream()
                        .flatMap(size -> Stream.of(home(key, size), librdkafkaChoice(key, size)))
                        .distinct()
                        .toList();
    }
}
