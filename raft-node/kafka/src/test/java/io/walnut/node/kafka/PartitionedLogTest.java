package io.walnut.node.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.LogSettings;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Record;
import io.walnut.client.WalnutException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Random;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.internals.BuiltInPartitioner;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Walnut's client and Kafka's agree on the partition of a key. */
@Tag("full")
class PartitionedLogTest {
    @Test
    void everyKeyHasThePartitionThatKafkaGivesIt() {
        var random = new Random(39);
        for (int i = 0; i < 20_000; i++) {
            byte[] key = new byte[random.nextInt(40)];
            random.nextBytes(key);
            int partitions = random.nextInt(1, 100_000);
            assertThat(PartitionedLog.partitionOf(key, partitions))
                    .isEqualTo(BuiltInPartitioner.partitionForKey(key, partitions));
        }
    }

    @Test
    void bothClientsWriteAKeyToOneLog(@TempDir Path directory) throws Exception {
        try (var cluster = new KafkaCluster(directory, 1, Map.of());
                var producer = cluster.producer(Map.of())) {
            PartitionedLog orders = cluster.walnut().partitioned("orders");
            assertThatThrownBy(orders::logs).isInstanceOf(WalnutException.LogNotFound.class);
            orders.create(7, LogSettings.KEEP_ALL.withCompactByKey(true));
            for (int i = 0; i < 30; i++) {
                byte[] key = ("customer-" + i).getBytes(UTF_8);
                long next = orders.append(Record.of(key, new byte[1])).nextOffset();
                var sent = producer.send(new ProducerRecord<>("orders", "customer-" + i, "from Kafka"))
                        .get();
                assertThat(orders.partition(key).name()).isEqualTo("orders/" + sent.partition());
                assertThat(sent.offset()).isEqualTo(next);
                assertThat(orders.partition(key).get(key).orElseThrow().value())
                        .asString(UTF_8)
                        .isEqualTo("from Kafka");
            }
            orders.delete();
            assertThat(cluster.walnut().list("orders")).isEmpty();
        }
    }
}
