package io.walnut.node.kafka.admin;

import static io.walnut.node.kafka.RawRequests.fetch;
import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.LogInfo;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.Node;
import io.walnut.node.kafka.RawConnection;
import io.walnut.node.net.FreePorts;
import io.walnut.node.security.SecureCluster;
import io.walnut.protocol.v1.AccessServiceGrpc;
import io.walnut.protocol.v1.AclEntry;
import io.walnut.protocol.v1.ChangeAclsRequest;
import io.walnut.protocol.v1.SetPasswordRequest;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import javax.net.ssl.SSLSocket;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.DescribeTopicsOptions;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialDeletion;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.ClusterAuthorizationException;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ApiVersionsRequest;
import org.apache.kafka.common.requests.ApiVersionsResponse;
import org.apache.kafka.common.requests.SaslAuthenticateRequest;
import org.apache.kafka.common.requests.SaslAuthenticateResponse;
import org.apache.kafka.common.requests.SaslHandshakeRequest;
import org.apache.kafka.common.requests.SaslHandshakeResponse;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.plain.PlainLoginModule;
import org.apache.kafka.common.security.scram.ScramLoginModule;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Users and ACLs that are changed at run time, on three nodes with TLS. */
@Tag("full")
class StoredAccessTest {

    private static final String FILE = """
            rights:
              - {who: "client:filed", logs: "*", verbs: [read, append]}
              - {who: "client:filed", logs: "_kafka/groups/a:b @$", verbs: [consume]}
            """;
    private static final String PASSWORD = "pa55w\u00f6rd: with spaces";

