package io.walnut.cli.local;

import io.walnut.client.Appender;
import io.walnut.client.LogReader;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The load from which the {@link AotCache} gets its profiles: small and large appends and their reads, through gRPC and Kafka's protocol. The
 * loads run at the same time, because the JVM stops profiling a method once it has optimized it.
 */
final class TrainingLoad {
    private static final int CLIENTS_PER_PROTOCOL = 2;

    /** For each client. Together they make enough entries for the JVM to optimize the code that runs once per entry. */
    private static final int SINGLE_APPENDS = 3_000;

    private static final int SINGLE_APPENDS_PER_BULK = 250;
    private static final int BULK_RECORDS = 600;
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(60);
    private static final byte[] VALUE = new byte[1024];

    private final LocalCluster cluster;
    private final Map<String, Object> kafka;

    TrainingLoad(LocalCluster cluster) throws IOException {
        this.cluster = cluster;
        this.kafka = new HashMap<>(
                Map.of("bootstrap.servers", cluster.kafkaEndpoints(), "linger.ms", 0, "batch.size", 256 << 10));
        Path admin = ClusterCertificates.ownOf(cluster.directory()).admin();
        if (Files.exists(admin)) {
            kafka.putAll(Map.of(
                    "security.protocol",
                    "SSL",
                    "ssl.truststore.type",
                    "PEM",
                    "ssl.truststore.certificates",
                    Files.readString(admin.resolve("ca.crt")),
                    "ssl.keystore.type",
                    "PEM",
                    "ssl.keystore.certificate.chain",
                    Files.readString(admin.resolve("tls.crt")),
                    "ssl.keystore.key",
                    Files.readString(admin.resolve("tls.key"))));
        }
    }

    /** Runs the load on new logs and topics, whose names begin with {@code prefix}. */
    void run(String prefix) throws IOException, InterruptedException {
        List<Callable<Long>> clients = new ArrayList<>();
        for (int i = 0; i < CLIENTS_PER_PROTOCOL; i++) {
            String name = prefix + i;
            String log = i == 0 ? name : name + "/0";
            clients.add(() -> throughGrpc(log));
            clients.add(() -> throughKafka(name + "-kafka"));
        }
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Future<Long> client : threads.invokeAll(clients)) {
                client.get();
            }
        } catch (ExecutionException e) {
            throw new IOException("the training has failed: " + e.getCause(), e);
        }
    }

    static void appendBulk(Appender appender, int records) {
        for (int i = 0; i < records; i++) {
            appender.add(VALUE);
        }
        appender.flush();
    }

    /** Returns the number of records read. */
    private long throughGrpc(String log) {
        long read = 0;
        try (Walnut walnut = cluster.client().build()) {
            walnut.createLogIfAbsent(log);
            try (Appender appender = walnut.appender(log)) {
                for (int i = 0; i < SINGLE_APPENDS; i++) {
                    appendBulk(appender, 1);
                    if (i % SINGLE_APPENDS_PER_BULK == 0) {
                        appendBulk(appender, BULK_RECORDS);
                        try (LogReader reader = walnut.read(log, read)) {
                            while (reader.poll(READ_TIMEOUT) != null) {
                                read++;
                            }
                        }
                    }
                }
            }
        }
        return read;
    }

    /** Returns the number of records read. */
    private long throughKafka(String topic) throws ExecutionException, InterruptedException {
        var record = new ProducerRecord<byte[], byte[]>(topic, VALUE);
        var partition = new TopicPartition(topic, 0);
        long read = 0;
        try (var producer = new KafkaProducer<>(kafka, new ByteArraySerializer(), new ByteArraySerializer());
                var consumer = new KafkaConsumer<>(kafka, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            for (int i = 0; i < SINGLE_APPENDS; i++) {
                long offset = producer.send(record).get().offset();
                if (i % SINGLE_APPENDS_PER_BULK == 0) {
                    for (int j = 0; j < BULK_RECORDS; j++) {
                        var _ = producer.send(record);
                    }
                    for (int polled = 1; polled > 0 && read <= offset; read += polled) {
                        polled = consumer.poll(READ_TIMEOUT).count();
                    }
                }
            }
        }
        return read;
    }
}
