package io.walnut.node.kafka.group;

import static io.walnut.node.kafka.group.GroupRequests.begin;
import static io.walnut.node.kafka.group.GroupRequests.call;
import static io.walnut.node.kafka.group.GroupRequests.commit;
import static io.walnut.node.kafka.group.GroupRequests.createTopic;
import static io.walnut.node.kafka.group.GroupRequests.errorOf;
import static io.walnut.node.kafka.group.GroupRequests.fetch;
import static io.walnut.node.kafka.group.GroupRequests.fetchRequest;
import static io.walnut.node.kafka.group.GroupRequests.get;
import static io.walnut.node.kafka.group.GroupRequests.producer;
import static io.walnut.node.kafka.group.GroupRequests.readCommitted;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.CursorMove;
import io.walnut.client.Record;
import io.walnut.node.kafka.KafkaCluster;
import io.walnut.node.kafka.RawConnection;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.StreamSupport;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.OffsetFetchRequest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("full")
class GroupFailoverTest {
    private static KafkaCluster cluster;
    private static Admin admin;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new KafkaCluster(directory, 3, Map.of());
        admin = cluster.admin(Map.of());
    }

    @AfterAll
    static void stop() {
        admin.close();
        cluster.close();
    }

    @ParameterizedTest
    @ValueSource(strings = {"classic", "consumer"})
    void memberKeepsItsGenerationAndOffsets(String protocol) throws Exception {
        TopicPartition partition = createTopic(admin, protocol, 1);
        try (var consumer = cluster.consumer(
                Map.of("group.id", protocol, "group.protocol", protocol, "enable.auto.commit", false))) {
            consumer.subscribe(List.of(protocol));
            await(
                    "it has the partition",
                    () -> consumer.poll(Duration.ofMillis(20)).isEmpty()
                            && !consumer.assignment().isEmpty());
            consumer.commitSync(Map.of(partition, new OffsetAndMetadata(1)));
            ConsumerGroupMetadata before = consumer.groupMetadata();

            replaceLeader();
            assertThat(fetch(cluster, protocol, partition, false)).isEqualTo("1");
            consumer.commitSync(Map.of(partition, new OffsetAndMetadata(2)));
            assertThat(consumer.groupMetadata()).isEqualTo(before);
            assertThat(get(admin.listGroups().all()))
                    .extracting(GroupListing::groupId)
                    .containsOnlyOnce(protocol);
        }
    }

    @Test
    void openTransactionsSurviveCompactionAndLeaderChanges() throws Exception {
        TopicPartition kept = createTopic(admin, "kept", 1);
        TopicPartition dropped = createTopic(admin, "dropped", 1);
        commit(admin, "dropped", dropped, 1);
        try (var committing = producer(cluster, "kept", 600_000);
                var aborting = producer(cluster, "dropped", 600_000)) {
            begin(aborting, dropped, 2);
            begin(committing, kept, 2);
            cluster.walnut().compact(Groups.LOG_NAME);
            replaceLeader();
            assertThat(fetch(cluster, "kept", kept, true)).isEqualTo("UNSTABLE_OFFSET_COMMIT");
            assertThat(fetch(cluster, "dropped", dropped, false)).isEqualTo("1");

            // These offsets lie behind those of the open transaction in the log.
            committing.commitTransaction();
            assertThat(fetch(cluster, "kept", kept, true)).isEqualTo("2");
            begin(committing, kept, 3);

            // Both end before the next leader has loaded its coordinator.
            replaceLeader();
            committing.commitTransaction();
            aborting.abortTransaction();
        }
        cluster.walnut().compact(Groups.LOG_NAME);
        assertThat(fetch(cluster, "kept", kept, true)).isEqualTo("3");
        assertThat(fetch(cluster, "dropped", dropped, true)).isEqualTo("1");
        assertThat(readCommitted(cluster, kept, 2)).containsExactly("2", "3");
    }

    @Test
    void eachStepOfATransactionCanGoToAnotherLeaderOnANewConnection() throws Exception {
        TopicPartition partition = createTopic(admin, "steps", 1);
        commit(admin, "steps", partition, 1);
        GroupRequests.RawProducer producer;
        try (var connection = new RawConnection(cluster.port(cluster.leader(), "kafka"))) {
            producer = GroupRequests.RawProducer.init(connection, "steps");
            GroupRequests.expect(connection, producer.addOffsets("steps"), Errors.NONE);
        }
        List<String> offsetsBefore = new ArrayList<>();
        for (AbstractRequest step :
                List.of(producer.commitOffset("steps", partition, 2), producer.end(true, 3), producer.end(true, 3))) {
            replaceLeader();
            offsetsBefore.add(fetch(cluster, "steps", partition, true));
            int port = cluster.port(cluster.leader(), "kafka");
            try (var possiblyGivenUp = new RawConnection(port)) {
                GroupRequests.expect(possiblyGivenUp, step, Errors.COORDINATOR_LOAD_IN_PROGRESS);
            }
            assertThat(errorOf(call(port, step))).isEqualTo(Errors.NONE);
        }
        assertThat(offsetsBefore).containsExactly("1", "UNSTABLE_OFFSET_COMMIT", "2");
    }

    @Test
    void newLeaderRefusesAnyNumberOfDelayedRequests() throws Exception {
        TopicPartition partition = createTopic(admin, "late", 1);
        commit(admin, "late", partition, 1);
        GroupRequests.RawProducer producer;
        try (var connection = new RawConnection(cluster.port(cluster.leader(), "kafka"))) {
            producer = GroupRequests.RawProducer.init(connection, "late");
            GroupRequests.expect(connection, producer.addOffsets("late"), Errors.NONE);
            GroupRequests.expect(connection, producer.commitOffset("late", partition, 3), Errors.NONE);
        }
        replaceLeader();
        assertThat(fetch(cluster, "late", partition, false)).isEqualTo("1");
        int port = cluster.port(cluster.leader(), "kafka");
        List<AbstractRequest> delayed = List.of(
                producer.end(false, 3),
                producer.end(false, 3),
                producer.addPartitions(partition),
                producer.produce("late", 0, "old"),
                producer.commitOffset("late", partition, 2),
                producer.end(true, 3));
        List<RawConnection> givenUp = new ArrayList<>();
        while (givenUp.size() < delayed.size()) {
            givenUp.add(new RawConnection(port));
            GroupRequests.expect(givenUp.getLast(), GroupRequests.fetchRequest("late", partition, false), Errors.NONE);
        }
        for (AbstractRequest request : delayed) {
            try (RawConnection connection = givenUp.removeFirst()) {
                GroupRequests.expect(
                        connection,
                        request,
                        request.apiKey() == ApiKeys.PRODUCE
                                ? Errors.NOT_ENOUGH_REPLICAS
                                : Errors.COORDINATOR_LOAD_IN_PROGRESS);
            }
        }
        assertThat(errorOf(call(port, producer.end(true, 3)))).isEqualTo(Errors.NONE);
        assertThat(fetch(cluster, "late", partition, true)).isEqualTo("3");
    }

    @Test
    void batchOfAnUnknownProducerWaitsForOneThatWentToAnotherNode() throws Exception {
        TopicPartition partition = createTopic(admin, "unknown", 1);
        try (var connection = new RawConnection(cluster.port(cluster.leader(), "kafka"))) {
            var producer = GroupRequests.RawProducer.init(connection, "unknown");
            GroupRequests.expect(connection, producer.addPartitions(partition), Errors.NONE);
            GroupRequests.expect(connection, producer.produce("unknown", 6, "6"), Errors.NOT_ENOUGH_REPLICAS);
            GroupRequests.expect(connection, producer.produce("unknown", 5, "5"), Errors.NOT_ENOUGH_REPLICAS);
            GroupRequests.expect(connection, producer.produce("unknown", 5, "5"), Errors.NONE);
            GroupRequests.expect(connection, producer.produce("unknown", 6, "6"), Errors.NONE);
            GroupRequests.expect(connection, producer.end(true, 3), Errors.NONE);
        }
        assertThat(readCommitted(cluster, partition, 2)).containsExactly("5", "6");
    }

    @Test
    void nextCoordinatorDeletesTheOffsetsOfATopicThatItNeverSaw() throws Exception {
        TopicPartition partition = createTopic(admin, "unseen", 1);
        commit(admin, "unseen", partition, 7);
        replaceLeader();
        cluster.walnut().delete("unseen/0");
        cluster.walnut().createLog("unseen/0");

        assertThat(fetch(cluster, "unseen", partition, true)).isEqualTo("-1");
        cluster.walnut().listDeleted("unseen").forEach(cluster.walnut()::purge);
        await("the log has the delete", () -> {
            try (var reader = cluster.walnut().read(Groups.LOG_NAME, 0)) {
                return StreamSupport.stream(reader.spliterator(), false)
                        .anyMatch(record -> record.isDelete()
                                && new String(record.key().orElseThrow(), StandardCharsets.ISO_8859_1)
                                        .contains("unseen"));
            }
        });
    }

    @Test
    void nextLeaderReportsTheLagOfDeadGroupsWithoutARequestAndBeyondTheLimitOfCursors() throws Exception {
        TopicPartition partition = createTopic(admin, "lagging", 1);
        String log = "lagging/0";
        for (int i = 0; i < 5; i++) {
            cluster.walnut().append(log, Record.of(new byte[1]));
        }
        commit(admin, "copied", partition, 3);
        await(
                "the offset is copied",
                () -> cluster.walnut().cursor(log, "kafka/copied").isPresent());
        cluster.walnut()
                .appendAll(
                        List.of(),
                        IntStream.range(1, 500)
                                .mapToObj(i -> CursorMove.of(log, "other-" + i, -1, 5))
                                .toArray(CursorMove[]::new));
        commit(admin, "without \"room\"", partition, 1);
        // As if the leader had died between a commit and its copy.
        cluster.walnut().commitCursor(log, "kafka/copied", 0);

        replaceLeader();

        await("both groups have their lag", () -> lagOf("copied") == 2 && lagOf("without \"room\"") == 4);
        assertThat(cluster.walnut().cursors(log)).hasSize(500);
        get(admin.deleteConsumerGroups(List.of("copied", "without \"room\"")).all());
        await("deleted groups have no series", () -> lagOf("copied") == -1 && lagOf("without \"room\"") == -1);
    }

    private static double lagOf(String group) {
        return cluster.findMetric(
                        cluster.leader(),
                        "walnut_cursor_lag_records{cursor=\"" + CursorCopy.cursorName(group) + "\",log=\"lagging/0\"}")
                .orElse(-1);
    }

    @Test
    void onlyALeaderWithAMajorityAnswersWithOffsets() throws Exception {
        TopicPartition partition = createTopic(admin, "majority", 1);
        commit(admin, "majority", partition, 1);
        int leader = cluster.leader();
        List<Integer> followers = List.of(leader % 3 + 1, (leader + 1) % 3 + 1);
        OffsetFetchRequest request = fetchRequest("majority", partition, false);
        assertThat(errorOf(call(cluster.port(followers.getFirst(), "kafka"), request)))
                .isEqualTo(Errors.NOT_COORDINATOR);

        followers.forEach(cluster::stop);
        try {
            assertThat(errorOf(call(cluster.port(leader, "kafka"), request)))
                    .isIn(Errors.NOT_COORDINATOR, Errors.COORDINATOR_NOT_AVAILABLE);
            await("its coordinator has stopped", () -> cluster.metric(leader, "walnut_kafka_groups_heap_bytes") == 0);
        } finally {
            for (int follower : followers) {
                cluster.start(follower);
            }
            cluster.awaitReady();
        }
        assertThat(fetch(cluster, "majority", partition, false)).isEqualTo("1");
    }

    private static void replaceLeader() throws Exception {
        int old = cluster.leader();
        cluster.stop(old);
        assertThat(cluster.leader()).isNotEqualTo(old);
        cluster.start(old);
        cluster.awaitReady();
    }
}
