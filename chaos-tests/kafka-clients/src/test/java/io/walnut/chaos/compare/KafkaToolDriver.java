package io.walnut.chaos.compare;

import com.google.common.io.Closer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntConsumer;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.tools.ConsumerPerformance;
import org.apache.kafka.tools.EndToEndLatency;
import org.apache.kafka.tools.ProducerPerformance;

/**
 * Drives either server with Kafka's tools, and with {@code KafkaProducer} where no tool can generate the load. The tools run in this JVM,
 * so that their code stays compiled. Only one can run at a time, because they print to {@code System.out}.
 */
final class KafkaToolDriver implements ClientDriver {
    private final String servers;
    private final String topic;
    private final ComparisonRow row;
    private final SampleValues values;
    private final Path valuesFile;
    private final Closer clients = Closer.create();

    KafkaToolDriver(String servers, String topic, ComparisonRow row, SampleValues values, Path directory)
            throws IOException {
        this.servers = servers;
        this.topic = topic;
        this.row = row;
        this.values = values;
        // With --record-size, the tool would spend much of the machine on drawing a random number for each byte.
        this.valuesFile = values.writeLines(directory.resolve("values.txt"));
    }

    @Override
    public double produce(long records) throws Exception {
        List<String> arguments =
                new ArrayList<>(List.of("--throughput=-1", "--payload-file=" + valuesFile, "--command-property"));
        settings(Duration.ofMillis(5), row.partitions() == 1).forEach((key, value) -> arguments.add(key + "=" + value));
        return ToolOutput.producerRate(run(ProducerPerformance::main, records, arguments), records);
    }

    @Override
    public double consume(long records) throws Exception {
        // A static member rejoins its group without a rebalance. It commits nothing, so each round starts at offset 0.
        List<String> arguments = List.of(
                "--group=" + topic,
                "--timeout=60000",
                "--fetch-size=4194304",
                "--socket-buffer-size=-1",
                "--command-property=group.instance.id=reader",
                "--command-property=enable.auto.commit=false",
                "--command-property=max.poll.records=10000");
        return ToolOutput.consumerRate(run(ConsumerPerformance::main, records, arguments), records);
    }

    @Override
    public double endToEnd(long records) throws Exception {
        List<String> arguments =
                List.of("--producer-acks", "all", "--record-size", Integer.toString(row.recordBytes()));
        return ToolOutput.meanMillis(run(EndToEndLatency::main, records, arguments), records);
    }

    private interface ToolMain {
        void run(String[] arguments) throws Exception;
    }

    private String run(ToolMain tool, long records, List<String> further) throws Exception {
        List<String> arguments = new ArrayList<>(
                List.of("--bootstrap-server", servers, "--topic", topic, "--num-records", Long.toString(records)));
        arguments.addAll(further);
        var output = new ByteArrayOutputStream();
        PrintStream original = System.out;
        System.setOut(new PrintStream(output, true, StandardCharsets.UTF_8));
        Exit.setExitProcedure((status, _) -> {
            if (status != 0) {
                throw new IllegalStateException(
                        "Kafka's tool ended with status " + status + "; see its messages above");
            }
        });
        try {
            tool.run(arguments.toArray(String[]::new));
        } finally {
            Exit.resetExitProcedure();
            System.setOut(original);
        }
        return output.toString(StandardCharsets.UTF_8);
    }

    @Override
    public BlockingWrite singleAppends() {
        var producer = open(settings(Duration.ZERO, false));
        return () -> producer.send(new ProducerRecord<>(topic, values.get(0))).get();
    }

    @Override
    public BlockingWrite transactions() {
        // The commit ends the linger time, so the records travel in one batch without a delay.
        Map<String, Object> settings = settings(Duration.ofMillis(5), false);
        settings.put("transactional.id", topic);
        settings.put("retry.backoff.ms", 1);
        var producer = open(settings);
        producer.initTransactions();
        return () -> {
            producer.beginTransaction();
            for (int i = 0; i < TRANSACTION_RECORDS; i++) {
                var _ = producer.send(new ProducerRecord<>(topic, values.get(i)));
            }
            producer.commitTransaction(); // throws if a record has failed
        };
    }

    @Override
    public PipelinedWriter pipeline(Duration linger, IntConsumer acknowledged) {
        var producer = open(settings(linger, true));
        var failure = new AtomicReference<Exception>();
        return new PipelinedWriter() {
            @Override
            public void send(byte[] value) {
                var _ = producer.send(new ProducerRecord<>(topic, value), (_, error) -> {
                    if (error == null) {
                        acknowledged.accept(1);
                    } else {
                        failure.set(error);
                    }
                });
            }

            @Override
            public void flush() throws Exception {
                producer.flush();
                Exception error = failure.get();
                if (error != null) {
                    throw error;
                }
            }
        };
    }

    @Override
    public JobTaker jobTaker() throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", servers))) {
            var earliest =
                    new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
            admin.incrementalAlterConfigs(
                            Map.of(new ConfigResource(ConfigResource.Type.GROUP, topic), List.of(earliest)))
                    .all()
                    .get();
        }
        // The next poll acknowledges the records of the last one. A waiting fetch would delay the flush.
        var consumer = new KafkaShareConsumer<>(
                Map.<String, Object>of(
                        "bootstrap.servers",
                        servers,
                        "group.id",
                        topic,
                        "receive.buffer.bytes",
                        -1,
                        "fetch.max.wait.ms",
                        10),
                new ByteArrayDeserializer(),
                new ByteArrayDeserializer());
        clients.register(() -> consumer.close(Duration.ofSeconds(5)));
        consumer.subscribe(List.of(topic));
        return new JobTaker() {
            @Override
            public int take() {
                return consumer.poll(Duration.ofMillis(10)).count();
            }

            @Override
            public void flush() {
                consumer.commitSync()
                        .values()
                        .forEach(failure -> failure.ifPresent(e -> {
                            throw e;
                        }));
            }
        };
    }

    private Map<String, Object> settings(Duration linger, boolean largeBatches) {
        Map<String, Object> settings = new HashMap<>();
        settings.put("bootstrap.servers", servers);
        settings.put("acks", "all");
        settings.put("enable.idempotence", true);
        settings.put("linger.ms", linger.toMillis());
        settings.put("batch.size", row == ComparisonRow.SMALL_BATCHES ? 1 : largeBatches ? 512 << 10 : 16 << 10);
        settings.put("send.buffer.bytes", -1);
        settings.put("compression.type", row == ComparisonRow.LZ4 ? "lz4" : "none");
        return settings;
    }

    private KafkaProducer<byte[], byte[]> open(Map<String, Object> settings) {
        var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        clients.register(() -> producer.close(Duration.ofSeconds(5)));
        return producer;
    }

    @Override
    public void close() throws IOException {
        clients.close();
    }
}
