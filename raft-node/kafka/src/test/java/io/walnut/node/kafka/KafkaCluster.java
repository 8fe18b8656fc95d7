package io.walnut.node.kafka;

import static io.walnut.testing.Await.await;

import com.google.common.collect.Maps;
import io.walnut.client.Walnut;
import io.walnut.node.Members;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Nodes with a Kafka port in this process, numbered from 1. The caller closes the Kafka clients that it gets. */
public final class KafkaCluster implements AutoCloseable {
    private final Path directory;
    private final Map<String, String> settings;
    private final Members members;
    private final Walnut walnut;

    /** Starts the nodes, and waits until all are ready. In the value of a setting, {@code {n}} stands for the node's number. */
    public KafkaCluster(Path directory, int size, Map<String, String> settings) throws Exception {
        this.directory = directory;
        this.settings = settings;
        this.members = new Members(size)
                .withPort("kafka")
                .withPort("rest")
                .with("cluster.id", "kafka-test")
                .with("raft.election-timeout", "3s");
        for (int n = 1; n <= size; n++) {
            start(n);
        }
        awaitReady();
        this.walnut = members.client().build();
    }

    public void start(int n) throws Exception {
        // A test may have changed or removed settings since the last start.
        members.start(
                n, members.config(n, directory, Maps.transformValues(settings, value -> value.replace("{n}", "" + n))));
    }

    /** Closes a node without handing over its leadership. */
    public void stop(int n) {
        members.stop(n);
    }

    public void awaitReady() {
        members.awaitReady();
    }

    /** Waits for a leader, and returns its number. */
    public int leader() {
        return members.leader();
    }

    /** Returns the value of a metric without labels. */
    public double metric(int n, String name) {
        return findMetric(n, name).orElseThrow();
    }

    public OptionalDouble findMetric(int n, String name) {
        return members.metric(n, name);
    }

    /** Returns the "client", "peer", "http", "kafka" or "rest" port of a node. */
    public int port(int n, String kind) {
        return members.port(n, kind);
    }

    public String bootstrapServers() {
        return members.addresses("kafka");
    }

    public Walnut walnut() {
        return walnut;
    }

    public KafkaProducer<String, String> producer(Map<String, ?> more) {
        return new KafkaProducer<>(clientSettings(more), new StringSerializer(), new StringSerializer());
    }

    /** Returns a consumer that starts at the earliest offset by default. */
    public KafkaConsumer<String, String> consumer(Map<String, ?> more) {
        Map<String, Object> all = clientSettings(more);
        all.putIfAbsent("auto.offset.reset", "earliest");
        all.putIfAbsent("fetch.max.wait.ms", 100); // closing waits for the last fetch
        return new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer());
    }

    public Admin admin(Map<String, ?> more) {
        return Admin.create(clientSettings(more));
    }

    /** Polls until at least {@code count} records have arrived. */
    public static List<ConsumerRecord<String, String>> poll(KafkaConsumer<String, String> consumer, int count) {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        await(count + " records have arrived", () -> {
            consumer.poll(Duration.ofMillis(50)).forEach(records::add);
            return records.size() >= count;
        });
        return records;
    }

    private Map<String, Object> clientSettings(Map<String, ?> more) {
        Map<String, Object> all = new HashMap<>(more);
        all.putIfAbsent("bootstrap.servers", bootstrapServers());
        return all;
    }

    @Override
    public void close() {
        walnut.close();
        members.close();
    }
}
