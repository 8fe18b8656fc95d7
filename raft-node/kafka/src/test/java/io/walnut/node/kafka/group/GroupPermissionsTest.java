package io.walnut.node.kafka.group;

import static io.walnut.node.kafka.group.GroupRequests.commit;
import static io.walnut.node.kafka.group.GroupRequests.commitRequest;
import static io.walnut.node.kafka.group.GroupRequests.createTopic;
import static io.walnut.node.kafka.group.GroupRequests.expect;
import static io.walnut.node.kafka.group.GroupRequests.fetchRequest;
import static io.walnut.node.kafka.group.GroupRequests.get;
import static io.walnut.node.kafka.group.GroupRequests.initRequest;
import static io.walnut.node.kafka.group.GroupRequests.joinRequest;
import static io.walnut.node.kafka.group.GroupRequests.offsets;
import static io.walnut.node.kafka.group.GroupRequests.producer;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.linesOf;

import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.kafka.RawConnection;
import io.walnut.node.kafka.group.GroupRequests.RawProducer;
import io.walnut.node.net.FreePorts;
import io.walnut.node.security.SecureCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.message.AlterShareGroupOffsetsRequestData;
import org.apache.kafka.common.message.ConsumerGroupDescribeRequestData;
import org.apache.kafka.common.message.DeleteGroupsRequestData;
import org.apache.kafka.common.message.DeleteShareGroupOffsetsRequestData;
import org.apache.kafka.common.message.DescribeGroupsRequestData;
import org.apache.kafka.common.message.DescribeShareGroupOffsetsRequestData;
import org.apache.kafka.common.message.DescribeTransactionsRequestData;
import org.apache.kafka.common.message.FindCoordinatorRequestData;
import org.apache.kafka.common.message.HeartbeatRequestData;
import org.apache.kafka.common.message.LeaveGroupRequestData.MemberIdentity;
import org.apache.kafka.common.message.OffsetDeleteRequestData;
import org.apache.kafka.common.message.ShareAcknowledgeRequestData;
import org.apache.kafka.common.message.ShareFetchRequestData;
import org.apache.kafka.common.message.ShareGroupDescribeRequestData;
import org.apache.kafka.common.message.ShareGroupHeartbeatRequestData;
import org.apache.kafka.common.message.SyncGroupRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AlterShareGroupOffsetsRequest;
import org.apache.kafka.common.requests.ConsumerGroupDescribeRequest;
import org.apache.kafka.common.requests.DeleteGroupsRequest;
import org.apache.kafka.common.requests.DeleteShareGroupOffsetsRequest;
import org.apache.kafka.common.requests.DescribeGroupsRequest;
import org.apache.kafka.common.requests.DescribeShareGroupOffsetsRequest;
import org.apache.kafka.common.requests.DescribeTransactionsRequest;
import org.apache.kafka.common.requests.FindCoordinatorRequest;
import org.apache.kafka.common.requests.HeartbeatRequest;
import org.apache.kafka.common.requests.LeaveGroupRequest;
import org.apache.kafka.common.requests.OffsetDeleteRequest;
import org.apache.kafka.common.requests.ShareAcknowledgeRequest;
import org.apache.kafka.common.requests.ShareFetchRequest;
import org.apache.kafka.common.requests.ShareGroupDescribeRequest;
import org.apache.kafka.common.requests.ShareGroupHeartbeatRequest;
import org.apache.kafka.common.requests.SyncGroupRequest;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class GroupPermissionsTest {
    private static final TopicPartition ORDERS = new TopicPartition("orders", 0);
    private static final TopicPartition SECRET = new TopicPartition("secret", 0);

    private static SecureCluster cluster;
    private static Path audit;
    private static int port;
    private static Admin root;
    private static Admin app;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new SecureCluster(directory, 1, """
                rights:
                  - {who: "client:app", logs: "orders/*", verbs: [read, append, consume]}
                  - {who: "client:app", logs: "_kafka/groups/app/*", verbs: [consume]}
                  - {who: "client:app", logs: "_kafka/groups/watched", verbs: [read]}
                  - {who: "client:app", logs: "_kafka/transactions/app", verbs: [append]}
                """);
        port = FreePorts.onLoopback(1).getFirst();
        audit = directory.resolve("groups-audit.log");
        cluster.start(1, Map.of("kafka.port", "" + port, "audit.file", audit.toString()));
        root = Admin.create(settings("admin:root"));
        app = Admin.create(settings("client:app"));
        createTopic(root, "orders", 1);
        createTopic(root, "secret", 1);
        commit(root, "other", ORDERS, 1);
    }

    @AfterAll
    static void stop() {
        app.close();
        root.close();
        cluster.close();
    }

    @Test
    void everyRequestNeedsAPermissionOnItsGroup() throws Exception {
        List<String> other = List.of("other");
        try (var connection = connect()) {
            RawProducer producer = RawProducer.init(connection, "app");
            for (AbstractRequest request : List.of(
                    new FindCoordinatorRequest.Builder(new FindCoordinatorRequestData().setKey("other"))
                            .build((short) 2),
                    joinRequest("other"),
                    joinRequest("watched"),
                    new SyncGroupRequest.Builder(new SyncGroupRequestData().setGroupId("other")).build(),
                    new HeartbeatRequest.Builder(new HeartbeatRequestData().setGroupId("other")).build(),
                    new LeaveGroupRequest.Builder("other", List.of(new MemberIdentity())).build(),
                    GroupRequests.subscribeRequest("other", "orders"),
                    commitRequest("watched", "orders", 1, ""),
                    fetchRequest("other", ORDERS, false),
                    new DescribeGroupsRequest.Builder(new DescribeGroupsRequestData().setGroups(other)).build(),
                    new ConsumerGroupDescribeRequest.Builder(new ConsumerGroupDescribeRequestData().setGroupIds(other))
                            .build((short) 1),
                    new DeleteGroupsRequest.Builder(new DeleteGroupsRequestData().setGroupsNames(List.of("watched")))
                            .build((short) 2),
                    new OffsetDeleteRequest.Builder(new OffsetDeleteRequestData().setGroupId("watched"))
                            .build((short) 0),
                    new ShareGroupHeartbeatRequest.Builder(new ShareGroupHeartbeatRequestData().setGroupId("watched"))
                            .build(),
                    new ShareGroupDescribeRequest.Builder(new ShareGroupDescribeRequestData().setGroupIds(other))
                            .build(),
                    new ShareFetchRequest.Builder(new ShareFetchRequestData()
                                    .setGroupId("watched")
                                    .setMemberId("m"))
                            .build(),
                    new ShareAcknowledgeRequest.Builder(new ShareAcknowledgeRequestData()
                                    .setGroupId("watched")
                                    .setMemberId("m"))
                            .build(),
                    new DescribeShareGroupOffsetsRequest.Builder(new DescribeShareGroupOffsetsRequestData()
                                    .setGroups(List.of(
                                            new DescribeShareGroupOffsetsRequestData
                                                            .DescribeShareGroupOffsetsRequestGroup()
                                                    .setGroupId("other"))))
                            .build(),
                    new AlterShareGroupOffsetsRequest.Builder(
                                    new AlterShareGroupOffsetsRequestData().setGroupId("watched"))
                            .build(),
                    new DeleteShareGroupOffsetsRequest.Builder(
                                    new DeleteShareGroupOffsetsRequestData().setGroupId("watched"))
                            .build(),
                    producer.addOffsets("watched"),
                    producer.commitOffset("watched", ORDERS, 2))) {
                expect(connection, request, Errors.GROUP_AUTHORIZATION_FAILED);
            }
        }
    }

    @Test
    void everyRequestNeedsAPermissionOnItsTopics() throws Exception {
        commit(root, "app/topics", SECRET, 1);
        try (var connection = connect()) {
            RawProducer producer = RawProducer.init(connection, "app");
            expect(connection, producer.addOffsets("app/topics"), Errors.NONE);
            expect(connection, producer.commitOffset("app/topics", ORDERS, 2), Errors.NONE);
            for (AbstractRequest request : List.of(
                    GroupRequests.subscribeRequest("app/topics", "secret"),
                    new ShareGroupHeartbeatRequest.Builder(new ShareGroupHeartbeatRequestData()
                                    .setGroupId("app/share")
                                    .setMemberId("m")
                                    .setSubscribedTopicNames(List.of("secret")))
                            .build(),
                    shareFetch("secret"),
                    commitRequest("app/topics", "secret", 1, ""),
                    commitRequest("app/topics", "missing", 1, ""),
                    fetchRequest("app/topics", SECRET, false),
                    producer.addPartitions(SECRET),
                    producer.commitOffset("app/topics", SECRET, 2))) {
                expect(connection, request, Errors.TOPIC_AUTHORIZATION_FAILED);
            }
            expect(connection, producer.end(true, 3), Errors.NONE);
        }
        assertThatThrownBy(() -> get(app.deleteConsumerGroupOffsets("app/topics", Set.of(SECRET))
                        .all()))
                .isInstanceOf(TopicAuthorizationException.class);
        assertThat(offsets(root, "app/topics")).isEqualTo(Map.of(ORDERS, 2L, SECRET, 1L));
    }

    private static AbstractRequest shareFetch(String topic) {
        var wanted = new ShareFetchRequestData.FetchTopic()
                .setTopicId(Objects.requireNonNull(
                                get(root.describeTopics(List.of(topic)).allTopicNames())
                                        .get(topic))
                        .topicId());
        wanted.partitions().add(new ShareFetchRequestData.FetchPartition());
        var request = new ShareFetchRequestData()
                .setGroupId("app/share")
                .setMemberId("m")
                .setMaxRecords(1);
        request.topics().add(wanted);
        return new ShareFetchRequest.Builder(request).build();
    }

    @Test
    void aQueueNeedsPermissionsOnItsShareGroupItsDeadLettersAndItsResults() throws Exception {
        try (Walnut admin = cluster.client(cluster.issue("admin:root")).build();
                Walnut client = cluster.client(cluster.issue("client:app")).build()) {
            admin.queue("orders", "share/watched").create();
            JobQueue theirs = client.queue("orders", "share/watched");
            JobQueue own = client.queue("orders", "own");
            admin.queue("orders", "own").create();
            admin.append("orders/0", Record.of(new byte[1]));
            Job job = own.take(1, Duration.ZERO).getFirst();
            for (ThrowingCallable call : List.<ThrowingCallable>of(
                    () -> theirs.take(1, Duration.ZERO),
                    theirs::delete,
                    () -> client.removeCursor("orders/0", "share/watched"),
                    () -> own.create(QueueSettings.DEFAULTS.withDeadLetterLog("secret")),
                    () -> own.ack(job, LogAppend.to("secret/0", Record.of(new byte[1]))))) {
                assertThatThrownBy(call).isInstanceOf(WalnutException.PermissionDenied.class);
            }
            own.ack(job);
        }
    }

    @Test
    void everyRequestNeedsAPermissionOnItsTransactionalId() throws Exception {
        var producer = new RawProducer("other", 1, (short) 0);
        try (var connection = connect()) {
            for (AbstractRequest request : List.of(
                    initRequest("other", 60_000),
                    producer.addPartitions(ORDERS),
                    producer.addOffsets("app/any"),
                    producer.commitOffset("app/any", ORDERS, 1),
                    producer.end(true, 3),
                    new DescribeTransactionsRequest.Builder(
                                    new DescribeTransactionsRequestData().setTransactionalIds(List.of("other")))
                            .build((short) 0))) {
                expect(connection, request, Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
            }
        }
    }

    @Test
    void listsLeaveOutWhatTheCallerMayNotSee() {
        commit(root, "watched", ORDERS, 1);
        commit(root, "watched", SECRET, 1);
        assertThat(offsets(app, "watched")).containsOnlyKeys(ORDERS);
        assertThat(get(app.listGroups().all()))
                .extracting(GroupListing::groupId)
                .contains("watched")
                .doesNotContain("other");
    }

    @Test
    void regularExpressionMatchesOnlyVisibleTopics() throws Exception {
        Map<String, Object> settings = new HashMap<>(settings("client:app"));
        settings.putAll(Map.of("group.id", "app/regex", "group.protocol", "consumer"));
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(new SubscriptionPattern(".*"));
            await(
                    "it has partitions",
                    () -> consumer.poll(Duration.ofMillis(20)).isEmpty()
                            && !consumer.assignment().isEmpty());
            assertThat(get(root.describeConsumerGroups(List.of("app/regex")).all())
                            .values()
                            .iterator()
                            .next()
                            .members())
                    .flatExtracting(
                            member -> member.targetAssignment().orElseThrow().topicPartitions())
                    .containsExactly(ORDERS);
        }
    }

    @Test
    void deletionsAreAudited() {
        commit(app, "app/audited", ORDERS, 1);
        get(app.deleteConsumerGroupOffsets("app/audited", Set.of(ORDERS)).all());
        get(app.deleteConsumerGroups(List.of("app/audited")).all());
        Supplier<List<String>> lines = () -> linesOf(audit).stream()
                .filter(line -> line.contains("_kafka/groups/app/audited"))
                .toList();
        await("both are written", () -> lines.get().size() == 2);
        assertThat(lines.get().getFirst()).contains("client:app", "OffsetDelete", "orders/0", "ok");
        assertThat(lines.get().getLast()).contains("client:app", "DeleteGroups", "ok");
    }

    private static RawConnection connect() throws Exception {
        return new RawConnection(
                cluster.context(cluster.issue("client:app")).getSocketFactory().createSocket("127.0.0.1", port));
    }

    private static Map<String, Object> settings(String who) throws IOException {
        Path identity = cluster.issue(who);
        return Map.of(
                "bootstrap.servers",
                "127.0.0.1:" + port,
                "security.protocol",
                "SSL",
                "ssl.truststore.type",
                "PEM",
                "ssl.truststore.location",
                identity.resolve("ca.crt").toString(),
                "ssl.keystore.type",
                "PEM",
                "ssl.keystore.key",
                Files.readString(identity.resolve("tls.key")),
                "ssl.keystore.certificate.chain",
                Files.readString(identity.resolve("tls.crt")));
    }
}
