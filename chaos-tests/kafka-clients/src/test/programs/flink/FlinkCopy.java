import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.JobManagerOptions;
import org.apache.flink.configuration.RestOptions;
import org.apache.flink.configuration.StateRecoveryOptions;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.lineage.DefaultKafkaDatasetFacet;
import org.apache.flink.connector.kafka.lineage.DefaultKafkaDatasetIdentifier;
import org.apache.flink.connector.kafka.lineage.KafkaDatasetFacet;
import org.apache.flink.connector.kafka.lineage.KafkaDatasetFacetProvider;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.reader.deserializer.KafkaRecordDeserializationSchema;
import org.apache.flink.runtime.state.StateSnapshotContext;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.operators.AbstractStreamOperator;
import org.apache.flink.streaming.api.operators.OneInputStreamOperator;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;
import org.apache.flink.util.Collector;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Copies a topic exactly once. Arguments: CLIENT_SETTINGS SOURCE TARGET DEFAULT|POOLING CHECKPOINTS FREEZE_FILE [CHECKPOINT] */
public final class FlinkCopy {
    private static final TypeInformation<Entry> ENTRY = TypeInformation.of(Entry.class);

    public static void main(String[] arguments) throws Exception {
        var client = new Properties();
        try (InputStream in = Files.newInputStream(Path.of(arguments[0]))) {
            client.load(in);
        }
        var source = KafkaSource.<Entry>builder()
                .setProperties(client)
                .setGroupId("flink")
                .setTopics(arguments[1])
                .setDeserializer(new Decoder())
                .build();
        var sink = KafkaSink.<Entry>builder()
                .setKafkaProducerConfig(client)
                .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
                .setTransactionalIdPrefix("flink")
                .setRecordSerializer(new Encoder(arguments[2]));
        if (!arguments[3].equals("DEFAULT")) {
            sink.setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(arguments[3]));
        }

        var settings = new Configuration()
                .set(RestOptions.BIND_ADDRESS, "127.0.0.1")
                .set(JobManagerOptions.BIND_HOST, "127.0.0.1")
                .set(CheckpointingOptions.CHECKPOINTING_INTERVAL, Duration.ofSeconds(1))
                .set(CheckpointingOptions.CHECKPOINTS_DIRECTORY, Path.of(arguments[4]).toUri().toString());
        if (arguments.length > 6) {
            settings.set(StateRecoveryOptions.SAVEPOINT_PATH, Path.of(arguments[6]).toUri().toString());
        }
        var job = StreamExecutionEnvironment.createLocalEnvironment(2, settings);
        job.fromSource(source, WatermarkStrategy.noWatermarks(), "source")
                .transform("freezer", ENTRY, new Freezer(arguments[5]))
                .sinkTo(sink.build());
        job.execute();
    }

    /**
     * Once a file exists, blocks all tasks directly after their part of a checkpoint that has new records. The checkpoint still
     * completes, because other threads store it. The sink's committer shares the blocked thread, so it never learns of that.
     */
    private static final class Freezer extends AbstractStreamOperator<Entry> implements OneInputStreamOperator<Entry, Entry> {
        /** The first task that reaches a checkpoint decides for all. They run in one process. */
        private static final Map<Long, Boolean> FREEZES = new ConcurrentHashMap<>();

        private final String file;
        private boolean hasNewRecords;
        private long lastCheckpoint;

        Freezer(String file) {
            this.file = file;
        }

        @Override
        public void processElement(StreamRecord<Entry> element) throws InterruptedException {
            // A task may take one more record before it runs the action that freezes it.
            if (FREEZES.getOrDefault(lastCheckpoint, false)) {
                freeze(lastCheckpoint);
            }
            hasNewRecords = true;
            output.collect(element);
        }

        @Override
        public void snapshotState(StateSnapshotContext context) {
            long checkpoint = context.getCheckpointId();
            if (FREEZES.computeIfAbsent(checkpoint, _ -> hasNewRecords && Files.exists(Path.of(file)))) {
                getContainingTask().getMailboxExecutorFactory().createExecutor(0).execute(() -> freeze(checkpoint), "freeze");
            }
            hasNewRecords = false;
            lastCheckpoint = checkpoint;
        }

        private static void freeze(long checkpoint) throws InterruptedException {
            System.out.println("chk-" + checkpoint);
            Thread.sleep(Long.MAX_VALUE);
        }
    }

    public static final class Entry {
        public int partition;
        public long timeMs;
        public byte[] key;
        public byte[] value;
        public byte[] number;
    }

    /** The facet tells the strategy POOLING in which topics to look for open transactions. */
    private record Encoder(String topic) implements KafkaRecordSerializationSchema<Entry>, KafkaDatasetFacetProvider {
        @Override
        public ProducerRecord<byte[], byte[]> serialize(Entry entry, KafkaSinkContext context, Long timeMs) {
            var record = new ProducerRecord<>(topic, entry.partition, entry.timeMs, entry.key, entry.value);
            record.headers().add("number", entry.number);
            return record;
        }

        @Override
        public Optional<KafkaDatasetFacet> getKafkaDatasetFacet() {
            return Optional.of(new DefaultKafkaDatasetFacet(DefaultKafkaDatasetIdentifier.ofTopics(List.of(topic))));
        }
    }

    private static final class Decoder implements KafkaRecordDeserializationSchema<Entry> {
        @Override
        public void deserialize(ConsumerRecord<byte[], byte[]> record, Collector<Entry> out) {
            var entry = new Entry();
            entry.partition = record.partition();
            entry.timeMs = record.timestamp();
            entry.key = record.key();
            entry.value = record.value();
            entry.number = record.headers().lastHeader("number").value();
            out.collect(entry);
        }

        @Override
        public TypeInformation<Entry> getProducedType() {
            return ENTRY;
        }
    }
}
