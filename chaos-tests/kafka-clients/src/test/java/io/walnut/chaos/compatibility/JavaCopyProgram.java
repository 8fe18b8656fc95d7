package io.walnut.chaos.compatibility;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Runs a {@link CopyJob}. It calls only methods that both the newest Java client and version 2.8 have. */
final class JavaCopyProgram {
    private JavaCopyProgram() {}

    public static void main(String[] arguments) throws Exception {
        run(arguments, Map.of());
    }

    static void run(String[] arguments, Map<String, String> moreConsumerSettings) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0]);
        String source = arguments[2];
        String target = arguments[3];
        int count = Integer.parseInt(arguments[4]);
        boolean transactional = arguments.length > 5;
        var producerSettings = new HashMap<>(settings);
        var consumerSettings = new HashMap<>(settings);
        consumerSettings.put("group.id", arguments[1]);
        consumerSettings.putAll(moreConsumerSettings);
        if (transactional) {
            producerSettings.put("transactional.id", arguments[5]);
            consumerSettings.put("enable.auto.commit", false);
        }

        try (var admin = Admin.create(settings);
                var producer = new KafkaProducer<>(producerSettings, new StringSerializer(), new StringSerializer());
                var consumer =
                        new KafkaConsumer<>(consumerSettings, new StringDeserializer(), new StringDeserializer())) {
            admin.createTopics(List.of(new NewTopic(target, TopicEntry.PARTITIONS, (short) 3)))
                    .all()
                    .get();
            consumer.subscribe(List.of(source));
            List<TopicEntry> entries = new ArrayList<>();
            Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
            while (entries.size() < count) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    entries.add(TopicEntry.of(record));
                    offsets.put(
                            new TopicPartition(source, record.partition()), new OffsetAndMetadata(record.offset() + 1));
                }
            }
            if (!transactional) {
                KafkaProbe.send(producer, target, entries);
                return;
            }
            producer.initTransactions();
            for (Runnable end : List.<Runnable>of(producer::abortTransaction, producer::commitTransaction)) {
                producer.beginTransaction();
                KafkaProbe.send(producer, target, entries);
                producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
                end.run();
            }
        }
    }
}
