package io.walnut.node.keys;

import io.walnut.client.PartitionedLog;
import java.nio.ByteBuffer;

/**
 * Chooses the <i>home</i> of a key, which is the partition that Kafka's Java producer chooses. Other clients have other partitioners, and
 * homes change when a topic grows, so any partition can have records of a key.
 */
public final class KeyPartitions {

    private KeyPartitions() {}

    public static int home(ByteBuffer key, int partitions) {
        byte[] bytes = new byte[key.remaining()];
        key.get(key.position(), bytes);
        return PartitionedLog.partitionOf(bytes, Math.max(1, partitions));
    }
}
