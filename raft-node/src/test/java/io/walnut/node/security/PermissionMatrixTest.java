package io.walnut.node.security;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import com.google.protobuf.UnknownFieldSet;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServiceDescriptor;
import io.grpc.Status;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import io.grpc.reflection.v1.ServerReflectionResponse;
import io.walnut.client.ConsumerGroups;
import io.walnut.client.LogInfo;
import io.walnut.client.LogSettings;
import io.walnut.client.OffsetSelector;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.AccessServiceGrpc;
import io.walnut.protocol.v1.AppendStreamResponse;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.CreateLogRequest;
import io.walnut.protocol.v1.GroupServiceGrpc;
import io.walnut.protocol.v1.ListLogsRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.QueueServiceGrpc;
import io.walnut.protocol.v1.TopicServiceGrpc;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Every call, by every kind of caller. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class PermissionMatrixTest {
    private static final List<String> PERMISSIONS =
            List.of("read", "append", "consume", "create", "alter", "trim", "delete", "describe");
    /** A call, what it needs, and a request with each field that can name a log. */
    private static final String CALLS = """
            CreateLog            | create   | name: '%s'
            CreateLog            | create   | guarded_name: '%s'
            CreateLog            | create   | name: '%s' guarded_name: 'own/x'
            DescribeLog          | any      | name: '%s'
            DescribeLog          | any      | name: '%s' count_partitions: true
            CreatePartitions     | create   | name: '%s' partitions: 2
            DeletePartitions     | delete   | name: '%s'
            SealLog              | alter    | name: '%s'
            AlterLog             | alter    | name: '%s'
            CompactLog           | alter    | name: '%s'
            TrimLog              | trim     | name: '%s'
            DeleteLog            | delete   | name: '%s'
            FenceLog             | append   | name: '%s'
            OpenProducer         | append   | log: '%s'
            ResolveProducer      | append   | log: '%s'
            Append               | append   | log: '%s' guarded_log: 'own/x'
            Append               | append   | guarded_log: '%s'
            AppendStream         | append   | log: '%s'
            AppendStream         | append   | guarded_log: '%s'
            AppendAll            | append   | appends {log: 'own/x'} appends {guarded_log: '%s'}
            AppendAll            | consume  | moves {log: 'own/x'} moves {log: '%s'}
            CommitCursor         | consume  | log: '%s'
            LeaseCursor          | consume  | log: '%s'
            FindOffset           | read     | log: '%s'
            Get                  | read     | log: '%s'
            Read                 | read     | log: '%s'
            Tail                 | read     | log: '%s'
            DescribeTopic        | any      | topic {name: '%s'}
            AlterTopic           | alter    | topic {name: '%s'}
            AlterTopic           | alter    | topic {name: '%s' partitions_first: true}
            GrowTopic            | create   | topic {name: '%s'} partitions: 3
            FenceTopic           | append   | topic {name: '%s'}
            DeclareTopic         | alter    | name: '%s'
            ListNumbered         | some     |
            TrimTopic            | trim     | topic {name: '%s'}
            DeleteTopic          | delete   | topic {name: '%s'}
            ListDeleted          | some     | prefix: '%s'
            Undelete             | delete   | name: '%s' new_name: 'own/x'
            Purge                | delete   | name: '%s'
            FindOffsets          | read     | topic {name: '%s'}
            FindBoundaries       | read     | log: '%s'
            ReadHistory          | read     | topic {name: '%s'}
            RouteRecords         | append   | topic {name: '%s'}
            ListTopics           | some     | prefix: '%s'
            ListGroups           | some     |
            DescribeGroup        | some     | name: 'unknown'
            SeekGroup            | some     | name: 'unknown'
            DeleteGroup          | some     | name: 'unknown'
            CopyRecord           | read     | log: '%s'
            Redeliver            | consume  | move {log: '%s'}
            ReportFailure        | consume  | log: '%s'
            ConfigureQueue       | consume  | log: '%s'
            DescribeQueue        | any      | log: '%s' queue: 'q'
            DeleteQueue          | consume  | log: '%s' queue: 'q'
            TakeJobs             | consume  | log: '%s' queue: 'q'
            SettleJobs           | consume  | log: '%s' queue: 'q'
            ListUsers            | admin   |
            SetPassword          | admin   |
            DeleteUser           | admin   |
            ListAcls             | admin   |
            ChangeAcls           | admin   |
            ListLogs             | some     | prefix: '%s'
            Status               | known    |
            ServerReflectionInfo | known    | list_services: ''
            Check                | nothing  |
            Watch                | nothing  |
            """;

    private static final Map<String, MethodDescriptor<?, ?>> METHODS = Stream.of(
                    LogServiceGrpc.getServiceDescriptor(),
                    TopicServiceGrpc.getServiceDescriptor(),
                    GroupServiceGrpc.getServiceDescriptor(),
                    QueueServiceGrpc.getServiceDescriptor(),
                    AccessServiceGrpc.getServiceDescriptor(),
                    ClusterServiceGrpc.getServiceDescriptor(),
                    HealthGrpc.getServiceDescriptor(),
                    ServerReflectionGrpc.getServiceDescriptor())
            .flatMap(service -> service.getMethods().stream())
            .collect(Collectors.toMap(MethodDescriptor::getBareMethodName, method -> method));

    private SecureCluster cluster;
    private Walnut admin;
    /** The calls of all other services that the node lists. They are for operators, and need no rows. */
    private final List<MethodDescriptor<?, ?>> adminCalls = new ArrayList<>();

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        cluster = new SecureCluster(
                directory,
                1,
                "rights:\n- {who: client:scraper, verbs: metrics}\n- {who: client:lister, logs: [l/a*, l/ab*, l/c, l/e/*], verbs: read}\n"
                        + PERMISSIONS.stream()
                                .map(permission -> "- {who: client:%s, logs: own/*, verbs: [%s]}\n"
                                        .formatted(permission, permission))
                                .collect(Collectors.joining())
                        + "tokens:\n- {who: client:append, sha256: " + AccessRules.sha256("secret-of-append") + "}");
        cluster.start(1, Map.of());
        admin = cluster.client(cluster.issue("admin:root")).build();
        admin.createLog("theirs/oldest");
        // The client retries this until the new node has switched to the state version that has settings.
        admin.alter("theirs/oldest", LogSettings.KEEP_ALL.withMaxBytes(1L << 30));
        admin.append("theirs/oldest", Record.of(new byte[1]));
        findAdminCalls();
    }

    private void findAdminCalls() throws Exception {
        var listed = (ServerReflectionResponse)
                call(cluster.channel(cluster.issue("admin:root")), "", "ServerReflectionInfo", "list_services: ''")
                        .answers
                        .getFirst();
        assertThat(listed).asString().contains(LogServiceGrpc.SERVICE_NAME);
        for (var service : listed.getListServicesResponse().getServiceList()) {
            String name = service.getName();
            if (METHODS.values().stream().noneMatch(method -> name.equals(method.getServiceName()))) {
                assertThat(name).startsWith("walnut.admin.v1.");
                Class<?> stubs = Class.forName(name.replace("walnut.", "io.walnut.protocol.") + "Grpc");
                adminCalls.addAll(((ServiceDescriptor)
                                stubs.getMethod("getServiceDescriptor").invoke(null))
                        .getMethods());
            }
        }
    }

    /** An admin makes only the calls that change nothing, because the other tests need the node. */
    private void assertAdminCalls(ManagedChannel channel, String who) throws Exception {
        for (MethodDescriptor<?, ?> method : adminCalls) {
            if (!who.startsWith("admin:")) {
                Outcome outcome = call(channel, who.equals("token") ? "secret-of-append" : "", method, "");
                assertThat(outcome.status.getCode())
                        .as(method.getFullMethodName())
                        .isEqualTo(who.equals("anyone") ? Status.Code.UNAUTHENTICATED : Status.Code.PERMISSION_DENIED);
                assertThat(outcome.answers).isEmpty();
            } else if (method.isSafe()) {
                assertThat(call(channel, "", method, "").status.getCode())
                        .as(method.getFullMethodName())
                        .isNotIn(Status.Code.UNAUTHENTICATED, Status.Code.PERMISSION_DENIED, Status.Code.UNIMPLEMENTED);
            }
        }
    }

    @AfterAll
    void stop() {
        admin.close();
        cluster.close();
    }

    private record Outcome(Status status, List<Object> answers) {}

    private static Outcome call(ManagedChannel channel, String token, String name, String... requests)
            throws Exception {
        return call(channel, token, Objects.requireNonNull(METHODS.get(name)), requests);
    }

    @SuppressWarnings("unchecked")
    private static Outcome call(ManagedChannel channel, String token, MethodDescriptor<?, ?> any, String... requests)
            throws Exception {
        var method = (MethodDescriptor<Message, Object>) any;
        ClientCall<Message, Object> call = channel.newCall(method, CallOptions.DEFAULT);
        Metadata headers = new Metadata();
        if (!token.isEmpty()) {
            headers.put(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), "Bearer " + token);
        }
        List<Object> answers = new CopyOnWriteArrayList<>();
        CompletableFuture<Status> end = new CompletableFuture<>();
        call.start(
                new ClientCall.Listener<>() {
                    @Override
                    public void onMessage(Object answer) {
                        answers.add(answer);
                        if (method.getType() == MethodDescriptor.MethodType.SERVER_STREAMING) {
                            end.complete(Status.OK);
                        }
                    }

                    @Override
                    public void onClose(Status status, Metadata trailers) {
                        end.complete(status);
                    }
                },
                headers);
        call.request(100);
        for (String request : requests) {
            Message.Builder message = method.parseRequest(InputStream.nullInputStream()).toBuilder();
            TextFormat.merge(request, message);
            call.sendMessage(message.build());
        }
        call.halfClose();
        Status status = end.get();
        call.cancel("done", null);
        return new Outcome(status, answers);
    }

    @Test
    void aGroupIsSeenAndChangedOnlyThroughItsLogs() throws Exception {
        for (String log : List.of("own/grouped", "theirs/grouped")) {
            admin.createLog(log);
            admin.append(log, Record.of(new byte[1]));
            admin.commitCursor(log, "both", 0);
        }
        admin.commitCursor("theirs/grouped", "hidden", 0);
        try (Walnut reader = cluster.client(cluster.issue("client:read")).build();
                Walnut consumer =
                        cluster.client(cluster.issue("client:consume")).build()) {
            assertThat(reader.groups().list())
                    .extracting(ConsumerGroups.Summary::name)
                    .contains("both")
                    .doesNotContain("hidden");
            assertThat(reader.groups().describe("both").summary().topics()).containsExactly("own/grouped");
            assertThatThrownBy(() -> reader.groups().seek("both", null, OffsetSelector.END))
                    .isInstanceOf(WalnutException.PermissionDenied.class);
            assertThatThrownBy(() -> reader.groups().delete("both"))
                    .isInstanceOf(WalnutException.PermissionDenied.class);
            assertThatThrownBy(() -> consumer.groups().seek("both", "theirs/grouped", OffsetSelector.END))
                    .isInstanceOf(WalnutException.PermissionDenied.class);

            consumer.groups().seek("both", null, OffsetSelector.END);
            assertThat(admin.cursor("own/grouped", "both")).hasValue(1);
            consumer.groups().delete("both");
            assertThat(admin.cursor("theirs/grouped", "both")).hasValue(0);
        }
    }

    @Test
    void theMatrixHasEveryCall() {
        assertThat(CALLS.lines().map(line -> line.split(" ", 2)[0])).hasSameElementsAs(METHODS.keySet());
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "admin:root",
                "peer:n1",
                "anyone",
                "token",
                "client:unlisted",
                "client:scraper",
                "client:read",
                "client:append",
                "client:consume",
                "client:create",
                "client:alter",
                "client:trim",
                "client:delete",
                "client:describe"
            })
    void aCallerGetsExactlyItsPermissions(String who) throws Exception {
        ManagedChannel channel = cluster.channel(who.contains(":") ? cluster.issue(who) : cluster.anonymous());
        assertAdminCalls(channel, who);
        String permission = who.equals("token") ? "append" : who.replace("client:", "");
        for (String line : CALLS.lines().toList()) {
            String[] row = line.split(" *\\| *", -1);
            for (String log : List.of("own/log", "owner")) {
                boolean allowed = who.startsWith("admin:")
                        || switch (row[1]) {
                            case "nothing" -> true;
                            case "known" -> PERMISSIONS.contains(permission) || who.startsWith("peer:");
                            case "some" -> PERMISSIONS.contains(permission);
                            case "any" -> PERMISSIONS.contains(permission) && log.equals("own/log");
                            default -> permission.equals(row[1]) && log.equals("own/log");
                        };
                Outcome outcome =
                        call(channel, who.equals("token") ? "secret-of-append" : "", row[0], row[2].replace("%s", log));
                var code = assertThat(outcome.status.getCode()).as("%s, %s: %s", line, log, outcome.status);
                if (allowed) {
                    code.isIn(
                            Status.Code.OK,
                            Status.Code.NOT_FOUND,
                            Status.Code.ALREADY_EXISTS,
                            row[0].matches("GrowTopic|DeclareTopic") ? Status.Code.FAILED_PRECONDITION : Status.Code.OK,
                            Status.Code.INVALID_ARGUMENT);
                } else {
                    code.isEqualTo(who.equals("anyone") ? Status.Code.UNAUTHENTICATED : Status.Code.PERMISSION_DENIED);
                    assertThat(outcome.answers).isEmpty();
                }
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"client:scraper, 200", "admin:root, 200", "client:read, 403", "peer:n1, 403"})
    void metricsNeedTheirOwnPermission(String who, int status) throws Exception {
        assertThat(SecureCluster.get(cluster.socket(cluster.issue(who), "http"), "/metrics", ""))
                .startsWith("HTTP/1.1 " + status);
    }

    @Test
    void theIdOfAnotherLogOpensNothing() throws Exception {
        admin.createLog("own/decoy");
        long id = admin.describe("theirs/oldest").id();
        ManagedChannel channel = cluster.channel(cluster.issue("admin:root"));
        for (String name : List.of(
                "SealLog",
                "TrimLog",
                "DeleteLog",
                "AlterLog",
                "CompactLog",
                "FenceLog",
                "Read",
                "Tail",
                "CommitCursor",
                "LeaseCursor")) {
            String request = (name.endsWith("Log") ? "name" : "log") + ": 'own/decoy' log_id: " + id
                    + (name.equals("FenceLog") ? " writer_epoch: 1" : "");
            assertThat(call(channel, "", name, request).status.getCode())
                    .as(name)
                    .isEqualTo(Status.Code.NOT_FOUND);
        }
    }

    @Test
    void aStreamAnswersTheRequestsBeforeARefusedOneAndAppliesNoneAfterIt() throws Exception {
        admin.createLog("own/stream");
        CRC32C crc = new CRC32C();
        crc.update(new byte[] {10, 0});
        String batch = " batch {records: '\\n\\0' count: 1 crc32c: " + crc.getValue() + "}";
        Outcome outcome = call(
                cluster.channel(cluster.issue("client:append")),
                "",
                "AppendStream",
                "log: 'own/stream'" + batch,
                "log: 'theirs/oldest'" + batch,
                "log: 'own/stream'" + batch);

        assertThat(outcome.answers).singleElement().matches(answer -> ((AppendStreamResponse) answer).hasOk());
        assertThat(outcome.status.getDescription())
                .contains("client:append lacks the permission 'append' on log 'theirs/oldest'");
        assertThat(admin.describe("own/stream").endOffset()).isEqualTo(1);
        assertThat(admin.describe("theirs/oldest").endOffset()).isEqualTo(1);
    }

    @Test
    void listsAndTheStatusNameOnlyWhatTheCallerMaySee() throws Exception {
        Stream.of("l/a", "l/abc", "l/b", "l/c", "l/cc", "l/e", "l/e/1").forEach(admin::createLog);
        Path lister = cluster.issue("client:lister");
        try (Walnut client = cluster.client(lister).build()) {
            assertThat(client.list()).extracting(LogInfo::name).containsExactly("l/a", "l/abc", "l/c", "l/e/1");
            assertThat(client.list("l/ab")).extracting(LogInfo::name).containsExactly("l/abc");
        }
        var page = LogServiceGrpc.newBlockingStub(cluster.channel(lister))
                .listLogs(
                        ListLogsRequest.newBuilder().setAfter("l/a").setLimit(2).build());
        assertThat(page.getLogsList()).extracting(log -> log.getName()).containsExactly("l/abc", "l/c");
        assertThat(page.getMore()).isTrue();

        await("the status names the oldest log", () -> admin.status().toString().contains("theirs/oldest"));
        assertThat(call(cluster.channel(lister), "", "Status", "").answers)
                .singleElement()
                .asString()
                .doesNotContain("theirs");
    }

    @Test
    void aWrongTokenIsACertainRefusalHoweverLargeTheBatch() {
        try (Walnut client =
                cluster.client(cluster.anonymous()).accessToken(() -> "wrong").build()) {
            assertThatThrownBy(() -> client.append("own/large", Record.of(new byte[1 << 20])))
                    .isInstanceOfSatisfying(
                            WalnutException.Unauthenticated.class,
                            e -> assertThat(e.mayHaveBeenApplied())
                                    .as(e.getMessage())
                                    .isFalse());
        }
    }

    @Test
    void aRefusedDescribeDoesNotNameAPermission() throws Exception {
        assertThat(call(cluster.channel(cluster.issue("client:append")), "", "DescribeLog", "name: 'owner'")
                        .status
                        .getDescription())
                .contains("client:append has no permission on log 'owner'");
    }

    @Test
    void theAuditLogShowsAPaddedChangeAndNoInvalidOne() throws Exception {
        ManagedChannel channel = cluster.channel(cluster.issue("admin:padder"));
        assertThat(call(channel, "", "CreateLog", "name: '../invalid'").status.getCode())
                .isEqualTo(Status.Code.INVALID_ARGUMENT);
        var padding = UnknownFieldSet.Field.newBuilder()
                .addLengthDelimited(ByteString.copyFromUtf8("padding".repeat(1_000)))
                .build();
        var _ = LogServiceGrpc.newBlockingStub(channel)
                .createLog(CreateLogRequest.newBuilder()
                        .setName("padded")
                        .setGuardedName("x".repeat(10_000))
                        .setIfAbsent(true)
                        .setUnknownFields(UnknownFieldSet.newBuilder()
                                .addField(99, padding)
                                .build())
                        .build());

        await("the whole line", () -> cluster.audit(1).lines().anyMatch(line -> line.matches(".*padded.*}")));
        assertThat(cluster.audit(1).lines())
                .filteredOn(line -> line.contains("admin:padder"))
                .singleElement()
                .asString()
                .contains("if_absent: true")
                .doesNotContain("padding", "x".repeat(256));
    }
}
