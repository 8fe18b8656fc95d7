package io.walnut.node.kafka.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.node.kafka.KafkaCluster;
import io.walnut.node.kafka.RawConnection;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.wal.logs.LogAttributes;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.DeletedRecords;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicCollection;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.InvalidPartitionsException;
import org.apache.kafka.common.errors.InvalidReplicaAssignmentException;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.errors.InvalidTopicException;
import org.apache.kafka.common.errors.NoReassignmentInProgressException;
import org.apache.kafka.common.errors.OffsetOutOfRangeException;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnknownTopicIdException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AlterConfigsRequest;
import org.apache.kafka.common.requests.AlterConfigsResponse;
import org.apache.kafka.common.requests.IncrementalAlterConfigsRequest;
import org.apache.kafka.common.requests.IncrementalAlterConfigsResponse;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.MetadataResponse;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Topics and their settings through Kafka's AdminClient, and through single requests to a follower. */
@Tag("full")
class TopicAdminTest {
    private static KafkaCluster cluster;
    private static Admin admin;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new KafkaCluster(directory, 3, Map.of("kafka.auto-create", "true", "kafka.partitions", "4"));
        admin = cluster.admin(Map.of());
    }

    @AfterAll
    static void stop() {
        admin.close();
        cluster.close();
    }

    @Test
    void topicIsCreatedGrownAndDeleted() throws Exception {
        Uuid id = create("life", 3, Map.of()).get();
        TopicDescription topic = describe("life").get();
        assertThat(topic.topicId()).isEqualTo(id);
        assertThat(topic.partitions()).hasSize(3).allSatisfy(partition -> {
            assertThat(partition.leader().port()).isEqualTo(cluster.port(cluster.leader(), "kafka"));
            assertThat(partition.replicas()).containsExactly(partition.leader());
        });
        assertFails(create("life", 3, Map.of()), TopicExistsException.class);

        grow("life", 11).get();
        assertFails(grow("life", 11), InvalidPartitionsException.class);
        var byId = TopicCollection.ofTopicIds(List.of(id));
        assertThat(Objects.requireNonNull(
                                admin.describeTopics(byId).allTopicIds().get().get(id))
                        .partitions())
                .hasSize(11);

        admin.deleteTopics(byId).all().get();
        assertFails(describe("life"), UnknownTopicOrPartitionException.class);
        assertFails(admin.deleteTopics(List.of("life")).all(), UnknownTopicOrPartitionException.class);
        assertThat(admin.listTopics().names().get()).noneMatch(name -> name.startsWith("life"));
        assertThat(create("life", 1, Map.of()).get()).isNotEqualTo(id);
        assertFails(admin.deleteTopics(byId).all(), UnknownTopicIdException.class);
    }

    @Test
    void followerCreatesAMissingTopicOnlyIfTheClientAllowsIt() throws Exception {
        try (RawConnection follower = follower()) {
            assertThat(metadata(follower, "auto", false).error()).isEqualTo(Errors.UNKNOWN_TOPIC_OR_PARTITION);
            assertThat(metadata(follower, "auto", true).partitionMetadata()).hasSize(4);
            for (String invalid : List.of("a/b", "a b", "_kafka", "_kafka/groups", "x".repeat(250))) {
                assertThat(metadata(follower, invalid, true).error())
                        .as(invalid)
                        .isEqualTo(Errors.INVALID_TOPIC_EXCEPTION);
            }
        }
    }

    @Test
    void invalidOrOnlyValidatedTopicsAreNotCreated() throws Exception {
        assertFails(create("bad", 0, Map.of()), InvalidPartitionsException.class);
        assertFails(create("bad", Topics.MAX_PARTITIONS + 1, Map.of()), InvalidPartitionsException.class);
        assertThatThrownBy(create("a b", 1, Map.of())::get)
                .cause()
                .isInstanceOf(InvalidTopicException.class)
                .hasMessageEndingWith("allowed are A-Z a-z 0-9 . _ -");
        assertFails(create("bad/name", 1, Map.of()), InvalidTopicException.class);
        for (Map<String, String> configs : List.of(
                Map.of("no.such", "1"),
                Map.of("retention.ms", "x".repeat(32_760)),
                Map.of("cleanup.policy", "shred"),
                Map.of("remote.storage.enable", "true", "cleanup.policy", "compact"),
                Map.of("min.compaction.lag.ms", "9", "max.compaction.lag.ms", "8"))) {
            assertFails(create("bad", 1, configs), InvalidConfigurationException.class);
        }
        assertFails(
                admin.createTopics(List.of(
                                new NewTopic("bad", 60_000, (short) 1), new NewTopic("bad2", 60_000, (short) 1)))
                        .all(),
                PolicyViolationException.class);
        admin.createTopics(List.of(new NewTopic("bad", 1, (short) 5)), new CreateTopicsOptions().validateOnly(true))
                .all()
                .get();

        assertThat(cluster.walnut().list("bad")).isEmpty();
    }

    @Test
    void logsThatAreNoPartitionsAreTopicsOfTheirOwn() throws Exception {
        List.of("own", "own/eu", "own/7", "own-n/0", "own-n/1", "own-n/01", "own-n/9", "own-n/1/0", "_kafka/own")
                .forEach(cluster.walnut()::createLog);

        assertThat(admin.listTopics().names().get())
                .filteredOn(name -> name.contains("own"))
                .containsExactlyInAnyOrder("own", "own/eu", "own/7", "own-n", "own-n/01", "own-n/9", "own-n/1");
        assertThat(describe("own-n").get().partitions()).hasSize(2);
        assertFails(describe("own-n/0"), UnknownTopicOrPartitionException.class);
        assertFails(create("own", 1, Map.of()), TopicExistsException.class);
        assertFails(grow("own", 2), InvalidPartitionsException.class);

        admin.deleteTopics(List.of("own", "own-n")).all().get();
        assertThat(cluster.walnut().list("own"))
                .extracting(log -> log.name())
                .containsExactlyInAnyOrder("own/eu", "own/7", "own-n/01", "own-n/9", "own-n/1/0");
    }

    @Test
    void topicEndsAtItsFirstMissingPartition() throws Exception {
        for (int number : List.of(0, 1, 2, 4, 5)) {
            cluster.walnut().createLog("gap/" + number);
        }

        assertThat(describe("gap/4").get().partitions()).hasSize(1);
        assertThat(cluster.walnut().partitioned("gap").logs()).hasSize(3);
        assertThat(describe("gap").get().partitions()).hasSize(3);
        admin.deleteTopics(List.of("gap")).all().get();
        assertThat(cluster.walnut().list("gap")).hasSize(2);
    }

    @Test
    void retentionAppliesOnlyWhileTheCleanupPolicyDeletes() throws Exception {
        Map<String, String> configs = Map.of(
                "cleanup.policy",
                "compact",
                "retention.ms",
                "60000",
                "delete.retention.ms",
                "0",
                "compression.type",
                "gzip",
                "segment.bytes",
                "52428800");
        create("kept", 2, configs).get();
        assertThat(overrides(topic("kept"))).isEqualTo(configs);
        assertThat(settings("kept/1").compactByKey()).isTrue();
        assertThat(settings("kept/1").maxAgeMs()).isZero();
        assertThat(settings("kept/1").keepDeletesMs()).isEqualTo(1);
        assertThat(settings("kept/1").compression()).isEqualTo(LogSettings.Compression.ZSTD);

        alter(topic("kept"), OpType.APPEND, "cleanup.policy", "delete").get();
        grow("kept", 3).get();
        assertThat(settings("kept/1").maxAgeMs()).isEqualTo(60_000);
        assertThat(settings("kept/2")).isEqualTo(settings("kept/1"));

        alter(topic("kept"), OpType.SUBTRACT, "cleanup.policy", "delete").get();
        assertThat(settings("kept/2").maxAgeMs()).isZero();
        assertFails(alter(topic("kept"), OpType.APPEND, "retention.ms", "1"), InvalidConfigurationException.class);
    }

    @Test
    void settingsChangedThroughGrpcAreReportedAndKept() throws Exception {
        create("both", 2, Map.of("retention.ms", "60000")).get();
        cluster.walnut()
                .alter(
                        "both/0",
                        LogSettings.UNCHANGED.withMaxAge(Duration.ofSeconds(90)).withCompactByKey(true));
        cluster.walnut().alter("both/1", LogSettings.UNCHANGED.withMaxAge(Duration.ofSeconds(999)));

        alter(topic("both"), OpType.SET, "flush.ms", "5").get();

        assertThat(overrides(topic("both")))
                .isEqualTo(Map.of("retention.ms", "90000", "cleanup.policy", "compact,delete", "flush.ms", "5"));
        assertThat(settings("both/1").maxAgeMs()).isEqualTo(999_000);
        assertThat(settings("both/1").compactByKey()).isFalse();
    }

    @Test
    void alterConfigsAtAFollowerReplacesAllSettings() throws Exception {
        create("replaced", 1, Map.of("retention.ms", "60000")).get();
        replace(topic("replaced"), Map.of("retention.bytes", "4096"));
        assertThat(overrides(topic("replaced"))).isEqualTo(Map.of("retention.bytes", "4096"));
        assertThat(settings("replaced/0").maxAgeMs()).isZero();
        assertThat(settings("replaced/0").maxBytes()).isEqualTo(4096);
    }

    @Test
    void concurrentChangesAtDifferentNodesAreAllKept() throws Exception {
        create("raced", 1, Map.of()).get();
        List<String> names = List.of(
                "flush.ms", "segment.ms", "retention.ms", "retention.bytes", "flush.messages", "segment.jitter.ms");

        AdminRequests.concurrently(names, name -> {
            var edit = new AlterConfigOp(new ConfigEntry(name, "7"), OpType.SET);
            var request = new IncrementalAlterConfigsRequest.Builder(
                            List.of(topic("raced")), Map.of(topic("raced"), List.of(edit)), false)
                    .build();
            try (var node = new RawConnection(cluster.port(names.indexOf(name) % 3 + 1, "kafka"))) {
                return node.call(request, IncrementalAlterConfigsResponse.class);
            } catch (IOException e) {
                throw new AssertionError(e);
            }
        });

        assertThat(overrides(topic("raced"))).containsOnlyKeys(names);
    }

    @Test
    void newTopicsInheritTheDefaultsOfAllBrokers() throws Exception {
        var broker = new ConfigResource(ConfigResource.Type.BROKER, "2");
        alter(DynamicConfigs.ALL_BROKERS, OpType.SET, "log.retention.ms", "70000")
                .get();
        alter(broker, OpType.SET, "background.threads", "9").get();
        create("heir", 1, Map.of()).get();
        Map<String, String> reported = overrides(broker);
        assertThat(settings("heir/0").maxAgeMs()).isEqualTo(70_000);
        alter(DynamicConfigs.ALL_BROKERS, OpType.DELETE, "log.retention.ms", "").get();

        assertThat(reported)
                .containsAllEntriesOf(
                        Map.of("log.retention.ms", "70000", "background.threads", "9", "num.partitions", "4"));
        assertThat(settings("heir/0").maxAgeMs()).isZero();
        assertThat(overrides(DynamicConfigs.ALL_BROKERS)).isEmpty();
        assertFails(alter(broker, OpType.SET, "num.partitions", "2"), InvalidRequestException.class);
        assertFails(alter(broker, OpType.SET, "ssl.client.auth", "required"), InvalidRequestException.class);
    }

    @Test
    void defaultsApplyWhereverATopicHasNoSettingOfItsOwn() throws Exception {
        create("follows", 2, Map.of()).get();
        create("differs", 1, Map.of("retention.ms", "800000")).get();
        cluster.walnut().createLog("foreign");
        replace(DynamicConfigs.ALL_BROKERS, Map.of("log.retention.ms", "700000", "compression.type", "lz4"));
        try {
            assertThat(settings("follows/1").maxAgeMs()).isEqualTo(700_000);
            assertThat(settings("differs/0").maxAgeMs()).isEqualTo(800_000);
            alter(topic("foreign"), OpType.DELETE, "retention.ms", "").get();
            assertThat(settings("foreign").maxAgeMs()).isZero();

            alter(topic("differs"), OpType.DELETE, "retention.ms", "").get();
            replace(topic("follows"), Map.of("compression.type", "zstd"));
            replace(topic("follows"), Map.of());
            for (String name : List.of("follows", "differs")) {
                assertThat(settings(name + "/0").maxAgeMs()).isEqualTo(700_000);
                assertThat(settings(name + "/0").compression()).isEqualTo(LogSettings.Compression.LZ4);
                assertThat(changed(topic(name)))
                        .hasSize(2)
                        .allMatch(entry -> entry.source() == ConfigEntry.ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG);
            }

            cluster.walnut().alter("differs/0", LogSettings.UNCHANGED.withMaxAge(Duration.ZERO));
            alter(DynamicConfigs.ALL_BROKERS, OpType.SET, "log.retention.ms", "900000")
                    .get();
            assertThat(settings("follows/1").maxAgeMs()).isEqualTo(900_000);
            assertThat(settings("differs/0").maxAgeMs()).isZero();
        } finally {
            replace(DynamicConfigs.ALL_BROKERS, Map.of());
        }
    }

    @Test
    void aDefaultThatDoesNotFitATopicIsRefused() throws Exception {
        create("lagging", 1, Map.of("min.compaction.lag.ms", "9")).get();
        assertFails(
                alter(DynamicConfigs.ALL_BROKERS, OpType.SET, "log.cleaner.max.compaction.lag.ms", "8"),
                InvalidRequestException.class);
        assertThat(overrides(DynamicConfigs.ALL_BROKERS)).isEmpty();
    }

    @Test
    void aStateThatCanBeRolledBackStoresOnlyKafkasSettings() {
        var old = new TopicDeclaration(Map.of("retention.ms", "1"), Map.of(), false, 2);
        assertThat(old.with(Map.of(), Map.of("retention.ms", "7", "retention.bytes", "8"))
                        .toAttributes(feature -> feature <= 3))
                .isEqualTo(LogAttributes.Kafka.of(Map.of("retention.ms", "7")));
    }

    @Test
    void theReplicationFactorReadsBackAsDeclared() throws Exception {
        for (int factor : List.of(-1, 2, 5)) {
            String name = "factor" + factor;
            int expected = factor < 0 ? 3 : factor;
            assertThat(admin.createTopics(List.of(new NewTopic(name, 1, (short) factor)))
                            .replicationFactor(name)
                            .get())
                    .isEqualTo(expected);
            replace(topic(name), Map.of());
            grow(name, 2).get();
            assertReplicas(name, expected);
            assertThat(overrides(topic(name))).isEmpty();
        }
        admin.createTopics(List.of(new NewTopic("placed", Map.of(0, List.of(2, 3)))))
                .all()
                .get();
        assertReplicas("placed", 2);
    }

    @Test
    void aReassignmentChangesOnlyTheReportedFactor() throws Exception {
        cluster.walnut().createLog("moved/0", LogSettings.KEEP_ALL.withMaxAge(Duration.ofDays(1)));
        LogSettings before = settings("moved/0");
        assertReplicas("moved", 3);
        reassign(0, List.of(1, 2)).get();
        assertFails(reassign(0, List.of(1, 1, 2)), InvalidReplicaAssignmentException.class);
        assertFails(reassign(1, List.of(1)), UnknownTopicOrPartitionException.class);
        assertFails(reassign(0, List.of()), NoReassignmentInProgressException.class);
        assertReplicas("moved", 2);
        assertThat(settings("moved/0")).isEqualTo(before);
    }

    @Test
    void timestampTypeAndSizeLimitApplyToEveryPartition() throws Exception {
        create("stamped", 2, Map.of("message.timestamp.type", "LogAppendTime", "max.message.bytes", "500"))
                .get();
        try (var producer = cluster.producer(Map.of())) {
            long timeMs = producer.send(new ProducerRecord<>("stamped", 1, 5L, "k", "v"))
                    .get()
                    .timestamp();
            assertThat(Optional.of(Instant.ofEpochMilli(timeMs)))
                    .isEqualTo(cluster.walnut().describe("stamped/1").lastAppend());
            assertThatThrownBy(producer.send(new ProducerRecord<>("stamped", 1, "k", "v".repeat(500)))::get)
                    .hasCauseInstanceOf(RecordTooLargeException.class);
        }
    }

    @Test
    void groupSettingsAreCheckedAndStored() throws Exception {
        var group = new ConfigResource(ConfigResource.Type.GROUP, "any name");
        alter(group, OpType.SET, "consumer.session.timeout.ms", "50000").get();
        assertFails(alter(group, OpType.SET, "consumer.session.timeout.ms", "1"), InvalidConfigurationException.class);

        assertThat(overrides(group)).isEqualTo(Map.of("consumer.session.timeout.ms", "50000"));
    }

    @Test
    void deleteRecordsTrimsUnlessTheTopicIsOnlyCompacted() throws Exception {
        create("trimmed", 2, Map.of()).get();
        Record record = Record.of(new byte[100]);
        cluster.walnut().append("trimmed/1", record, record, record);
        var partition = new TopicPartition("trimmed", 1);
        assertThat(admin.describeLogDirs(List.of(cluster.leader()))
                        .descriptions()
                        .values()
                        .iterator()
                        .next()
                        .get()
                        .values())
                .singleElement()
                .satisfies(directory -> assertThat(directory.replicaInfos())
                        .hasEntrySatisfying(
                                partition, replica -> assertThat(replica.size()).isBetween(300L, 400L)));

        assertThat(trim(partition, 2).get().lowWatermark()).isEqualTo(2);
        assertThat(trim(partition, 1).get().lowWatermark()).isEqualTo(2);
        assertFails(trim(partition, 4), OffsetOutOfRangeException.class);
        assertThat(trim(partition, -1).get().lowWatermark()).isEqualTo(3);
        assertThat(cluster.walnut().describe("trimmed/1").startOffset()).isEqualTo(3);

        alter(topic("trimmed"), OpType.SET, "cleanup.policy", "compact").get();
        assertFails(trim(partition, 3), PolicyViolationException.class);
    }

    @Test
    void leaderIsTheControllerAndNothingIsBeingReassigned() throws Exception {
        assertThat(admin.describeCluster().clusterId().get()).isEqualTo("kafka-test");
        assertThat(admin.describeCluster().controller().get().id()).isEqualTo(cluster.leader());
        assertThat(admin.listPartitionReassignments().reassignments().get()).isEmpty();
    }

    private static KafkaFuture<DeletedRecords> trim(TopicPartition partition, long offset) {
        return admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(offset)))
                .lowWatermarks()
                .values()
                .iterator()
                .next();
    }

    private static ConfigResource topic(String name) {
        return new ConfigResource(ConfigResource.Type.TOPIC, name);
    }

    private static LogSettings settings(String log) {
        return cluster.walnut().details(log).settings();
    }

    private static KafkaFuture<Void> alter(ConfigResource resource, OpType operation, String name, String value) {
        return admin.incrementalAlterConfigs(
                        Map.of(resource, List.of(new AlterConfigOp(new ConfigEntry(name, value), operation))))
                .all();
    }

    /** Cancels the reassignment if there are no replicas. */
    private static KafkaFuture<Void> reassign(int partition, List<Integer> replicas) {
        return admin.alterPartitionReassignments(Map.of(
                        new TopicPartition("moved", partition),
                        replicas.isEmpty() ? Optional.empty() : Optional.of(new NewPartitionReassignment(replicas))))
                .all();
    }

    private static void assertReplicas(String topic, int count) throws Exception {
        assertThat(describe(topic).get().partitions())
                .allSatisfy(partition -> assertThat(partition.replicas())
                        .hasSize(count)
                        .doesNotHaveDuplicates()
                        .contains(partition.leader())
                        .containsAll(partition.isr()));
    }

    private static void replace(ConfigResource resource, Map<String, String> values) throws IOException {
        var config = new AlterConfigsRequest.Config(values.entrySet().stream()
                .map(each -> new AlterConfigsRequest.ConfigEntry(each.getKey(), each.getValue()))
                .toList());
        try (RawConnection follower = follower()) {
            var request = new AlterConfigsRequest.Builder(Map.of(resource, config), false).build((short) 0);
            assertThat(follower.call(request, AlterConfigsResponse.class).errorCounts())
                    .containsOnlyKeys(Errors.NONE);
        }
    }

    private static Map<String, String> overrides(ConfigResource resource) throws Exception {
        return changed(resource).stream().collect(Collectors.toMap(ConfigEntry::name, ConfigEntry::value));
    }

    private static List<ConfigEntry> changed(ConfigResource resource) throws Exception {
        return admin.describeConfigs(List.of(resource)).all().get().values().stream()
                .flatMap(config -> config.entries().stream())
                .filter(entry -> !entry.isDefault())
                .toList();
    }

    private static KafkaFuture<Uuid> create(String name, int partitions, Map<String, String> configs) {
        return admin.createTopics(List.of(new NewTopic(name, partitions, (short) 1).configs(configs)))
                .topicId(name);
    }

    private static KafkaFuture<Void> grow(String name, int partitions) {
        return admin.createPartitions(Map.of(name, NewPartitions.increaseTo(partitions)))
                .all();
    }

    private static KafkaFuture<TopicDescription> describe(String name) {
        return admin.describeTopics(List.of(name))
                .topicNameValues()
                .values()
                .iterator()
                .next();
    }

    private static RawConnection follower() throws IOException {
        return new RawConnection(cluster.port(cluster.leader() % 3 + 1, "kafka"));
    }

    /** Asks again while the node cannot tell, as a client does. */
    static MetadataResponse.TopicMetadata metadata(RawConnection node, String topic, boolean create)
            throws IOException {
        long deadlineNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
        while (true) {
            var answer = node.call(
                            new MetadataRequest.Builder(List.of(topic), create).build((short) 12),
                            MetadataResponse.class)
                    .topicMetadata()
                    .iterator()
                    .next();
            if (answer.error() != Errors.LEADER_NOT_AVAILABLE || System.nanoTime() - deadlineNanos > 0) {
                return answer;
            }
        }
    }

    static void assertFails(KafkaFuture<?> result, Class<? extends ApiException> error) {
        assertThatThrownBy(result::get).cause().isInstanceOf(error);
    }
}
