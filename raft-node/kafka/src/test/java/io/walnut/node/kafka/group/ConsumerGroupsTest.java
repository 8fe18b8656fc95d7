package io.walnut.node.kafka.group;

import static io.walnut.node.kafka.group.GroupRequests.call;
import static io.walnut.node.kafka.group.GroupRequests.commit;
import static io.walnut.node.kafka.group.GroupRequests.commitRequest;
import static io.walnut.node.kafka.group.GroupRequests.createTopic;
import static io.walnut.node.kafka.group.GroupRequests.errorOf;
import static io.walnut.node.kafka.group.GroupRequests.fetch;
import static io.walnut.node.kafka.group.GroupRequests.get;
import static io.walnut.node.kafka.group.GroupRequests.offsets;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.AppendCondition;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.node.kafka.KafkaCluster;
import io.walnut.node.kafka.RawConnection;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.protocol.v1.DeleteLogRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Subscription;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.clients.consumer.internals.ConsumerProtocol;
import org.apache.kafka.common.GroupType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.message.OffsetCommitRequestData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ConsumerGroupHeartbeatResponse;
import org.apache.kafka.common.requests.JoinGroupRequest;
import org.apache.kafka.common.requests.OffsetCommitRequest;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.coordinator.common.runtime.CoordinatorRecord;
import org.apache.kafka.coordinator.group.GroupCoordinatorRecordSerde;
import org.apache.kafka.coordinator.group.generated.OffsetCommitKey;
import org.apache.kafka.coordinator.group.generated.OffsetCommitValue;
import org.apache.kafka.coordinator.group.generated.ShareGroupStatePartitionMetadataKey;
import org.apache.kafka.coordinator.group.generated.ShareGroupStatePartitionMetadataValue;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ConsumerGroupsTest {
    private static KafkaCluster cluster;
    private static Admin admin;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new KafkaCluster(directory, 1, Map.of());
        admin = cluster.admin(Map.of());
    }

    @AfterAll
    static void stop() {
        admin.close();
        cluster.close();
    }

    @ParameterizedTest
    @ValueSource(strings = {"classic", "consumer"})
    @Tag("full")
    void membersSharePartitionsAndContinueAtCommittedOffsets(String protocol) {
        createTopic(admin, protocol, 2);
        TopicPartition partition;
        try (var second = member(protocol, protocol)) {
            try (var first = member(protocol, protocol)) {
                first.subscribe(List.of(protocol));
                second.subscribe(List.of(protocol));
                await(
                        "each has one partition",
                        () -> Stream.of(first, second)
                                        .filter(each -> assignment(each).size() == 1)
                                        .count()
                                == 2);
                var described = get(admin.describeConsumerGroups(List.of(protocol))
                                .all())
                        .values()
                        .iterator()
                        .next();
                assertThat(described.type()).isEqualTo(GroupType.parse(protocol));
                assertThat(described.members()).hasSize(2);
                assertThatThrownBy(() -> get(
                                admin.deleteConsumerGroups(List.of(protocol)).all()))
                        .isInstanceOf(GroupNotEmptyException.class);

                partition = first.assignment().iterator().next();
                produce(partition, "a", "b", "c");
                first.commitSync(Map.of(partition, new OffsetAndMetadata(2, "note")));
            }
            assertThat(KafkaCluster.poll(second, 1))
                    .extracting(record -> record.value())
                    .containsExactly("c");
            assertThat(second.committed(Set.of(partition))).containsEntry(partition, new OffsetAndMetadata(2, "note"));
        }
        assertThat(get(admin.listGroups().all()))
                .extracting(GroupListing::groupId)
                .contains(protocol);
    }

    @Test
    @Tag("full") // each step waits for a heartbeat
    void assignmentFollowsTopicsThatAreCreatedGrownAndDeleted() {
        try (var consumer = member("follower", "consumer")) {
            consumer.subscribe(List.of("later"));
            await(
                    "it has joined",
                    () -> assignment(consumer).isEmpty()
                            && consumer.groupMetadata().generationId() > 0);
            createTopic(admin, "later", 1);
            await("it has the new topic", () -> assignment(consumer).size() == 1);
            get(admin.createPartitions(Map.of("later", NewPartitions.increaseTo(3)))
                    .all());
            await("it has the new partitions", () -> assignment(consumer).size() == 3);
            get(admin.deleteTopics(List.of("later")).all());
            await("it has lost them", () -> assignment(consumer).isEmpty());
        }
    }

    @Test
    @Tag("full") // the coordinator resolves a regular expression at most every ten seconds
    void regularExpressionMatchesLaterLogs() {
        TopicPartition first = createTopic(admin, "match-1", 1);
        try (var consumer = member("regex", "consumer")) {
            consumer.subscribe(new SubscriptionPattern("match-.*"));
            await("it has the first topic", () -> assignment(consumer).equals(Set.of(first)));
            cluster.walnut().createLog("match-2");
            await("it has both", () -> assignment(consumer).equals(Set.of(first, new TopicPartition("match-2", 0))));
        }
    }

    @Test
    @Tag("full") // the first rebalance takes three seconds
    void memberOfTheNewProtocolWaitsForTheFirstRebalanceOfAClassicGroup() throws IOException {
        createTopic(admin, "mixed", 1);
        assertThat(offsets(admin, "mixed")).isEmpty(); // loads the coordinator
        var join = GroupRequests.joinRequest("mixed").data().setProtocolType("consumer");
        join.protocols()
                .iterator()
                .next()
                .setMetadata(Utils.toArray(ConsumerProtocol.serializeSubscription(new Subscription(List.of("mixed")))));
        int port = cluster.port(cluster.leader(), "kafka");
        try (var classic = new RawConnection(port)) {
            classic.send(new JoinGroupRequest(join, (short) 3));
            await(
                    "the group exists",
                    () -> get(admin.listGroups().all()).stream()
                            .anyMatch(group -> group.groupId().equals("mixed")));
            Set<Errors> answers = EnumSet.noneOf(Errors.class);

            await("the new member has joined", () -> {
                answers.add(GroupRequests.errorOf(
                        GroupRequests.call(port, GroupRequests.subscribeRequest("mixed", "mixed"))));
                return answers.contains(Errors.NONE);
            });

            assertThat(answers).isSubsetOf(Errors.COORDINATOR_LOAD_IN_PROGRESS, Errors.NONE);
        }
    }

    @Test
    void groupUsesItsOwnSettings() {
        var interval =
                new AlterConfigOp(new ConfigEntry("consumer.heartbeat.interval.ms", "7000"), AlterConfigOp.OpType.SET);
        get(admin.incrementalAlterConfigs(
                        Map.of(new ConfigResource(ConfigResource.Type.GROUP, "tuned"), List.of(interval)))
                .all());
        assertThat(offsets(admin, "tuned")).isEmpty();
        var response = (ConsumerGroupHeartbeatResponse)
                call(cluster.port(1, "kafka"), GroupRequests.subscribeRequest("tuned", "any"));
        assertThat(response.data().heartbeatIntervalMs()).isEqualTo(7000);
    }

    @Test
    void cursorsFollowOffsetsUntilTheyAreDeleted() {
        TopicPartition partition = createTopic(admin, "copied", 1);
        produce(partition, "a", "b", "c");
        cluster.walnut().leaseCursor("copied/0", "kafka/leased", "another", Duration.ofMinutes(10));
        commit(admin, "leased", partition, 2);
        commit(admin, "plain", partition, 1);
        commit(admin, "any name/", partition, 99);
        String escaped = CursorCopy.cursorName("any name/");
        assertThat(escaped).startsWith("kafka/any_name_-").isNotEqualTo(CursorCopy.cursorName("any/name "));
        await(
                "the cursors exist",
                () -> cluster.walnut()
                        .details("copied/0")
                        .cursors()
                        .equals(Map.of("kafka/leased", 0L, "kafka/plain", 1L, escaped, 3L)));
        assertThat(offsets(admin, "any name/")).containsEntry(partition, 99L);

        get(admin.deleteConsumerGroupOffsets("plain", Set.of(partition)).all());
        get(admin.deleteConsumerGroups(List.of("any name/")).all());
        assertThat(offsets(admin, "plain")).isEmpty();
        await(
                "they are removed",
                () -> cluster.walnut().details("copied/0").cursors().equals(Map.of("kafka/leased", 0L)));
    }

    @Test
    void topicThatIsCreatedAgainHasNoOffsets() {
        TopicPartition partition = createTopic(admin, "again", 1);
        commit(admin, "again", partition, 7);
        get(admin.deleteTopics(List.of("again")).all());
        createTopic(admin, "again", 1);
        assertThat(fetch(cluster, "again", partition, false)).isEqualTo("-1");
        assertThat(offsets(admin, "again")).isEmpty();
    }

    @Test
    void offsetThatWasCommittedAsNoneIsListedOnlyForItsOwnTopic() {
        TopicPartition partition = createTopic(admin, "unset", 1);
        assertThat(offsets(admin, "unset")).isEmpty();
        OffsetCommitRequestData none = commitRequest("unset", "unset", 1, "").data();
        none.topics().getFirst().partitions().getFirst().setCommittedOffset(-1);
        assertThat(errorOf(call(cluster.port(1, "kafka"), new OffsetCommitRequest(none, (short) 8))))
                .isEqualTo(Errors.NONE);
        Supplier<Set<TopicPartition>> listed =
                () -> get(admin.listConsumerGroupOffsets("unset").partitionsToOffsetAndMetadata())
                        .keySet();
        assertThat(listed.get()).containsExactly(partition);
        get(admin.deleteTopics(List.of("unset")).all());
        assertThat(listed.get()).isEmpty();
        createTopic(admin, "unset", 1);
        assertThat(listed.get()).isEmpty();
    }

    @Test
    void commitIsRefusedForEachBadPartition() {
        createTopic(admin, "partly", 1);
        int port = cluster.port(1, "kafka");
        assertThat(offsets(admin, "partly")).isEmpty();
        assertThat(call(port, commitRequest("partly", "partly", 3, "")).errorCounts())
                .isEqualTo(Map.of(Errors.NONE, 1, Errors.UNKNOWN_TOPIC_OR_PARTITION, 2));
        assertThat(errorOf(call(port, commitRequest("partly", Groups.LOG_NAME, 1, ""))))
                .isEqualTo(Errors.UNKNOWN_TOPIC_OR_PARTITION);
        assertThat(errorOf(call(port, commitRequest("partly", "partly", 1, "x".repeat(4097)))))
                .isEqualTo(Errors.OFFSET_METADATA_TOO_LARGE);
    }

    @Test
    void commitThatExceedsABatchIsRefusedAsAWhole() {
        createTopic(admin, "large", 150);
        String group = "g".repeat(30_000);
        assertThat(offsets(admin, group)).isEmpty();
        assertThat(call(cluster.port(1, "kafka"), commitRequest(group, "large", 150, ""))
                        .errorCounts())
                .isEqualTo(Map.of(Errors.INVALID_COMMIT_OFFSET_SIZE, 150));
        assertThat(offsets(admin, group)).isEmpty();
    }

    @Test
    void offsetsOfABackupApplyUnderAnotherClusterId() {
        TopicPartition partition = createTopic(admin, "restored", 1);
        assertThat(offsets(admin, "restored")).isEmpty();
        var topicIdThere = new Uuid(42, cluster.walnut().describe("restored/0").id());
        loadOffset("restored", topicIdThere);

        assertThat(fetch(cluster, "restored", partition, true)).isEqualTo("8");
    }

    @Test
    void offsetsOfABackupApplyToATopicThatIsUndeletedLater() {
        TopicPartition partition = createTopic(admin, "returning", 1);
        assertThat(offsets(admin, "returning")).isEmpty();
        var topicIdThere = new Uuid(42, cluster.walnut().describe("returning/0").id());
        cluster.walnut().partitioned("returning").delete();
        loadOffset("returning", topicIdThere);
        assertThat(offsets(admin, "returning"))
                .as("after the next coordinator has loaded them")
                .isEmpty();

        cluster.walnut().undelete(cluster.walnut().listDeleted("returning").getFirst(), "returning");
        assertThat(fetch(cluster, "returning", partition, true)).isEqualTo("8");
    }

    @Test
    void anOffsetSkipsNoRecordOfAPartitionThatWasCreatedAgain() {
        TopicPartition first = createTopic(admin, "regrown", 2);
        var last = new TopicPartition("regrown", 1);
        var topicId = new Uuid(42, cluster.walnut().describe("regrown/0").id());
        commit(admin, "regrown", first, 3);
        commit(admin, "regrown", last, 5);
        load(
                new OffsetCommitKey().setGroup("of-0.5.0").setTopic("regrown").setPartition(1),
                new ApiMessageAndVersion(new OffsetCommitValue().setOffset(8).setTopicId(topicId), (short) 4));
        deletePartition("regrown/1");
        cluster.walnut().undelete(cluster.walnut().listDeleted("regrown/1").getFirst(), "regrown/1");
        assertThat(fetch(cluster, "regrown", last, true)).isEqualTo("5");
        assertThat(fetch(cluster, "of-0.5.0", last, true)).isEqualTo("8");

        deletePartition("regrown/1");
        get(admin.createPartitions(Map.of("regrown", NewPartitions.increaseTo(2)))
                .all());
        assertThat(offsets(admin, "regrown")).isEqualTo(Map.of(first, 3L, last, 0L));
        await(() -> cluster.walnut().cursor("regrown/1", "kafka/regrown").isPresent());
        loadOffset("unrelated", topicId);
        assertThat(fetch(cluster, "of-0.5.0", last, true)).isEqualTo("0");
        assertThat(fetch(cluster, "regrown", last, true))
                .as("in the next coordinator")
                .isEqualTo("0");
        assertThat(cluster.walnut().groups().describe("kafka/regrown").positions())
                .extracting(position -> position.offset())
                .containsExactly(3L, 0L);

        commit(admin, "regrown", last, 2);
        assertThat(fetch(cluster, "regrown", last, true)).isEqualTo("2");
        loadOffset("unrelated", topicId);
        assertThat(fetch(cluster, "regrown", last, true))
                .as("in the next coordinator")
                .isEqualTo("2");
    }

    @ParameterizedTest
    @ValueSource(strings = {"classic", "consumer"})
    @Tag("full")
    void aTopicDoesNotShrinkUnderItsConsumers(String protocol) {
        String topic = "shrinking-" + protocol;
        createTopic(admin, topic, 2);
        try (var consumer = member(topic, protocol)) {
            consumer.subscribe(List.of(topic));
            await("it has both partitions", () -> assignment(consumer).size() == 2);
            assertThatThrownBy(() -> deletePartition(topic + "/1")).hasMessageContaining("has live members");
        }
        deletePartition(topic + "/1");
        try (var consumer = member(topic, protocol)) {
            consumer.subscribe(List.of(topic));
            await("it has the first partition", () -> assignment(consumer).size() == 1);
        }
    }

    @Test
    void aShareGroupOfABackupIsDeletedWithItsQueue() throws Exception {
        createTopic(admin, "shared", 1);
        assertThat(offsets(admin, "shared")).isEmpty();
        cluster.walnut().queue("shared", "share/workers").create(QueueSettings.DEFAULTS.withoutDeadLetters());
        var topicThere = new ShareGroupStatePartitionMetadataValue.TopicPartitionsInfo()
                .setTopicId(new Uuid(42, cluster.walnut().describe("shared/0").id()))
                .setTopicName("shared")
                .setPartitions(List.of(0));
        load(
                new ShareGroupStatePartitionMetadataKey().setGroupId("workers"),
                new ApiMessageAndVersion(
                        new ShareGroupStatePartitionMetadataValue().setInitializedTopics(List.of(topicThere)),
                        (short) 0));

        admin.deleteShareGroups(List.of("workers")).all().get();
        assertThat(cluster.walnut().cursors("shared/0")).isEmpty();
    }

    /** The group has the name of the topic. */
    @Test
    void aTransactionThatCommitsLaterDoesNotTieANewerOffsetToAnOldLog() {
        createTopic(admin, "overtaken", 2);
        var last = new TopicPartition("overtaken", 1);
        try (var producer = GroupRequests.producer(cluster, "overtaken", 600_000)) {
            GroupRequests.begin(producer, last, 5);
            get(admin.deleteTopics(List.of("overtaken")).all());
            createTopic(admin, "overtaken", 2);
            commit(admin, "overtaken", last, 2);
            producer.commitTransaction();
        }
        await(() -> fetch(cluster, "overtaken", last, true).matches("[0-9]+"));
        assertThat(fetch(cluster, "overtaken", last, true)).isEqualTo("2");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void thePurgeOfATopicSparesTheOffsetOfALaterOneWithItsName(boolean laterOneIsPending) {
        String name = "purged-" + laterOneIsPending;
        TopicPartition partition = createTopic(admin, name, 1);
        commit(admin, name, partition, 1);
        TopicPartition witness = createTopic(admin, name + "-witness", 1);
        commit(admin, name, witness, 1);
        try (var producer = GroupRequests.producer(cluster, name, 600_000)) {
            if (!laterOneIsPending) {
                GroupRequests.begin(producer, partition, 5);
            }
            get(admin.deleteTopics(List.of(name, witness.topic())).all());
            createTopic(admin, name, 1);
            if (laterOneIsPending) {
                GroupRequests.begin(producer, partition, 2);
            } else {
                commit(admin, name, partition, 2);
            }
            long end = cluster.walnut().describe(Groups.LOG_NAME).endOffset();
            cluster.walnut().listDeleted(name).stream()
                    .sorted(Comparator.comparing(deleted -> deleted.name()))
                    .forEach(cluster.walnut()::purge);
            await(() ->
                    cluster.walnut().describe(Groups.LOG_NAME).endOffset() > end); // the witness has lost its offset
            producer.commitTransaction();
        }
        await(() -> fetch(cluster, name, partition, true).matches("-?[0-9]+"));
        assertThat(fetch(cluster, name, partition, true)).isEqualTo("2");
    }

    private static void deletePartition(String log) {
        cluster.walnut()
                .admin()
                .call(
                        LogServiceGrpc.getDeleteLogMethod(),
                        DeleteLogRequest.newBuilder()
                                .setName(log)
                                .setForce(true)
                                .build());
    }

    private static void loadOffset(String topic, Uuid topicId) {
        load(
                new OffsetCommitKey().setGroup(topic).setTopic(topic),
                new ApiMessageAndVersion(new OffsetCommitValue().setOffset(8).setTopicId(topicId), (short) 4));
    }

    /** Appends a record to the group log, and fences the coordinator, so that the next one loads it. */
    private static void load(ApiMessage key, ApiMessageAndVersion value) {
        var record = CoordinatorRecord.record(key, value);
        var serde = new GroupCoordinatorRecordSerde();
        long epoch = cluster.walnut().details(Groups.LOG_NAME).writerEpoch() + 1;
        cluster.walnut()
                .append(
                        Groups.LOG_NAME,
                        AppendCondition.writerEpoch(epoch),
                        Record.of(serde.serializeKey(record), serde.serializeValue(record)));
    }

    @Test
    void fencedCoordinatorLoadsTheCompactedLogAgain() {
        TopicPartition partition = createTopic(admin, "fenced", 1);
        IntStream.rangeClosed(1, 20).forEach(offset -> commit(admin, "fenced", partition, offset));
        var compacted = cluster.walnut().compact(Groups.LOG_NAME);
        assertThat(compacted.compactedRecords()).isGreaterThanOrEqualTo(19);

        cluster.walnut().fence(Groups.LOG_NAME, compacted.writerEpoch() + 1);
        commit(admin, "fenced-too", partition, 5);
        assertThat(cluster.walnut().details(Groups.LOG_NAME).writerEpoch()).isGreaterThan(compacted.writerEpoch() + 1);
        assertThat(offsets(admin, "fenced")).containsEntry(partition, 20L);
        assertThat(offsets(admin, "fenced-too")).containsEntry(partition, 5L);
    }

    private static KafkaConsumer<String, String> member(String group, String protocol) {
        Map<String, Object> settings = new HashMap<>(Map.of(
                "group.id",
                group,
                "group.protocol",
                protocol,
                "enable.auto.commit",
                false,
                "allow.auto.create.topics",
                false));
        if (protocol.equals("classic")) {
            settings.put("heartbeat.interval.ms", 100);
        }
        return cluster.consumer(settings);
    }

    private static Set<TopicPartition> assignment(KafkaConsumer<String, String> consumer) {
        assertThat(consumer.poll(Duration.ofMillis(20))).isEmpty();
        return consumer.assignment();
    }

    private static void produce(TopicPartition partition, String... values) {
        for (String value : values) {
            cluster.walnut()
                    .append(
                            Topics.partitionLog(partition.topic(), partition.partition()),
                            Record.of(value.getBytes(StandardCharsets.UTF_8)));
        }
    }
}
