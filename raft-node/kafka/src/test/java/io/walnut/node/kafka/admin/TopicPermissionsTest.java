package io.walnut.node.kafka.admin;

import static io.walnut.node.kafka.admin.TopicAdminTest.assertFails;
import static io.walnut.node.kafka.admin.TopicAdminTest.metadata;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.Walnut;
import io.walnut.node.kafka.RawConnection;
import io.walnut.node.net.FreePorts;
import io.walnut.node.security.SecureCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.DescribeTopicsOptions;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicCollection;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.ClusterAuthorizationException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.errors.UnknownTopicIdException;
import org.apache.kafka.common.protocol.Errors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class TopicPermissionsTest {
    @TempDir
    static Path directory;

    private static SecureCluster cluster;
    private static List<Integer> ports;
    private static Walnut root;

    @BeforeAll
    static void start() throws Exception {
        cluster = new SecureCluster(directory, 3, """
                rights:
                  - {who: "client:owner", logs: "shop*", verbs: [create, alter, trim, delete]}
                  - {who: "client:reader", logs: "shop*", verbs: [read]}
                  - {who: "client:partial", logs: "shop/0", verbs: [create, alter, delete]}
                  - {who: "client:partial", logs: "half/0", verbs: [create]}
                """);
        ports = FreePorts.onLoopback(3);
        for (int n = 1; n <= 3; n++) {
            cluster.start(
                    n,
                    Map.of(
                            "kafka.port",
                            "" + ports.get(n - 1),
                            "kafka.auto-create",
                            "true",
                            "raft.election-timeout",
                            "3s",
                            "audit.file",
                            auditFile(n).toString()));
        }
        root = cluster.client(cluster.issue("admin:root")).build();
        List.of("shop/0", "shop/1", "secret/0").forEach(root::createLog);
    }

    @AfterAll
    static void stop() {
        root.close();
        cluster.close();
    }

    @Test
    void callerSeesOnlyItsTopicsAndCannotTellWhichOthersExist() throws Exception {
        try (Admin reader = admin("client:reader");
                Admin operator = admin("admin:root")) {
            assertThat(reader.listTopics().names().get()).contains("shop").doesNotContain("secret");
            for (String name : List.of("secret", "absent")) {
                assertFails(reader.describeTopics(List.of(name)).allTopicNames(), TopicAuthorizationException.class);
                assertFails(
                        reader.describeConfigs(List.of(new ConfigResource(ConfigResource.Type.TOPIC, name)))
                                .all(),
                        TopicAuthorizationException.class);
                assertFails(reader.deleteTopics(List.of(name)).all(), TopicAuthorizationException.class);
            }
            assertFails(
                    reader.describeTopics(TopicCollection.ofTopicIds(
                                    List.of(describe(operator, "secret").topicId())))
                            .allTopicIds(),
                    UnknownTopicIdException.class);
            assertThat(describe(reader, "shop").authorizedOperations())
                    .containsExactlyInAnyOrder(AclOperation.READ, AclOperation.DESCRIBE, AclOperation.DESCRIBE_CONFIGS);
        }
    }

    @Test
    void changeNeedsItsPermissionOnEveryPartition() throws Exception {
        for (String who : List.of("client:reader", "client:partial")) {
            try (Admin admin = admin(who)) {
                assertFails(
                        admin.createTopics(List.of(new NewTopic("half", 2, (short) 3)))
                                .all(),
                        TopicAuthorizationException.class);
                assertFails(
                        admin.createPartitions(Map.of("shop", NewPartitions.increaseTo(3)))
                                .all(),
                        TopicAuthorizationException.class);
                assertFails(
                        set(admin, ConfigResource.Type.TOPIC, "shop", "retention.ms"),
                        TopicAuthorizationException.class);
                assertFails(
                        admin.deleteRecords(Map.of(new TopicPartition("shop", 0), RecordsToDelete.beforeOffset(0)))
                                .all(),
                        TopicAuthorizationException.class);
                assertFails(admin.deleteTopics(List.of("shop")).all(), TopicAuthorizationException.class);
            }
        }
        assertThat(root.list("shop/")).hasSize(2);
        assertThat(root.list("half")).isEmpty();
    }

    @Test
    void ownerChangesItsTopicsButNotTheCluster() throws Exception {
        try (Admin owner = admin("client:owner")) {
            owner.createTopics(List.of(new NewTopic("shop-own", 2, (short) 3)))
                    .all()
                    .get();
            set(owner, ConfigResource.Type.TOPIC, "shop-own", "retention.ms").get();
            owner.deleteTopics(List.of("shop-own")).all().get();

            assertFails(
                    set(owner, ConfigResource.Type.BROKER, "", "log.retention.ms"),
                    ClusterAuthorizationException.class);
            assertFails(owner.describeLogDirs(List.of(1)).allDescriptions(), ClusterAuthorizationException.class);
        }
    }

    @Test
    void forwardedCreationIsCheckedAndAuditedForTheRealCaller() throws Exception {
        for (int port : ports) { // at least two are followers
            String topic = "shop-" + port;
            try (RawConnection reader = connect("client:reader", port);
                    RawConnection owner = connect("client:owner", port)) {
                assertThat(metadata(reader, topic, true).error()).isEqualTo(Errors.TOPIC_AUTHORIZATION_FAILED);
                assertThat(metadata(owner, topic, true).error()).isEqualTo(Errors.NONE);
            }
            await(
                    "the creation is audited",
                    () -> IntStream.rangeClosed(1, 3)
                            .boxed()
                            .flatMap(TopicPermissionsTest::auditLines)
                            .anyMatch(line -> Stream.of(topic + "/*", "client:owner", "Metadata", "127.0.0.1", "\"ok\"")
                                    .allMatch(line::contains)));
        }
    }

    private static Path auditFile(int n) {
        return directory.resolve("audit-" + n);
    }

    private static Stream<String> auditLines(int n) {
        try {
            return Files.readAllLines(auditFile(n)).stream();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    private static TopicDescription describe(Admin admin, String name) throws Exception {
        return admin.describeTopics(List.of(name), new DescribeTopicsOptions().includeAuthorizedOperations(true))
                .allTopicNames()
                .get()
                .values()
                .iterator()
                .next();
    }

    private static KafkaFuture<Void> set(Admin admin, ConfigResource.Type type, String resource, String setting) {
        var edit = new AlterConfigOp(new ConfigEntry(setting, "60000"), AlterConfigOp.OpType.SET);
        return admin.incrementalAlterConfigs(Map.of(new ConfigResource(type, resource), List.of(edit)))
                .all();
    }

    private static RawConnection connect(String who, int port) throws Exception {
        return new RawConnection(
                cluster.context(cluster.issue(who)).getSocketFactory().createSocket("127.0.0.1", port));
    }

    private static Admin admin(String who) throws IOException {
        Path identity = cluster.issue(who);
        return Admin.create(Map.of(
                "bootstrap.servers",
                "127.0.0.1:" + ports.getFirst(),
                "security.protocol",
                "SSL",
                "ssl.truststore.type",
                "PEM",
                "ssl.truststore.location",
                cluster.anonymous().resolve("ca.crt").toString(),
                "ssl.keystore.type",
                "PEM",
                "ssl.keystore.key",
                Files.readString(identity.resolve("tls.key")),
                "ssl.keystore.certificate.chain",
                Files.readString(identity.resolve("tls.crt"))));
    }
}
