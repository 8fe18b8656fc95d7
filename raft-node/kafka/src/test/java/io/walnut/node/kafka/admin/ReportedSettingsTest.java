package io.walnut.node.kafka.admin;

import static io.walnut.testing.Await.await;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.kafka.KafkaCluster;
import io.walnut.wal.logs.StateVersion;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.errors.InvalidTimestampException;
import org.apache.kafka.common.errors.InvalidTopicException;
import org.apache.kafka.common.errors.OffsetMetadataTooLarge;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.server.common.MetadataVersion;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What the port reports about limits and settings is what it does. */
@Tag("full")
class ReportedSettingsTest {

    private static final ConfigResource BROKERS = new ConfigResource(ConfigResource.Type.BROKER, "");

    private static KafkaCluster cluster;
    private static Admin admin;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new KafkaCluster(directory, 3, Map.of("wal.segment-size", "64MiB"));
        admin = cluster.admin(Map.of());
        // A new cluster is ready shortly before all its nodes have switched to the latest version of the state.
        Awaitility.await()
                .atMost(Duration.ofSeconds(30))
                .until(() -> IntStream.rangeClosed(1, 3)
                        .allMatch(node -> cluster.metric(node, "walnut_state_version") >= StateVersion.QUEUES));
    }

    @AfterAll
    static void stop() {
        admin.close();
        cluster.close();
    }

    private static void create(String topic, Map<String, String> configs) throws Exception {
        admin.createTopics(List.of(new NewTopic(topic, 1, (short) 3).configs(configs)))
                .all()
                .get();
    }

    private static void set(ConfigResource resource, String name, String value) throws Exception {
        var change = new AlterConfigOp(
                new ConfigEntry(name, value), value == null ? AlterConfigOp.OpType.DELETE : AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
    }

    @Test
    void aTopicTakesRecordsUpToItsLimitAndEveryReaderGetsThem() throws Exception {
        create("usual", Map.of());
        create("large", Map.of("max.message.bytes", "16777216"));
        String value = "v".repeat((16 << 20) - 1000);
        try (var producer = cluster.producer(Map.of("max.request.size", 20 << 20));
                var consumer = cluster.consumer(Map.of())) {
            producer.send(new ProducerRecord<>("usual", value.substring(0, 4_000_000)))
                    .get();
            assertThatThrownBy(producer.send(new ProducerRecord<>("usual", value.substring(0, 4_200_000)))::get)
                    .hasCauseInstanceOf(RecordTooLargeException.class);
            producer.send(new ProducerRecord<>("large", value)).get();
            consumer.assign(List.of(new TopicPartition("large", 0)));
            assertThat(KafkaCluster.poll(consumer, 1).getFirst().value().equals(value))
                    .isTrue();
        }
        try (var reader = cluster.walnut().read("large/0", 0)) {
            assertThat(reader.iterator().next().value().length).isEqualTo(value.length());
        }
        assertThatThrownBy(() -> create("larger", Map.of("max.message.bytes", "16777217")))
                .hasCauseInstanceOf(InvalidConfigurationException.class)
                .hasMessageContaining("16777216");
    }

    @Test
    void aTopicRefusesTimesBeyondItsLimits() throws Exception {
        create(
                "timely",
                Map.of("message.timestamp.before.max.ms", "3600000", "message.timestamp.after.max.ms", "3600000"));
        long nowMs = System.currentTimeMillis();
        try (var producer = cluster.producer(Map.of())) {
            for (long timeMs : List.of(nowMs - 7_200_000, nowMs + 7_200_000)) {
                assertThatThrownBy(producer.send(new ProducerRecord<>("timely", 0, timeMs, "k", "v"))::get)
                        .hasCauseInstanceOf(InvalidTimestampException.class);
            }
            assertThat(producer.send(new ProducerRecord<>("timely", 0, nowMs, "k", "v"))
                            .get()
                            .offset())
                    .isZero();
        }
    }

    @Test
    void theCoordinatorsFollowTheirSettings() throws Exception {
        create("billed", Map.of());
        var longMetadata = Map.of(new TopicPartition("billed", 0), new OffsetAndMetadata(1, "m".repeat(5000)));
        assertThatThrownBy(admin.alterConsumerGroupOffsets("g", longMetadata).all()::get)
                .hasCauseInstanceOf(OffsetMetadataTooLarge.class);
        set(BROKERS, "offset.metadata.max.bytes", "6000");
        await(
                "the coordinator has the setting",
                () -> admin.alterConsumerGroupOffsets("g", longMetadata)
                        .all()
                        .toCompletionStage()
                        .handle((_, failure) -> failure == null)
                        .toCompletableFuture()
                        .get());

        initialize(3_600_000);
        assertThatThrownBy(() -> initialize(3_600_001)).hasMessageContaining("transaction timeout");
        set(BROKERS, "transaction.max.timeout.ms", "7200000");
        initialize(7_200_000);

        assertThatThrownBy(() ->
                        set(new ConfigResource(ConfigResource.Type.BROKER, "1"), "offsets.retention.minutes", "1"))
                .hasMessageContaining("--entity-default");
        assertThatThrownBy(() -> set(BROKERS, "group.consumer.session.timeout.ms", "1"))
                .hasCauseInstanceOf(InvalidRequestException.class);
    }

    private static void initialize(int timeoutMs) {
        try (var producer = cluster.producer(Map.of("transactional.id", "job", "transaction.timeout.ms", timeoutMs))) {
            producer.initTransactions();
        }
    }

    @Test
    @Tag("slow")
    @Timeout(value = 5, unit = TimeUnit.MINUTES)
    void offsetsExpireAfterTheirRetention() throws Exception {
        create("monthly", Map.of());
        admin.alterConsumerGroupOffsets("monthly", Map.of(new TopicPartition("monthly", 0), new OffsetAndMetadata(1)))
                .all()
                .get();
        set(BROKERS, "offsets.retention.check.interval.ms", "500");
        set(BROKERS, "offsets.retention.minutes", "1");
        assertThat(admin.listConsumerGroupOffsets("monthly")
                        .partitionsToOffsetAndMetadata()
                        .get())
                .hasSize(1);
        Awaitility.await()
                .atMost(Duration.ofMinutes(3))
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> admin.listConsumerGroupOffsets("monthly")
                        .partitionsToOffsetAndMetadata()
                        .get()
                        .isEmpty());
    }

    @Test
    void kafkasOwnTopicsAreRefusedInsteadOfEmpty() {
        assertThatThrownBy(() -> create("__consumer_offsets", Map.of()))
                .hasCauseInstanceOf(InvalidTopicException.class);
        try (var consumer = cluster.consumer(Map.of())) {
            assertThatThrownBy(() -> consumer.partitionsFor("__consumer_offsets"))
                    .isInstanceOf(InvalidTopicException.class);
        }
    }

    @Test
    void toolsSeeAVersionAndTheDisk() throws Exception {
        var features = admin.describeFeatures().featureMetadata().get().finalizedFeatures();
        assertThat(MetadataVersion.fromFeatureLevel(
                                requireNonNull(features.get("metadata.version")).maxVersionLevel())
                        .shortVersion())
                .isEqualTo("4.4");
        assertThat(requireNonNull(features.get("transaction.version")).maxVersionLevel())
                .isEqualTo((short) 2);
        var disk = admin.describeLogDirs(List.of(1))
                .allDescriptions()
                .get()
                .getOrDefault(1, Map.of())
                .values()
                .iterator()
                .next();
        assertThat(disk.usableBytes().orElseThrow())
                .isBetween(1L, disk.totalBytes().orElseThrow());
    }
}
