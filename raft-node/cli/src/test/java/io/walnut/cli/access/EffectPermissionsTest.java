package io.walnut.cli.access;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import com.google.common.base.Throwables;
import com.google.common.collect.Lists;
import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import io.walnut.cli.access.Effects.Effect;
import io.walnut.cli.access.Effects.Resource;
import io.walnut.cli.access.Effects.Right;
import io.walnut.cli.access.Effects.Subject;
import io.walnut.cli.access.Effects.Way;
import io.walnut.client.AppendCondition;
import io.walnut.client.DeletedLog;
import io.walnut.client.LogInfo;
import io.walnut.client.LogSettings;
import io.walnut.client.PartitionedLog;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.client.WalnutException;
import io.walnut.client.Worker;
import io.walnut.node.net.FreePorts;
import io.walnut.node.security.SecureCluster;
import io.walnut.node.service.Batches;
import io.walnut.protocol.v1.AccessServiceGrpc;
import io.walnut.protocol.v1.AclEntry;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.ChangeAclsRequest;
import io.walnut.protocol.v1.GroupServiceGrpc;
import io.walnut.protocol.v1.KeyCondition;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.protocol.v1.ReportFailureRequest;
import io.walnut.protocol.v1.RouteRecordsRequest;
import io.walnut.protocol.v1.TopicPart;
import io.walnut.protocol.v1.TopicServiceGrpc;
import io.walnut.testing.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.common.TopicPartition;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * An effect needs the same rights, whichever protocol or command causes it. Each cell of {@link Effects} is checked in three ways: its rights
 * suffice, all other rights together do not, and a denial wins. No right reaches the logs of an unfinished restore. Each trial uses its own
 * names, so one user can run all of them.
 */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class EffectPermissionsTest {
    private static final List<String> PERMISSIONS =
            List.of("read", "append", "consume", "create", "alter", "trim", "delete", "describe", "webhook");
    private static final List<String> OPERATIONS =
            List.of("READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS");

    /** How a rule names the topic. */
    private enum Naming {
        TOPIC,
        PARTITIONS,
        SINGLE_LOG
    }

    /** Who makes a trial, and what must come of it. */
    private enum Outcome {
        ALLOWED(""),
        ALLOWED_FOR_ADMIN(""),
        REFUSED("lacks the permission|an ACL denies|AuthorizationException"),
        /** A group is unknown to a caller that sees none of its logs. */
        NEEDS_ADMIN("lacks the role admin|AuthorizationException|there is no group");

        final String failure;

        Outcome(String failure) {
            this.failure = failure;
        }
    }

    private record Trial(String name, Effect effect, Way way, Subject subject, Outcome outcome) {}

    private final List<Trial> trials = new ArrayList<>();
    private final StringBuilder rules = new StringBuilder("""
            rights:
            - {who: "client:sender", logs: hooks, verbs: [webhook]}
            - {who: "client:user", logs: "gap", verbs: [read]}
            - {who: "client:user", logs: "gap/*", verbs: [create]}
            - {who: "client:user", logs: "account/7", verbs: [read, delete]}
            - {who: "client:user", logs: ["split/0", mine], verbs: [read, consume, append]}
            - {who: "client:user", logs: [half/0, half/1, most/0, most/1, workers/half, workers/most], verbs: [read, consume, create]}
            - {who: "client:user", logs: [seen, workers/unseen], verbs: [read, consume, create]}
            - {who: "client:user", logs: unseen, verbs: [consume]}
            - {who: "client:user", logs: most/2, verbs: [read]}
            - {who: "client:user", logs: [back/0, fill/0, fill/1, tenant/1, race/0, race/1, race/2], verbs: [read, append, consume, create, delete]}
            - {who: "client:user", logs: "free-*", verbs: [read, append, consume, create, alter, trim, delete]}
            """);
    private final List<AclEntry> acls = new ArrayList<>();
    private final ExecutorService threads = Executors.newFixedThreadPool(8);
    private SecureCluster cluster;
    private SecureClients admin;
    private SecureClients user;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        Path backups = directory.resolve("backups");
        forEachWay(Effects.onNamedLogs(), this::plan);
        forEachWay(Effects.onNamedLogs(), this::planOnUnfinishedRestore);
        forEachWay(Effects.onDeletedLogs(), this::plan);
        forEachWay(Effects.ofRestores(backups), this::planForAdmins);
        rules.append("tokens:\n");
        for (String who : List.of("admin:root", "client:user", "client:sender")) {
            rules.append("- {who: \"%s\", sha256: \"%s\"}\n"
                    .formatted(who, Hashing.sha256().hashString(token(who), UTF_8)));
        }
        cluster = new SecureCluster(directory, 1, rules.toString());
        List<Integer> ports = FreePorts.onLoopback(2);
        cluster.start(
                1, Map.of("rest.port", "" + ports.get(0), "kafka.port", "" + ports.get(1), "http.console", "all"));
        admin = new SecureClients(cluster, ports.get(0), ports.get(1), token("admin:root"));
        user = new SecureClients(cluster, ports.get(0), ports.get(1), token("client:user"));
        admin.java.createLog(Effects.SAVED);
        admin.java.append(Effects.SAVED, Effects.RECORD);
        admin.command("backup create " + backups);
        for (List<AclEntry> some : Lists.partition(acls, 5_000)) {
            var _ = admin.java
                    .admin()
                    .call(
                            AccessServiceGrpc.getChangeAclsMethod(),
                            ChangeAclsRequest.newBuilder().addAllAdd(some).build());
        }
    }

    private static void forEachWay(List<Effect> effects, BiConsumer<Effect, Way> plan) {
        effects.forEach(effect -> effect.ways().forEach(way -> plan.accept(effect, way)));
    }

    private static String token(String who) {
        return "token-of-" + who.replace(':', '-');
    }

    @AfterAll
    void stop() {
        threads.shutdownNow();
        user.close();
        admin.close();
        cluster.close();
    }

    private void plan(Effect effect, Way way) {
        List<Right> needs = Stream.concat(effect.needs().stream(), effect.alsoNeeds().stream())
                .toList();
        for (Naming naming : Naming.values()) {
            if (naming == Naming.SINGLE_LOG && (needs.equals(List.of(Right.CREATE)) || needs.contains(Right.GROW))) {
                continue;
            }
            Subject byRule = add(effect, way, naming, "rules on the " + naming, Outcome.ALLOWED);
            needs.forEach(right -> addRule(byRule, right.resource, naming, List.of(right.permission)));
            if (naming != Naming.SINGLE_LOG) {
                Subject byAcl = add(effect, way, naming, "ACLs on the " + naming, Outcome.ALLOWED);
                needs.forEach(right -> addAcl(byAcl, right.resource, naming, "ALLOW", right.operation));
            }
        }
        for (Right lacking : effect.needs()) {
            Subject byRule = add(effect, way, Naming.TOPIC, "all rules but " + lacking, Outcome.REFUSED);
            Subject byAcl = add(effect, way, Naming.TOPIC, "all ACLs but " + lacking, Outcome.REFUSED);
            Subject denied = add(effect, way, Naming.TOPIC, "all rules, and a denial of " + lacking, Outcome.REFUSED);
            for (Resource resource : Resource.values()) {
                List<String> permissions = new ArrayList<>(PERMISSIONS);
                List<String> operations = new ArrayList<>(OPERATIONS);
                if (resource == lacking.resource) {
                    permissions.remove(lacking.permission);
                    permissions.removeIf(each -> lacking == Right.DELIVER && each.equals("append")); // it includes that
                    operations.remove(lacking.operation);
                }
                addRule(byRule, resource, Naming.TOPIC, permissions);
                operations.forEach(operation -> addAcl(byAcl, resource, Naming.TOPIC, "ALLOW", operation));
                addRule(denied, resource, Naming.TOPIC, PERMISSIONS);
            }
            addAcl(denied, lacking.resource, Naming.TOPIC, "DENY", lacking.operation);
        }
    }

    private void planOnUnfinishedRestore(Effect effect, Way way) {
        if (effect.needs().stream().anyMatch(right -> right.resource == Resource.TOPIC)) {
            var subject = new Subject(trials.size(), Effects.workingName("t" + trials.size()), true);
            grantAll(add(effect, way, subject, "all rights on an unfinished restore", Outcome.NEEDS_ADMIN));
        }
    }

    private void planForAdmins(Effect effect, Way way) {
        add(effect, way, Naming.TOPIC, "the role admin", Outcome.ALLOWED_FOR_ADMIN);
        grantAll(add(effect, way, Naming.TOPIC, "all rights", Outcome.NEEDS_ADMIN));
    }

    private void grantAll(Subject subject) {
        for (Resource resource : Resource.values()) {
            addRule(subject, resource, Naming.TOPIC, PERMISSIONS);
            addAcl(subject, resource, Naming.TOPIC, "ALLOW", "ALL");
        }
    }

    private Subject add(Effect effect, Way way, Naming naming, String rights, Outcome outcome) {
        var subject = new Subject(trials.size(), "t" + trials.size(), naming != Naming.SINGLE_LOG);
        return add(effect, way, subject, rights, outcome);
    }

    private Subject add(Effect effect, Way way, Subject subject, String rights, Outcome outcome) {
        trials.add(new Trial(effect.name() + " | " + way.name() + " | " + rights, effect, way, subject, outcome));
        return subject;
    }

    private void addRule(Subject subject, Resource resource, Naming naming, List<String> permissions) {
        String logs = switch (resource) {
            case TOPIC -> naming == Naming.PARTITIONS ? subject.topic + "/*" : subject.topic;
            case OTHER -> subject.other;
            case GROUP -> "_kafka/groups/" + subject.group;
        };
        rules.append("- {who: \"client:user\", logs: \"%s\", verbs: %s}\n".formatted(logs, permissions));
    }

    private void addAcl(Subject subject, Resource resource, Naming naming, String permission, String operation) {
        boolean prefixed = resource == Resource.TOPIC && naming == Naming.PARTITIONS;
        acls.add(AclEntry.newBuilder()
                .setPrincipal("User:user")
                .setHost("*")
                .setPermission(permission)
                .setOperation(operation)
                .setResourceType(resource == Resource.GROUP ? "GROUP" : "TOPIC")
                .setPatternType(prefixed ? "PREFIXED" : "LITERAL")
                .setName(
                        switch (resource) {
                            case TOPIC -> prefixed ? subject.topic + "/" : subject.topic;
                            case OTHER -> subject.other;
                            case GROUP -> subject.group;
                        })
                .build());
    }

    @TestFactory
    List<DynamicTest> anEffectNeedsTheSameRightsInEveryWay() {
        return trials.stream()
                .map(trial -> {
                    Future<?> result = threads.submit(() -> {
                        run(trial);
                        return true;
                    });
                    return dynamicTest(trial.name, result::get);
                })
                .toList();
    }

    private void run(Trial trial) throws Exception {
        trial.effect.setUp().run(admin, trial.subject);
        String failure = "";
        try {
            trial.way.step().run(trial.outcome == Outcome.ALLOWED_FOR_ADMIN ? admin : user, trial.subject);
        } catch (Exception e) {
            failure = Throwables.getRootCause(e).toString();
        }
        boolean allowed = trial.outcome.failure.isEmpty();
        if (allowed) {
            assertThat(failure).as(trial.name).isEmpty();
        } else {
            assertThat(failure).as(trial.name).containsPattern(trial.outcome.failure);
        }
        assertThat(trial.effect.happened().holds(admin, trial.subject))
                .as(trial.name)
                .isEqualTo(allowed);
        // Finding a group checks each log with cursors against all rules.
        if (Effects.exists(admin, trial.subject.first)) {
            admin.java.delete(trial.subject.topic);
        }
        if (Effects.exists(admin, trial.subject.other + "/0")) {
            admin.java.delete(trial.subject.other);
        }
    }

    @Test
    void aQueueWhoseNameHasOnlyAHashOfItsShareGroupNeedsTheRightOnThatGroup() throws Exception {
        admin.java.createLog("odd/0");
        admin.kafka
                .alterShareGroupOffsets("app:billing", Map.of(new TopicPartition("odd", 0), 0L))
                .all()
                .get();
        String queue = admin.java.cursors("odd/0").getFirst().name();
        assertThat(queue).startsWith("share/app_billing-");
        admin.command("acl add user read --topic odd");
        admin.command("acl add user read --group app: --prefixed");
        assertThat(user.java.queue("odd", queue).take(1, Duration.ZERO)).isEmpty();

        admin.command("acl add user read --group app --prefixed");
        admin.command("acl add user read --group app:billing --deny");
        assertThatThrownBy(() -> user.java.queue("odd", queue).take(1, Duration.ZERO))
                .hasMessageContaining("an ACL denies");
        var report = ReportFailureRequest.newBuilder()
                .setLog("odd/0")
                .setCursor(queue)
                .build();
        assertThatThrownBy(() -> user.java.admin().call(GroupServiceGrpc.getReportFailureMethod(), report))
                .hasMessageContaining("an ACL denies");
    }

    @Test
    void aDenialOfATopicHoldsWhileALogHasItsName() throws Exception {
        admin.java.createLog("tenant/7/0");
        admin.command("acl add user read,create --topic tenant/ --prefixed");
        admin.command("acl add user read --topic tenant/7 --deny");
        user.java.createLog("tenant/7");
        assertThatThrownBy(() -> user.rest("GET records/tenant/7/0")).hasMessageContaining("an ACL denies");
    }

    @Test
    void aDenialOfThePartitionsAlsoKeepsTheirKeysFromARoute() throws Exception {
        admin.java.partitioned("routed").create(2, LogSettings.KEEP_ALL.withCompactByKey(true));
        admin.command("acl add user write --topic routed");
        var request = RouteRecordsRequest.newBuilder();
        request.getTopicBuilder().setName("routed");
        byte[] records = RecordBatch.newBuilder()
                .addRecords(io.walnut.protocol.v1.Record.getDefaultInstance())
                .build()
                .toByteArray();
        request.getBatchBuilder()
                .setRecords(ByteString.copyFrom(records))
                .setCount(1)
                .setCrc32C(Hashing.crc32c().hashBytes(records).asInt());
        var _ = user.java.admin().call(TopicServiceGrpc.getRouteRecordsMethod(), request.build());

        admin.command("acl add user write --topic routed/ --prefixed --deny");
        assertThatThrownBy(() -> user.java.admin().call(TopicServiceGrpc.getRouteRecordsMethod(), request.build()))
                .hasMessageContaining("an ACL denies");
    }

    @Test
    void aLogCannotHideATopicWithANumberedName() throws Exception {
        admin.java.partitioned("shop/1").create(2, LogSettings.KEEP_ALL);
        admin.command("acl add user create,alter --topic shop --prefixed");
        user.java.partitioned("shop").create(1, LogSettings.KEEP_ALL);
        assertThatThrownBy(() -> user.java.createLog("shop/1")).hasMessageContaining("'shop/1' is a topic");
        assertThatThrownBy(() -> user.java.partitioned("shop").grow(2)).hasMessageContaining("'shop/1' is a topic");
        admin.java.delete("shop");
        assertThatThrownBy(() -> user.java.partitioned("shop").create(2, LogSettings.KEEP_ALL))
                .hasMessageContaining("'shop/1' is a topic");
    }

    @Test
    void noChangeTurnsTheLogsOfOthersIntoPartitionsOfTheUsersTopic() {
        Stream.of("gap/1", "account/7", "account/7/0").forEach(admin.java::createLog);
        assertThatThrownBy(() -> user.java.createLog("gap/0")).hasMessageContaining("permission 'read' on 'gap/1'");
        assertThatThrownBy(() -> user.java.delete("account/7"))
                .hasMessageContaining("permission 'read' on 'account/7/0'");
        admin.java.createLog("gap/0");
        admin.java.delete("account/7");
    }

    @Test
    void aLogThatClosesAGapPutsNothingOnTheLogsOfOthers() throws Exception {
        user.java.createLog("back/0");
        user.java.queue("back/0", "own").create(QueueSettings.DEFAULTS.withDeadLetterLog("free-back"));
        DeletedLog withOwnQueue = delete("back/0");
        admin.java.createLog("back/1");
        user.java.undelete(withOwnQueue, "back/0");
        assertThat(admin.java.details("back/1").cursors()).isEmpty();

        admin.java.delete("back/1");
        admin.java.queue("back", "common").create(QueueSettings.DEFAULTS.withDeadLetterLog("free-back"));
        DeletedLog deleted = delete("back/0");
        Stream.of("back/1", "fill/2", "tenant/0", "tenant/2").forEach(admin.java::createLog);
        assertThatThrownBy(() -> user.java.undelete(deleted, "back/0"))
                .hasMessageContaining("the log 'back/1' would get");

        user.java.createLog("fill/0");
        assertThatThrownBy(() -> user.java.createLog("fill/1")).hasMessageContaining("the log 'fill/2' would get");
        user.java.createLog("tenant/1");

        user.java.createLog("race/0");
        admin.java.createLog("race/3");
        List<Callable<LogInfo>> both =
                List.of(() -> user.java.createLog("race/1"), () -> user.java.createLog("race/2"));
        for (int round = 0; round < 10; round++) {
            var _ = threads.invokeAll(both);
            List<String> created =
                    admin.java.list("race/").stream().map(LogInfo::name).toList();
            assertThat(created).hasSize(3);
            user.java.delete(created.get(1));
        }
    }

    @Test
    void aQueueInTheFirstPartitionCannotCollectTheDeadLettersOfTheOthers() {
        admin.java.partitioned("split").create(2, LogSettings.KEEP_ALL);
        admin.java.createLog("mine");
        assertThatThrownBy(
                        () -> user.java.queue("split/0", "q").create(QueueSettings.DEFAULTS.withDeadLetterLog("mine")))
                .isInstanceOf(WalnutException.PermissionDenied.class)
                .hasMessageContaining("'split/1'");
        user.java.queue("split/0", "q").create(QueueSettings.DEFAULTS.withoutDeadLetters());
    }

    /** The user may read the third partition of "most", but may not consume it. */
    @ParameterizedTest
    @ValueSource(strings = {"half", "most"})
    void aWorkerThatCannotGetTheOriginalOfADeleteGetsTheCopy(String name) throws Exception {
        byte[] key = IntStream.range(0, 100)
                .mapToObj(number -> ("k" + number).getBytes(UTF_8))
                .filter(each -> PartitionedLog.partitionOf(each, 3) == 2)
                .findFirst()
                .orElseThrow();
        PartitionedLog topic = admin.java.partitioned(name);
        topic.create(1, LogSettings.KEEP_ALL.withCompactByKey(true).withMinCompactionLag(Duration.ofDays(1)));
        var _ = topic.append(Record.of(key, key));
        topic.grow(2);

        BlockingQueue<Boolean> deletes = new LinkedBlockingQueue<>();
        try (Worker _ = user.java.worker(name, name).start((_, records) -> {
            records.forEach(record -> deletes.add(record.isDelete()));
            return List.of();
        })) {
            assertThat(deletes.poll(30, TimeUnit.SECONDS)).isFalse();
            topic.grow(3);
            var _ = topic.append(Record.delete(key));
            assertThat(deletes.poll(30, TimeUnit.SECONDS)).isTrue();
        }
    }

    @Test
    void aWorkerLeavesALogThatItMayNotReadToTheOthers() throws Exception {
        List<String> logs = List.of("seen", "unseen");
        logs.forEach(admin.java::createLog);
        Duration lease = Duration.ofSeconds(3);
        try (Worker limited = user.java.worker("unseen", logs).lease(lease).start((_, _) -> List.of())) {
            Await.await("its log", () -> limited.logs().equals(Set.of("seen")));
            try (Worker _ = admin.java.worker("unseen", logs).lease(lease).start((_, _) -> List.of())) {
                logs.forEach(log -> admin.java.append(log, Effects.RECORD));
                Await.await(
                        "both logs",
                        () -> logs.stream()
                                .allMatch(
                                        log -> admin.java.cursor(log, "unseen").orElse(0) == 1));
            }
        }
    }

    @Test
    void settingsForWebHooksDoNotMakeNumberedLogsATopic() throws Exception {
        Stream.of("customer/0", "customer/1").forEach(admin.java::createLog);
        admin.rest("PATCH logs/customer/0 {'webhook_headers': 'x-event'}");
        assertThatThrownBy(() -> admin.command("log rm customer"))
                .hasMessageContaining("may not have been created as a topic");
    }

    @Test
    void aTokenStaysValidInAUrlUntilItsClientGetsAPermissionOfItsOwn() throws Exception {
        admin.java.createLog("hooks");
        String delivery = "POST hooks/hooks?access_token=" + token("client:sender") + " {}";
        admin.command("acl add * idempotent-write --cluster");
        admin.command("acl add * describe --topic news");
        admin.command("acl add sender idempotent-write --cluster");
        admin.command("user add sender");
        user.rest(delivery);
        assertThatThrownBy(() -> user.rest(delivery.replace("hooks/hooks", "hooks/other")))
                .hasMessageContaining("its rule in the access file")
                .hasMessageNotContaining("acl add"); // see what that would do:
        admin.command("acl add sender read --topic hooks");
        assertThatThrownBy(() -> user.rest(delivery)).hasMessageContaining("status 401");
    }

    @Test
    void bringingATopicBackNeedsRightsOnBothNames() throws Exception {
        admin.java.partitioned("gone").create(2, LogSettings.KEEP_ALL);
        DeletedLog gone = delete("gone");
        admin.command("acl add user create,write --topic own");
        assertIsOutOfReach(gone);

        admin.command("acl add user delete --topic gone");
        assertThat(user.java.listDeleted("gone")).containsExactly(gone);
        assertThatThrownBy(() -> user.java.undelete(gone, "own")).hasMessageContaining("'read'");
        admin.command("acl add user read --topic gone");
        assertThatThrownBy(() -> user.java.undelete(gone, "gone")).hasMessageContaining("'create'");
        user.java.undelete(gone, "own");
        assertThat(admin.java.list("own/")).hasSize(2);
    }

    private DeletedLog delete(String name) {
        admin.java.delete(name);
        return admin.java.listDeleted(name).getFirst();
    }

    /** The user has all rights on the names that begin with {@code free-}. */
    private void assertIsOutOfReach(DeletedLog log) {
        assertThat(user.java.listDeleted(log.name())).isEmpty();
        assertThatThrownBy(() -> user.java.undelete(log, "free-" + log.id()))
                .isInstanceOf(WalnutException.PermissionDenied.class);
        assertThatThrownBy(() -> user.java.purge(log)).isInstanceOf(WalnutException.PermissionDenied.class);
        assertThat(admin.java.listDeleted(log.name())).contains(log);
    }

    @Test
    void aReadMentionsOnlyADeletionThatItsCallerCouldList() throws Exception {
        admin.java.partitioned("bonuses").create(2, LogSettings.KEEP_ALL);
        admin.command("acl add user all --topic bonuses");
        admin.command("acl add user all --topic bonuses/1 --deny");
        delete("bonuses");

        assertThatThrownBy(() -> admin.java.describe("bonuses/0")).hasMessageContaining("walnut log undelete bonuses'");
        assertThatThrownBy(() -> user.java.describe("bonuses"))
                .isInstanceOf(WalnutException.LogNotFound.class)
                .hasMessageNotContaining("delete");
    }

    @Test
    void aDenialOfOnePartitionOutlivesTheDeletionOfItsTopic() throws Exception {
        admin.java.partitioned("salaries").create(2, LogSettings.KEEP_ALL);
        admin.command("acl add user all --topic salaries");
        admin.command("acl add user all --topic salaries/1 --deny");
        assertIsOutOfReach(delete("salaries"));
    }

    @Test
    void aNewTopicOfTheSameNameGivesNoRightOnTheDeletedOne() throws Exception {
        admin.java.partitioned("shared").create(2, LogSettings.KEEP_ALL);
        admin.command("acl add user all --topic shared/0");
        DeletedLog topic = delete("shared");
        admin.java.createLog("shared");
        admin.java.delete("shared");
        admin.java.partitioned("shared").create(2, LogSettings.KEEP_ALL);
        assertIsOutOfReach(topic);
        assertIsOutOfReach(admin.java.listDeleted("shared").stream()
                .filter(each -> each.partitions() == 0)
                .findFirst()
                .orElseThrow());
    }

    @Test
    void aRightOnANameDoesNotCoverADeletedLogThatWasNoPartitionOfIt() throws Exception {
        admin.command("acl add user all --topic client");
        admin.java.createLog("client/1");
        DeletedLog lone = delete("client/1");
        assertIsOutOfReach(lone);

        user.java.partitioned("client").create(1, LogSettings.KEEP_ALL);
        assertIsOutOfReach(lone);
        assertThatThrownBy(() -> user.java.undelete(lone, lone.name()))
                .isInstanceOf(WalnutException.PermissionDenied.class);
    }

    @Test
    void aRightOnALogDoesNotCoverTheDeletedLogsThatWereNumberedBelowIt() throws Exception {
        admin.command("acl add user all --topic branch/7");
        Stream.of("branch/7", "branch/7/0").forEach(admin.java::createLog);
        admin.command("log rm branch/7 --partitions");
        assertIsOutOfReach(admin.java.listDeleted("branch/7").getFirst());
    }

    @Test
    void aClientUndoesItsDeletionOfAPartitionWithItsRightsOnTheTopic() throws Exception {
        admin.java.partitioned("shrunk").create(2, LogSettings.KEEP_ALL);
        admin.command("acl add user read,delete,alter --topic shrunk");
        user.command("log rm shrunk/1 --force");
        user.command("log undelete shrunk/1");
        assertThat(admin.java.list("shrunk/")).hasSize(2);
    }

    @Test
    void anUndeleteAddsAPartitionOnlyForAClientThatCouldAddAndFillIt() throws Exception {
        admin.java.partitioned("prices").create(2, LogSettings.KEEP_ALL.withCompactByKey(true));
        admin.command("acl add user create,alter --topic prices");
        user.java.createLog("free-prices");
        user.java.append("free-prices", Effects.RECORD);
        DeletedLog filled = delete("free-prices");
        assertThatThrownBy(() -> user.java.undelete(filled, "prices/2"))
                .hasMessageContaining("'append' on log 'prices/2'");

        admin.command("acl add user write --topic prices");
        assertThatThrownBy(() -> user.java.undelete(filled, "prices/2")) // a new partition would be compacted
                .hasMessageContaining("'alter' on log 'prices/2'");
        user.java.createLog("free-compacted", LogSettings.KEEP_ALL.withCompactByKey(true));
        user.java.undelete(delete("free-compacted"), "prices/2");
        assertThat(admin.java.list("prices/")).hasSize(3);
    }

    @Test
    void anUndeleteCannotRemoveTheLimitOnAgeThatItsNewTopicHas() throws Exception {
        LogSettings aging = LogSettings.KEEP_ALL.withMaxAge(Duration.ofDays(1));
        admin.java.partitioned("fleeting").create(2, aging);
        admin.command("acl add user create,alter,write --topic fleeting");
        user.java.createLog("free-aging", aging);
        DeletedLog own = delete("free-aging");

        assertThatThrownBy(() -> user.java.undelete(own, "fleeting/2", true))
                .hasMessageContaining("'alter' on log 'fleeting/2'");
        user.java.undelete(own, "fleeting/2");
    }

    @Test
    void aRightOnANameDoesNotFillANumberedLogThatWillBeNoPartitionOfIt() throws Exception {
        admin.command("acl add user all --topic seller");
        user.java.createLog("free-seller");
        DeletedLog own = delete("free-seller");
        assertThatThrownBy(() -> user.java.undelete(own, "seller/7"))
                .hasMessageContaining("'append' on log 'seller/7'");
    }

    @Test
    void aRightOnTheFirstNumberedLogGivesLaterOnesNoCursor() throws Exception {
        admin.java.createLog("guest/0");
        admin.command("acl add user all --topic guest/0");
        user.java.partitioned("guest").commitCursor("own", Map.of("guest/0", 0L));
        admin.java.partitioned("guest").commitCursor("common", Map.of("guest/0", 0L));
        admin.java.createLog("guest/1");
        assertThat(admin.java.details("guest/0").cursors()).containsOnlyKeys("own", "common");
        assertThat(admin.java.details("guest/1").cursors()).containsOnlyKeys("common");
    }

    @Test
    void aPauseOfNumberedLogsGivesNoneOfThemAQueue() throws Exception {
        admin.java.createLog("renter/0");
        admin.java.createLog("renter/1");
        admin.command("queue create renter/0 work");
        admin.command("queue pause renter work");
        admin.java.createLog("renter/2");
        assertThat(admin.java.queue("renter/0", "work").describe().paused()).isTrue();
        assertThat(admin.java.details("renter/1").cursors()).isEmpty();
        assertThat(admin.java.details("renter/2").cursors()).isEmpty();
    }

    @Test
    void theConditionOfAWriterThatMayFenceOnlyOnePartitionAppliesToTheTopic() throws Exception {
        admin.java.partitioned("visitor").create(2, LogSettings.KEEP_ALL.withIndexKeys(true));
        admin.java.append("visitor/1", Record.of("taken".getBytes(UTF_8), new byte[1]));
        admin.command("acl add user read --topic visitor");
        admin.command("acl add user write --topic visitor/0");
        Consumer<String> appendIfAbsent = key -> user.java
                .admin()
                .call(
                        LogServiceGrpc.getAppendMethod(),
                        AppendRequest.newBuilder()
                                .setKeyedLog("visitor/0")
                                .setBatch(Batches.of("value"))
                                .setTopicPart(TopicPart.getDefaultInstance())
                                .setWriterEpoch(5)
                                .setKeyCondition(KeyCondition.newBuilder().setKey(ByteString.copyFromUtf8(key)))
                                .build());

        assertThatThrownBy(() -> appendIfAbsent.accept("taken")).isInstanceOf(WalnutException.KeyMismatch.class);

        appendIfAbsent.accept("free");
        assertThat(admin.java.details("visitor/0").writerEpoch()).isEqualTo(5);
        assertThat(admin.java.details("visitor/1").writerEpoch()).isZero();
    }

    @Test
    void aRightOnTheFirstNumberedLogGivesLaterOnesNoQueueOrEpoch() throws Exception {
        admin.java.createLog("lodger/0");
        admin.command("acl add user all --topic lodger/0");
        List<String> commands = List.of(
                "queue create lodger work --dead-letter-log free-lodger", "log fence lodger 7", "log declare lodger");
        for (String command : commands) {
            assertThatThrownBy(() -> user.command(command)).hasMessageContaining("would inherit this change");
        }
        user.command("queue create lodger/0 work --dead-letter-log free-lodger");
        admin.java.createLog("lodger/1");
        assertThat(admin.java.details("lodger/1").cursors()).isEmpty();
        assertThat(admin.java.details("lodger/1").writerEpoch()).isZero();

        admin.command("queue create lodger/1 work");
        admin.command("log grow lodger 3");
        assertThat(admin.java.details("lodger/2").cursors()).containsKey("work");

        admin.command("acl add user all --topic lodger");
        for (String command : commands) {
            user.command(command);
        }
    }

    @Test
    void aConditionRevealsNoDeletedLogThatTheClientMayNotRead() throws Exception {
        LogSettings compacted = LogSettings.KEEP_ALL.withCompactByKey(true);
        byte[] key = {1};
        admin.java.createLog("buyer/7", compacted);
        admin.java.append("buyer/7", Record.of(key, new byte[] {7}));
        var _ = delete("buyer/7");
        admin.command("acl add user all --topic buyer");
        user.java.createLog("buyer", compacted);
        user.java.append("buyer", Record.of(key, key));

        AppendCondition seen = AppendCondition.keyAt(key, 0);
        assertThatThrownBy(() -> admin.java.append("buyer", seen, Record.of(key, key)))
                .hasMessageContaining("buyer/7");
        assertThat(user.java.append("buyer", seen, Record.of(key, key)).firstOffset())
                .isEqualTo(1);
    }

    @Test
    void aForbiddenUndeleteNamesTheTopic() {
        user.java.partitioned("free-topic").create(2, LogSettings.KEEP_ALL);
        DeletedLog topic = delete("free-topic");
        assertThatThrownBy(() -> user.java.undelete(topic, "foreign"))
                .isInstanceOf(WalnutException.PermissionDenied.class)
                .hasMessageContaining("cannot undelete the topic 'free-topic'");
    }

    @Test
    void anUndeleteReplacesNoEmptyLog() {
        Stream.of("free-empty", "free-full").forEach(user.java::createLog);
        DeletedLog full = delete("free-full");
        assertThatThrownBy(() -> user.java.undelete(full, "free-empty")).isInstanceOf(WalnutException.LogExists.class);
    }

    @Test
    void aQueueKeepsItsDeadLetterLogUnderAnotherNameOnlyForAClientThatMayAppendThere() throws Exception {
        admin.java.createLog("free-jobs");
        admin.java.partitioned("letters").create(2, LogSettings.KEEP_ALL);
        admin.java.queue("free-jobs", "q").create(QueueSettings.DEFAULTS.withDeadLetterLog("letters"));
        DeletedLog jobs = delete("free-jobs");
        admin.command("acl add user write --topic letters/0");
        assertThatThrownBy(() -> user.java.undelete(jobs, "free-work")).hasMessageContaining("on log 'letters/1'");
        admin.command("acl add user write --topic letters/1");
        user.java.undelete(jobs, "free-work");
    }

    @Test
    void anUndeletedQueueCannotCollectTheDeadLettersOfOtherPartitions() throws Exception {
        admin.java.createLog("gapped/1");
        admin.command("acl add user all --topic gapped/0");
        user.java.createLog("free-collector");
        user.java.queue("free-collector", "q").create(QueueSettings.DEFAULTS);
        DeletedLog collector = delete("free-collector");
        assertThatThrownBy(() -> user.java.undelete(collector, "gapped/0"))
                .hasMessageContaining("'read' on log 'gapped/1'");
    }

    @Test
    void clientsSeeNoUnfinishedRestoreButKeepTheirOwnLogsBelowItsPrefix() throws Exception {
        String working = Effects.workingName("payroll");
        Effects.beginRestore(admin, "payroll");
        admin.java.commitCursor(working + "/0", "auditor", 0);
        admin.command("acl add user all --topic _restore --prefixed");
        admin.command("acl add user describe --cluster");
        user.java.createLog("_restore/notes");
        user.java.commitCursor("_restore/notes", "auditor", 0);

        List<Listing> listings = List.of(
                c -> c.java.list("_restore"),
                c -> c.command("log ls _restore"),
                c -> c.command("group describe auditor"),
                c -> c.rest("GET logs?prefix=_restore"),
                c -> c.console("logs?prefix=_restore"),
                c -> c.console("topics?contains=_restore"),
                c -> c.kafka.listTopics().names().get(),
                c -> c.kafka
                        .describeLogDirs(List.of(
                                c.kafka.describeCluster().controller().get().id()))
                        .allDescriptions()
                        .get());
        for (Listing listing : listings) {
            assertThat(listing.of(admin).toString()).contains(working);
            assertThat(listing.of(user).toString()).contains("_restore/notes").doesNotContain(working);
        }
        admin.command("acl rm user describe --cluster");

        DeletedLog notes = delete("_restore/notes");
        assertThatThrownBy(() -> user.java.undelete(notes, Effects.workingName("planted") + "/0"))
                .hasMessageContaining("lacks the role admin");
        user.java.undelete(notes, notes.name());
    }

    private interface Listing {
        Object of(SecureClients clients) throws Exception;
    }

    @Test
    void aRestoreDoesNotContinueInLogsThatItHasNotFilled() {
        String planted = Effects.workingName("ledger") + "/0"; // up to 0.5.0, a client could create it
        admin.java.createLog(planted);
        admin.java.append(planted, Effects.RECORD);
        assertThatThrownBy(() -> Effects.beginRestore(admin, "ledger")).hasMessageContaining("walnut log rm _restore/");
    }
}
