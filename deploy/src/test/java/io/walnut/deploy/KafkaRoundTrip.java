package io.walnut.deploy;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.security.plain.PlainLoginModule;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A Kafka client with TLS and a token. It needs only the jars of the distribution, so that its class file can be copied into a pod. */
final class KafkaRoundTrip {
    static final String TOKEN = "token-of-the-kafka-client-in-this-test";

    private KafkaRoundTrip() {}

    public static void main(String[] args) throws Exception {
        System.out.print(run(args[0], args[1], args[2]));
    }

    /** Appends a value to the topic {@code orders}. Returns all values of the topic, and the advertised address of its leader. */
    static String run(String servers, String caFile, String value) throws Exception {
        Map<String, Object> settings = Map.of(
                "bootstrap.servers", servers,
                "security.protocol", "SASL_SSL",
                "ssl.truststore.type", "PEM",
                "ssl.truststore.location", caFile,
                "sasl.mechanism", "PLAIN",
                "sasl.jaas.config",
                        PlainLoginModule.class.getName() + " required username=\"-\" password=\"" + TOKEN + "\";",
                "compression.type", "snappy",
                "auto.offset.reset", "earliest");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            long last =
                    producer.send(new ProducerRecord<>("orders", value)).get().offset();
            consumer.assign(List.of(new TopicPartition("orders", 0)));
            List<String> values = new ArrayList<>();
            Instant deadline = Instant.now().plusSeconds(120);
            while (values.size() <= last && Instant.now().isBefore(deadline)) {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> values.add(record.value()));
            }
            Node leader = producer.partitionsFor("orders").getFirst().leader();
            return values + " from " + leader.host() + ":" + leader.port();
        }
    }
}