    private static SecureCluster cluster;
    private static List<Integer> ports;
    private static final Node[] nodes = new Node[3];
    private static Admin root;
    private static Walnut walnut;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new SecureCluster(directory, 3, FILE);
        ports = FreePorts.onLoopback(6);
        startNodes();
        root = Admin.create(settings(certificate("admin:root")));
        walnut = cluster.client(cluster.issue("admin:root")).build();
        List.of("orders/0", "orders/1", "secret/0").forEach(walnut::createLog);
    }

    private static void startNodes() throws Exception {
        for (int n = 1; n <= 3; n++) {
            nodes[n - 1] = cluster.start(
                    n,
                    Map.of(
                            "kafka.port",
                            "" + ports.get(n - 1),
                            "rest.port",
                            "" + ports.get(n + 2),
                            "raft.election-timeout",
                            "3s",
                            "kafka.min-tls-version",
                            n == 1 ? "1.2" : "1.3"));
        }
    }

    @AfterAll
    static void stop() {
        root.close();
        walnut.close();
        cluster.close();
    }

    private static Map<String, Object> settings(Map<String, String> credentials) {
        Map<String, Object> all = new HashMap<>(Map.of(
                "bootstrap.servers",
                "127.0.0.1:" + ports.getFirst(),
                "security.protocol",
                credentials.containsKey("sasl.mechanism") ? "SASL_SSL" : "SSL",
                "ssl.truststore.type",
                "PEM",
                "ssl.truststore.location",
                cluster.anonymous().resolve("ca.crt").toString()));
        all.putAll(credentials);
        return all;
    }

    private static Map<String, String> certificate(String who) throws IOException {
        Path identity = cluster.issue(who);
        return Map.of(
                "ssl.keystore.type",
                "PEM",
                "ssl.keystore.key",
                Files.readString(identity.resolve("tls.key")),
                "ssl.keystore.certificate.chain",
                Files.readString(identity.resolve("tls.crt")));
    }

    private static Map<String, String> login(String mechanism, String user, String password) {
        return Map.of(
                "sasl.mechanism",
                mechanism,
                "sasl.jaas.config",
                (mechanism.equals("PLAIN") ? PlainLoginModule.class : ScramLoginModule.class).getName()
                        + " required username=\"" + user + "\" password=\"" + password + "\";");
    }

    private static void addUser(String user, ScramMechanism mechanism, String password) throws Exception {
        root.alterUserScramCredentials(List.of(
                        new UserScramCredentialUpsertion(user, new ScramCredentialInfo(mechanism, 4096), password)))
                .all()
                .get();
    }

    private static AclBinding acl(
            String user, AclPermissionType permission, AclOperation operation, ResourceType type, String name) {
        return new AclBinding(
                new ResourcePattern(type, name, PatternType.LITERAL),
                new AccessControlEntry("User:" + user, "*", operation, permission));
    }

    /** Returns when every node has the ACL. */
    private static void allow(String user, AclOperation operation, ResourceType type, String name) throws Exception {
        root.createAcls(List.of(acl(user, AclPermissionType.ALLOW, operation, type, name)))
                .all()
                .get();
        awaitAllNodes();
    }

    private static void awaitAllNodes() {
        long applied = Stream.of(nodes)
                .mapToLong(node -> node.member().appliedIndex())
                .max()
                .orElseThrow();
        await(
                "all nodes have the change",
                () -> Stream.of(nodes).allMatch(node -> node.member().appliedIndex() >= applied));
    }

    private static void send(Map<String, String> credentials, String topic) throws Exception {
        try (var producer =
                new KafkaProducer<>(settings(credentials), new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(topic, "v")).get();
        }
    }

    private static int httpStatus(String user, String password, String path) throws Exception {
        try (HttpClient http = HttpClient.newBuilder()
                .sslContext(cluster.context(cluster.anonymous()))
                .build()) {
            var request = HttpRequest.newBuilder(URI.create("https://127.0.0.1:" + ports.getLast() + path))
                    .header(
                            "Authorization",
                            "Basic " + Base64.getEncoder().encodeToString((user + ":" + password).getBytes(UTF_8)));
            return http.send(request.build(), HttpResponse.BodyHandlers.discarding())
                    .statusCode();
        }
    }

    @Test
    void createOnTheClusterIsNotListedAmongTheOperationsOnATopic() throws Exception {
        allow("creator", AclOperation.CREATE, ResourceType.CLUSTER, "kafka-cluster");
        allow("creator", AclOperation.DESCRIBE, ResourceType.TOPIC, "orders");
        allow("creator", AclOperation.CREATE, ResourceType.TOPIC, "secret");

        try (Admin creator = Admin.create(settings(certificate("client:creator")))) {
            var topics = creator.describeTopics(
                            List.of("orders", "secret"), new DescribeTopicsOptions().includeAuthorizedOperations(true))
                    .allTopicNames()
                    .get();
            assertThat(requireNonNull(topics.get("orders")).authorizedOperations())
                    .doesNotContain(AclOperation.CREATE);
            assertThat(requireNonNull(topics.get("secret")).authorizedOperations())
                    .contains(AclOperation.CREATE);
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"SCRAM_SHA_256", "SCRAM_SHA_512"})
    void aUserAndItsAclsHoldForEveryProtocol(ScramMechanism mechanism) throws Exception {
        String user = "user-" + mechanism.type();
        addUser(user, mechanism, PASSWORD);
        assertThatThrownBy(() -> send(login(mechanism.mechanismName(), user, PASSWORD), "orders"))
                .hasCauseInstanceOf(TopicAuthorizationException.class);
        allow(user, AclOperation.WRITE, ResourceType.TOPIC, "orders");

        for (String name : List.of(mechanism.mechanismName(), "PLAIN")) {
            send(login(name, user, PASSWORD), "orders");
            assertThatThrownBy(() -> send(login(name, user, "wrong"), "orders"))
                    .hasCauseInstanceOf(SaslAuthenticationException.class);
        }
        try (Walnut client =
                cluster.client(cluster.anonymous()).password(user, PASSWORD).build()) {
            client.append("orders/1", Record.of(new byte[1]));
            assertThat(client.list()).extracting(LogInfo::name).containsExactly("orders/0", "orders/1");
            assertThatThrownBy(() -> client.append("secret/0", Record.of(new byte[1])))
                    .isInstanceOf(WalnutException.PermissionDenied.class)
                    .hasMessageContaining("'walnut acl add " + user + " write --topic NAME'");
        }
        assertThat(httpStatus(user, PASSWORD, "/v1/logs/orders")).isEqualTo(200);
        assertThat(httpStatus(user, PASSWORD, "/v1/records/orders/0")).isEqualTo(403);
        assertThat(httpStatus(user, "wrong", "/v1/logs/orders")).isEqualTo(401);

        await(
                "the audit log has both changes",
                () -> audit().contains("set password " + user)
                        && audit().contains("add ALLOW User:" + user + " WRITE TOPIC LITERAL orders"));
        assertThat(audit()).doesNotContain("pa55w");
    }

    @Test
    void kafkasToolsReplaceAPasswordForAllMechanismsThatSharedIt() throws Exception {
        var request = SetPasswordRequest.newBuilder().setUser("rotated").setPassword("old");
        var _ = walnut.admin().call(AccessServiceGrpc.getSetPasswordMethod(), request.build());
        allow("rotated", AclOperation.DESCRIBE, ResourceType.TOPIC, "orders");
        assertThat(httpStatus("rotated", "old", "/v1/logs/orders")).isEqualTo(200);

        addUser("rotated", ScramMechanism.SCRAM_SHA_512, "new");
        awaitAllNodes();
        assertThat(httpStatus("rotated", "old", "/v1/logs/orders")).isEqualTo(401);

        addUser("rotated", ScramMechanism.SCRAM_SHA_256, "other");
        addUser("rotated", ScramMechanism.SCRAM_SHA_512, "newer");
        awaitAllNodes();
        assertThat(httpStatus("rotated", "other", "/v1/logs/orders")).isEqualTo(200);
        await("the audit log names the user", () -> audit().contains("found the user 'rotated'"));
    }

    @Test
    void theLastAclStaysWhileThereIsNoAccessFile(@TempDir Path directory) throws Exception {
        var acl = AclEntry.newBuilder()
                .setPrincipal("User:a")
                .setHost("*")
                .setPermission("ALLOW")
                .setOperation("READ")
                .setResourceType("TOPIC")
                .setPatternType("LITERAL");
        AclEntry first = acl.setName("first").build();
        AclEntry last = acl.setName("last").build();
        try (var own = new SecureCluster(directory, 1, "")) {
            try (Node _ = own.start(1, Map.of());
                    Walnut admin = own.client(own.issue("admin:root")).build()) {
                changeAcls(admin, ChangeAclsRequest.newBuilder().addAdd(first).addAdd(last));
            }
            try (Node _ = own.start(1, Map.of("access.file", "none"));
                    Walnut admin = own.client(own.issue("admin:root")).build()) {
                changeAcls(admin, ChangeAclsRequest.newBuilder().addRemove(first));
                assertThatThrownBy(() ->
                                changeAcls(admin, ChangeAclsRequest.newBuilder().addRemove(last)))
                        .hasMessageContaining("without its last ACL");
            }
        }
    }

    private static void changeAcls(Walnut admin, ChangeAclsRequest.Builder request) {
        var _ = admin.admin().call(AccessServiceGrpc.getChangeAclsMethod(), request.build());
    }

    private static String audit() {
        return cluster.audit(1) + cluster.audit(2) + cluster.audit(3);
    }

    @Test
    void anAclThatDeniesWinsOverTheAccessFile() throws Exception {
        root.createAcls(List.of(
                        acl("CN=filed", AclPermissionType.DENY, AclOperation.ALL, ResourceType.TOPIC, "secret")))
                .all()
                .get();
        awaitAllNodes();
        try (Walnut client = cluster.client(cluster.issue("client:filed")).build();
                Admin kafka = Admin.create(settings(certificate("client:filed")))) {
            assertThat(client.list())
                    .extracting(LogInfo::name)
                    .contains("orders/0")
                    .doesNotContain("secret/0");
            assertThat(kafka.listTopics().names().get()).contains("orders").doesNotContain("secret");
            assertThatThrownBy(() -> client.append("secret/0", Record.of(new byte[1])))
                    .hasMessageContaining("an ACL denies client:filed");
            assertThat(kafka.listConsumerGroupOffsets("a:b @$")
                            .partitionsToOffsetAndMetadata()
                            .get())
                    .isEmpty();
        }
    }

    @Test
    void noAclOfARequestIsCreatedIfOneCannotBeEnforced() throws Exception {
        var pattern = new ResourcePattern(ResourceType.TOPIC, "orders", PatternType.LITERAL);
        var results = root.createAcls(List.of(
                acl("partly", AclPermissionType.ALLOW, AclOperation.READ, ResourceType.TOPIC, "orders"),
                new AclBinding(
                        pattern,
                        new AccessControlEntry("User:partly", "10.0.0.1", AclOperation.READ, AclPermissionType.DENY))));
        results.values()
                .values()
                .forEach(result -> assertThatThrownBy(result::get).hasCauseInstanceOf(InvalidRequestException.class));
        assertThat(root.describeAcls(AclBindingFilter.ANY).values().get())
                .noneMatch(acl -> acl.entry().principal().equals("User:partly"));
    }

    @Test
    void eachRequestAboutAccessNeedsItsAclOnTheCluster() throws Exception {
        var nobody = acl("nobody", AclPermissionType.ALLOW, AclOperation.READ, ResourceType.TOPIC, "orders");
        var retention =
                new AlterConfigOp(new ConfigEntry("offsets.retention.minutes", "100000"), AlterConfigOp.OpType.SET);
        Map<AclOperation, List<Function<Admin, KafkaFuture<?>>>> requests = new LinkedHashMap<>();
        requests.put(
                AclOperation.DESCRIBE,
                List.of(
                        admin -> admin.describeAcls(AclBindingFilter.ANY).values(),
                        admin -> admin.describeUserScramCredentials().all(),
                        admin -> admin.describeLogDirs(List.of(1)).allDescriptions()));
        requests.put(
                AclOperation.ALTER_CONFIGS,
                List.of(admin -> admin.incrementalAlterConfigs(
                                Map.of(new ConfigResource(ConfigResource.Type.BROKER, ""), List.of(retention)))
                        .all()));
        requests.put(
                AclOperation.ALTER,
                List.of(
                        admin -> admin.createAcls(List.of(nobody)).all(),
                        admin -> admin.deleteAcls(List.of(nobody.toFilter())).all(),
                        admin -> admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion(
                                        "nobody", new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096), "p")))
                                .all()));
        addUser("terraform", ScramMechanism.SCRAM_SHA_512, PASSWORD);
        try (Admin admin = Admin.create(settings(login("SCRAM-SHA-512", "terraform", PASSWORD)))) {
            for (var needed : requests.entrySet()) {
                needed.getValue()
                        .forEach(request -> assertThatThrownBy(request.apply(admin)::get)
                                .hasCauseInstanceOf(ClusterAuthorizationException.class));
                allow("terraform", needed.getKey(), ResourceType.CLUSTER, "kafka-cluster");
                for (var request : needed.getValue()) {
                    request.apply(admin).get();
                }
            }
            var partition = List.of(new TopicPartition("orders", 0));
            allow("terraform", AclOperation.DESCRIBE, ResourceType.TOPIC, "orders");
            assertThatThrownBy(admin.describeProducers(partition).all()::get)
                    .hasCauseInstanceOf(TopicAuthorizationException.class);
            allow("terraform", AclOperation.READ, ResourceType.TOPIC, "orders");
            admin.describeProducers(partition).all().get();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aRevokedUserLosesItsConnections(boolean inFile) throws Exception {
        String user = "leaving-" + inFile;
        addUser(user, ScramMechanism.SCRAM_SHA_256, PASSWORD);
        allow(user, AclOperation.READ, ResourceType.TOPIC, "orders");
        try (RawConnection busy = logIn(user);
                RawConnection idle = inFile ? logIn(user) : null) {
            addUser(user, ScramMechanism.SCRAM_SHA_256, "another password");
            awaitAllNodes();
            assertThat(fetch(busy, fetch("orders", 0, 1)).errorCode())
                    .as("after a change of the password")
                    .isZero();
            if (inFile) {
                cluster.access(FILE + "revoked: ['client:" + user + "']");
                assertThat(requireNonNull(idle).isClosedByNode()).isTrue();
                assertThatThrownBy(() -> send(login("SCRAM-SHA-256", user, "another password"), "orders"))
                        .hasMessageContaining("is revoked in the access file");
            } else {
                root.alterUserScramCredentials(
                                List.of(new UserScramCredentialDeletion(user, ScramMechanism.SCRAM_SHA_256)))
                        .all()
                        .get();
                addUser(user, ScramMechanism.SCRAM_SHA_256, PASSWORD); // a new user of the same name
                awaitAllNodes();
            }
            assertThatThrownBy(() -> fetch(busy, fetch("orders", 0, 1))).isInstanceOf(IOException.class);
        }
    }

    private static RawConnection logIn(String user) throws Exception {
        var node = new RawConnection(
                cluster.context(cluster.anonymous()).getSocketFactory().createSocket("127.0.0.1", ports.getFirst()));
        node.call(
                new SaslHandshakeRequest(new SaslHandshakeRequestData().setMechanism("PLAIN"), (short) 1),
                SaslHandshakeResponse.class);
        var message = new SaslAuthenticateRequestData().setAuthBytes(("\0" + user + "\0" + PASSWORD).getBytes(UTF_8));
        assertThat(node.call(new SaslAuthenticateRequest(message, (short) 2), SaslAuthenticateResponse.class)
                        .error())
                .isEqualTo(Errors.NONE);
        return node;
    }

    @Test
    void tls12NeedsItsSettingAndServesOnlyTheKafkaPort() throws Exception {
        try (var node = new RawConnection(tls12(ports.getFirst()))) {
            assertThat(node.call(new ApiVersionsRequest.Builder().build((short) 3), ApiVersionsResponse.class)
                            .data()
                            .errorCode())
                    .isZero();
            assertThat(fetch(node, fetch("orders", 0, 1)).errorCode())
                    .as("with a client certificate")
                    .isZero();
        }
        for (int port : List.of(ports.get(1), cluster.port(1, "client"), cluster.port(1, "peer"))) {
            assertThatThrownBy(() -> tls12(port)).isInstanceOf(IOException.class);
        }
    }

    private static SSLSocket tls12(int port) throws Exception {
        var socket = (SSLSocket) cluster.context(cluster.issue("client:filed"))
                .getSocketFactory()
                .createSocket("127.0.0.1", port);
        socket.setEnabledProtocols(new String[] {"TLSv1.2"});
        socket.startHandshake();
        return socket;
    }
}
