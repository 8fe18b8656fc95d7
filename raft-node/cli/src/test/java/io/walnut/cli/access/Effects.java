package io.walnut.cli.access;

import static io.walnut.cli.access.Effects.Right.ALTER;
import static io.walnut.cli.access.Effects.Right.ALTER_OTHER;
import static io.walnut.cli.access.Effects.Right.APPEND;
import static io.walnut.cli.access.Effects.Right.APPEND_TO_OTHER;
import static io.walnut.cli.access.Effects.Right.CONSUME;
import static io.walnut.cli.access.Effects.Right.CONSUME_OTHER;
import static io.walnut.cli.access.Effects.Right.CREATE;
import static io.walnut.cli.access.Effects.Right.CREATE_OTHER;
import static io.walnut.cli.access.Effects.Right.DELETE;
import static io.walnut.cli.access.Effects.Right.DELETE_GROUP;
import static io.walnut.cli.access.Effects.Right.DELIVER;
import static io.walnut.cli.access.Effects.Right.GROW;
import static io.walnut.cli.access.Effects.Right.READ;
import static io.walnut.cli.access.Effects.Right.READ_OTHER;
import static io.walnut.cli.access.Effects.Right.TRIM;
import static io.walnut.cli.access.Effects.Right.USE_GROUP;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.client.CursorMove;
import io.walnut.client.DeletedLog;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.OffsetSelector;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.service.append.RestoreOperations;
import io.walnut.protocol.admin.v1.BeginRestoreRequest;
import io.walnut.protocol.admin.v1.RecoveryServiceGrpc;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.jspecify.annotations.Nullable;

/** The table of {@link EffectPermissionsTest}: each effect, the rights that it needs, and the ways to cause it. */
final class Effects {
    static final String SECRET = "secret";

    /** The log that the backup has. */
    static final String SAVED = "saved";

    static final Record RECORD = Record.of(SECRET.getBytes(UTF_8));
    private static final Duration PATIENCE = Duration.ofSeconds(50);

    /** The subject of a right: the topic, a second log, or a Kafka group. */
    enum Resource {
        TOPIC,
        OTHER,
        GROUP
    }

    /** A right, as a permission of the access file and as the operation of an ACL. */
    enum Right {
        READ(Resource.TOPIC, "read", "READ"),
        CONSUME(Resource.TOPIC, "consume", "READ"),
        APPEND(Resource.TOPIC, "append", "WRITE"),
        DELIVER(Resource.TOPIC, "webhook", "WRITE"),
        CREATE(Resource.TOPIC, "create", "CREATE"),
        GROW(Resource.TOPIC, "create", "ALTER"),
        ALTER(Resource.TOPIC, "alter", "ALTER_CONFIGS"),
        TRIM(Resource.TOPIC, "trim", "DELETE"),
        DELETE(Resource.TOPIC, "delete", "DELETE"),
        APPEND_TO_OTHER(Resource.OTHER, "append", "WRITE"),
        READ_OTHER(Resource.OTHER, "read", "READ"),
        CONSUME_OTHER(Resource.OTHER, "consume", "READ"),
        CREATE_OTHER(Resource.OTHER, "create", "CREATE"),
        ALTER_OTHER(Resource.OTHER, "alter", "ALTER_CONFIGS"),
        USE_GROUP(Resource.GROUP, "consume", "READ"),
        DELETE_GROUP(Resource.GROUP, "consume", "DELETE");

        final Resource resource;
        final String permission;
        final String operation;

        Right(Resource resource, String permission, String operation) {
            this.resource = resource;
            this.permission = permission;
            this.operation = operation;
        }
    }

    /** The names and the state of one trial. */
    static final class Subject {
        final String topic;
        final String other;
        final String group;
        /** Partition 0, or the log itself if the topic is a single log. */
        final String first;

        private String cursor = "c";
        private String receipt = "";
        private String answer = "";
        private @Nullable DeletedLog deleted;

        Subject(int number, String topic, boolean partitioned) {
            this.topic = topic;
            other = "o" + number;
            group = "g" + number;
            first = partitioned ? topic + "/0" : topic;
        }

        private String fill(String text) {
            return text.replace("TOPIC", topic)
                    .replace("FIRST", first)
                    .replace("OTHER", other)
                    .replace("GROUP", group)
                    .replace("CURSOR", cursor)
                    .replace("RECEIPT", receipt);
        }

        private DeletedLog deleted() {
            return Objects.requireNonNull(deleted);
        }

        private TopicPartition partition() {
            return new TopicPartition(topic, 0);
        }

        private JobQueue queue(Walnut walnut) {
            return walnut.queue(topic, cursor);
        }
    }

    interface Step {
        void run(SecureClients clients, Subject subject) throws Exception;
    }

    interface Check {
        boolean holds(SecureClients admin, Subject subject) throws Exception;
    }

    record Way(String name, Step step) {}

    /**
     * A row of the table.
     *
     * @param needs empty if the effect needs the role admin
     * @param alsoNeeds the rights whose lack another row tests
     * @param setUp what an admin does first
     */
    record Effect(String name, List<Right> needs, List<Right> alsoNeeds, Step setUp, Check happened, List<Way> ways) {}

    private Effects() {}

    /** Returns the effects on logs that have a name, or get one by being created. */
    static List<Effect> onNamedLogs() {
        List<Effect> all = new ArrayList<>(onRecords());
        all.addAll(onTopics());
        all.addAll(onCursors());
        all.addAll(onQueues());
        return all;
    }

    private static List<Effect> onRecords() {
        Check appended =
                (c, s) -> c.java.partitioned(s.topic).describe().topic().recordCount() == 2;
        return List.of(
                effect(
                        "append",
                        List.of(APPEND),
                        Effects::create,
                        appended,
                        grpc("append", (c, s) -> c.java.partitioned(s.topic).append(RECORD)),
                        grpc("appendAll", (c, s) -> c.java.appendAll(List.of(LogAppend.to(s.first, RECORD)))),
                        http("POST records/TOPIC line"),
                        http("POST batches/TOPIC [{'value': 'line'}]"),
                        kafka(
                                "Produce",
                                (c, s) -> c.producer
                                        .send(new ProducerRecord<>(s.topic, "line"))
                                        .get()),
                        command("append TOPIC")),
                effect("deliver a web hook", List.of(DELIVER), Effects::create, appended, http("POST hooks/TOPIC {}")),
                effect(
                        "fence writers",
                        List.of(APPEND),
                        Effects::create,
                        (c, s) -> c.java.details(s.first).writerEpoch() == 5,
                        grpc("fence", (c, s) -> c.java.fence(s.first, 5)),
                        command("log fence FIRST 5")),
                effect(
                        "read",
                        List.of(READ),
                        Effects::create,
                        (_, s) -> s.answer.contains(SECRET),
                        grpc("read", Effects::read),
                        http("GET records/TOPIC"),
                        new Way("console", (c, s) -> s.answer = c.console("records?log=" + s.first)),
                        kafka("Fetch", Effects::fetch),
                        command("read TOPIC")),
                effect(
                        "copy a record",
                        List.of(READ, CONSUME, APPEND_TO_OTHER),
                        Effects::createBoth,
                        (c, s) -> c.java.describe(s.other).endOffset() == 1,
                        grpc(
                                "replay",
                                (c, s) -> c.java.groups()
                                        .replay(s.first, 0, s.other, CursorMove.of(s.first, s.cursor, 0, 1)))),
                effect(
                        "trim",
                        List.of(TRIM),
                        Effects::create,
                        (c, s) -> c.java.describe(s.first).startOffset() == 1,
                        grpc("trim", (c, s) -> c.java.trim(s.first, 1)),
                        http("DELETE records/TOPIC?before_time=2100-01-01T00:00:00Z"),
                        kafka(
                                "DeleteRecords",
                                (c, s) -> c.kafka
                                        .deleteRecords(Map.of(s.partition(), RecordsToDelete.beforeOffset(1)))
                                        .all()
                                        .get()),
                        command("trim TOPIC --before-time 2100-01-01T00:00:00Z")));
    }

    private static List<Effect> onTopics() {
        return List.of(
                effect(
                        "create",
                        List.of(CREATE),
                        (_, _) -> {},
                        (c, s) -> exists(c, s.topic + "/1"),
                        grpc("create", (c, s) -> c.java.partitioned(s.topic).create(2, LogSettings.KEEP_ALL)),
                        http("PUT logs/TOPIC {'partitions': 2}"),
                        kafka(
                                "CreateTopics",
                                (c, s) -> c.kafka
                                        .createTopics(List.of(new NewTopic(s.topic, 2, (short) 1)))
                                        .all()
                                        .get()),
                        command("log create TOPIC --partitions 2")),
                effect(
                        "grow",
                        List.of(GROW),
                        Effects::create,
                        (c, s) -> exists(c, s.topic + "/2"),
                        grpc("grow", (c, s) -> c.java.partitioned(s.topic).grow(3)),
                        grpc("createLog", (c, s) -> c.java.createLog(s.topic + "/2")),
                        http("PATCH logs/TOPIC {'partitions': 3}"),
                        kafka(
                                "CreatePartitions",
                                (c, s) -> c.kafka
                                        .createPartitions(Map.of(s.topic, NewPartitions.increaseTo(3)))
                                        .all()
                                        .get()),
                        command("log grow TOPIC 3")),
                effect(
                        "alter",
                        List.of(ALTER),
                        Effects::create,
                        (c, s) -> c.rest("GET logs/" + s.first).contains("\"max_age_ms\":7200000"),
                        grpc(
                                "alter",
                                (c, s) -> c.java.partitioned(s.topic)
                                        .alter(LogSettings.UNCHANGED.withMaxAge(Duration.ofHours(2)))),
                        http("PATCH logs/TOPIC {'max_age_ms': 7200000}"),
                        kafka("IncrementalAlterConfigs", Effects::alterRetention),
                        command("log alter TOPIC --max-age 2h")),
                effect(
                        "delete",
                        List.of(DELETE),
                        Effects::create,
                        (c, s) -> !exists(c, s.first),
                        grpc("delete", (c, s) -> c.java.delete(s.topic)),
                        http("DELETE logs/TOPIC"),
                        kafka(
                                "DeleteTopics",
                                (c, s) -> c.kafka
                                        .deleteTopics(List.of(s.topic))
                                        .all()
                                        .get()),
                        command("log rm TOPIC")));
    }

    private static List<Effect> onCursors() {
        Check moved = (c, s) -> c.java.cursor(s.first, s.cursor).orElse(0) == 1;
        Way[] moves = {
            grpc("commitCursor", (c, s) -> c.java.commitCursor(s.first, s.cursor, 1)),
            grpc("appendAll", (c, s) -> c.java.appendAll(List.of(), CursorMove.of(s.first, s.cursor, 0, 1))),
            grpc("seek", (c, s) -> c.java.groups().seek(s.cursor, s.topic, OffsetSelector.END)),
            http("PUT cursors/FIRST?cursor=CURSOR&offset=1"),
            command("cursor set FIRST CURSOR 1"),
            command("group seek CURSOR end")
        };
        Check leased = (c, s) -> c.java.cursors(s.first).getFirst().leaseOwner() != null;
        Way lease = grpc("leaseCursor", (c, s) -> c.java.leaseCursor(s.first, s.cursor, "me", Duration.ofHours(1)));
        return List.of(
                effect("move a cursor", List.of(CONSUME), cursor(""), moved, moves),
                effect("move the cursor of a share group", List.of(CONSUME, USE_GROUP), cursor("share/"), moved, moves),
                effect("lease a cursor", List.of(CONSUME), cursor(""), leased, lease),
                effect(
                        "lease the cursor of a share group",
                        List.of(CONSUME, USE_GROUP),
                        cursor("share/"),
                        leased,
                        lease),
                effect(
                        "remove a cursor",
                        List.of(CONSUME),
                        cursor(""),
                        Effects::isRemoved,
                        grpc("removeCursor", (c, s) -> c.java.removeCursor(s.first, s.cursor)),
                        grpc("delete", (c, s) -> c.java.groups().delete(s.cursor)),
                        http("DELETE cursors/TOPIC?cursor=CURSOR"),
                        command("cursor rm TOPIC CURSOR"),
                        command("group rm CURSOR")),
                effect(
                        "move a Kafka group",
                        List.of(CONSUME, USE_GROUP),
                        Effects::createKafkaGroup,
                        (c, s) -> committed(c, s) == 1,
                        grpc("seek", (c, s) -> c.java.groups().seek("kafka/" + s.group, s.topic, OffsetSelector.END)),
                        kafka("OffsetCommit", (c, s) -> commit(c, s, 1)),
                        command("group seek kafka/GROUP end --log TOPIC")),
                effect(
                        "delete a Kafka group",
                        List.of(DELETE_GROUP),
                        Effects::createKafkaGroup,
                        (c, s) -> committed(c, s) < 0,
                        grpc("delete", (c, s) -> c.java.groups().delete("kafka/" + s.group)),
                        kafka(
                                "DeleteGroups",
                                (c, s) -> c.kafka
                                        .deleteConsumerGroups(List.of(s.group))
                                        .all()
                                        .get()),
                        command("group rm kafka/GROUP")));
    }

    private static List<Effect> onQueues() {
        Check taken = (c, s) ->
                s.answer.contains(SECRET) || s.queue(c.java).describe().locked() == 1;
        Way take = grpc("take", (c, s) -> s.queue(c.java).take(1, PATIENCE));
        Way takeOverHttp = http("POST jobs/TOPIC?queue=CURSOR&wait_ms=50000");
        Way takeByCommand = command("queue take TOPIC CURSOR --wait 50s");
        Check settled = (c, s) -> s.queue(c.java).describe().depth() == 0;
        Way remove = grpc("delete", (c, s) -> s.queue(c.java).delete());
        Way removeOverHttp = http("DELETE queues/TOPIC?queue=CURSOR");
        return List.of(
                effect(
                        "create a queue",
                        List.of(READ, CONSUME, APPEND_TO_OTHER),
                        Effects::createBoth,
                        (c, s) -> !isRemoved(c, s),
                        grpc(
                                "create",
                                (c, s) -> s.queue(c.java).create(QueueSettings.DEFAULTS.withDeadLetterLog(s.other))),
                        http("PUT queues/TOPIC?queue=CURSOR&dead_letter_log=OTHER"),
                        command("queue create TOPIC CURSOR --dead-letter-log OTHER")),
                effect("take a job", List.of(READ, CONSUME), queue(""), taken, take, takeOverHttp, takeByCommand),
                effect(
                        "take a job of a share group",
                        List.of(READ, CONSUME, USE_GROUP),
                        Effects::createShareGroup,
                        taken,
                        take,
                        takeOverHttp,
                        kafka("ShareFetch", Effects::shareFetch),
                        takeByCommand),
                effect(
                        "settle a job",
                        List.of(CONSUME),
                        Effects::takeJob,
                        settled,
                        grpc("ack", (c, s) -> s.queue(c.java).ack(List.of(s.receipt), List.of())),
                        http("POST settlements/TOPIC?queue=CURSOR&receipt=RECEIPT"),
                        command("queue ack TOPIC CURSOR RECEIPT")),
                effect(
                        "settle a job with a result",
                        List.of(CONSUME, APPEND_TO_OTHER),
                        Effects::takeJob,
                        settled,
                        grpc(
                                "ack",
                                (c, s) -> s.queue(c.java)
                                        .ack(List.of(s.receipt), List.of(LogAppend.to(s.other, RECORD)))),
                        http("POST settlements/TOPIC?queue=CURSOR&receipt=RECEIPT&result_log=OTHER line"),
                        command("queue ack TOPIC CURSOR RECEIPT --result-log OTHER")),
                effect(
                        "remove a queue",
                        List.of(CONSUME),
                        queue(""),
                        Effects::isRemoved,
                        remove,
                        removeOverHttp,
                        command("queue rm TOPIC CURSOR")),
                effect(
                        "remove the queue of a share group",
                        List.of(CONSUME, DELETE_GROUP),
                        Effects::createShareGroup,
                        Effects::isRemoved,
                        remove,
                        grpc("removeCursor", (c, s) -> c.java.removeCursor(s.first, s.cursor)),
                        removeOverHttp,
                        kafka(
                                "DeleteShareGroupOffsets",
                                (c, s) -> c.kafka
                                        .deleteShareGroupOffsets(s.group, Set.of(s.topic))
                                        .all()
                                        .get()),
                        command("group rm CURSOR")));
    }

    static List<Effect> onDeletedLogs() {
        Check isBack = (c, s) -> exists(c, s.first);
        Check renamed = (c, s) -> exists(c, s.other) || exists(c, s.other + "/0");
        Way rename = grpc("undelete", (c, s) -> c.java.undelete(s.deleted(), s.other));
        Step aging = (c, s) -> {
            create(c, s);
            c.command(s.fill("log alter TOPIC --max-age 2h"));
        };
        Step expired = (c, s) -> {
            create(c, s);
            s.queue(c.java).create(QueueSettings.DEFAULTS.withoutDeadLetters().withKeepUnfinished(true));
            c.java.partitioned(s.topic).alter(LogSettings.UNCHANGED.withMaxAge(Duration.ofMillis(1)));
            Thread.sleep(2); // the record is now too old, and only its queue keeps it
        };
        Step hooked = (c, s) -> {
            create(c, s);
            c.rest(s.fill("PATCH logs/TOPIC {'webhook_headers': 'x-event'}"));
        };
        Step sealed = (c, s) -> {
            create(c, s);
            c.java.seal(s.first);
        };
        return List.of(
                effect(
                        "purge",
                        List.of(DELETE),
                        deleted(Effects::create),
                        (c, s) -> !c.java.listDeleted(s.topic).contains(s.deleted()),
                        grpc("purge", (c, s) -> c.java.purge(s.deleted())),
                        command("log purge TOPIC")),
                effect(
                        "undelete",
                        List.of(READ, DELETE, CREATE),
                        deleted(queue("share/")),
                        isBack,
                        grpc("undelete", (c, s) -> c.java.undelete(s.deleted(), s.topic)),
                        command("log undelete TOPIC")),
                effect(
                        "undelete without the limit on age",
                        List.of(READ, DELETE, CREATE, ALTER),
                        deleted(aging),
                        isBack,
                        command("log undelete TOPIC --keep-expired")),
                new Effect(
                        "undelete records that are all too old",
                        List.of(ALTER),
                        List.of(READ, DELETE, CREATE),
                        deleted(expired),
                        isBack,
                        List.of(command("log undelete TOPIC"))),
                effect(
                        "undelete under another name",
                        List.of(READ, DELETE, CREATE_OTHER, APPEND_TO_OTHER),
                        deleted(aging),
                        renamed,
                        rename,
                        command("log undelete TOPIC --as OTHER --keep-expired")),
                renaming("a cursor", cursor(""), renamed, rename, CONSUME_OTHER),
                renaming("the cursor of a share group", cursor("share/"), renamed, rename, CONSUME_OTHER, USE_GROUP),
                renaming("a queue", queue(""), renamed, rename, CONSUME_OTHER, READ_OTHER),
                renaming("settings for web hooks", hooked, renamed, rename, ALTER_OTHER),
                renaming("a seal", sealed, renamed, rename, ALTER_OTHER));
    }

    /** The row for a plain undelete under another name covers the rights that every such call needs. */
    private static Effect renaming(String what, Step setUp, Check renamed, Way way, Right... more) {
        return new Effect(
                "undelete " + what + " under another name",
                List.of(more),
                List.of(READ, DELETE, CREATE_OTHER, APPEND_TO_OTHER),
                deleted(setUp),
                renamed,
                List.of(way));
    }

    static List<Effect> ofRestores(Path backups) {
        return List.of(
                effect(
                        "begin a restore",
                        List.of(),
                        (_, _) -> {},
                        (c, s) -> exists(c, workingName(s.topic) + "/0"),
                        grpc("BeginRestore", (c, s) -> beginRestore(c, s.topic))),
                effect(
                        "restore",
                        List.of(),
                        (c, s) -> c.java.createLog(s.topic),
                        (c, s) -> c.java.describe(s.topic).endOffset() == 1,
                        command("backup restore-log " + backups + " " + SAVED + " --as TOPIC")));
    }

    static void beginRestore(SecureClients clients, String name) {
        var request = BeginRestoreRequest.newBuilder().addLogs(BeginRestoreRequest.Log.getDefaultInstance());
        request.getTargetBuilder().setName(name).setSource(1);
        var _ = clients.java.admin().call(RecoveryServiceGrpc.getBeginRestoreMethod(), request.build());
    }

    /** Returns the name of the topic that holds the records during a restore. */
    static String workingName(String target) {
        return new RestoreOperations.Target(target, 0, 1).workingName();
    }

    private static Step deleted(Step setUp) {
        return (admin, subject) -> {
            setUp.run(admin, subject);
            admin.java.delete(subject.topic);
            subject.deleted = admin.java.listDeleted(subject.topic).getFirst();
        };
    }

    private static Effect effect(String name, List<Right> needs, Step setUp, Check happened, Way... ways) {
        return new Effect(name, needs, List.of(), setUp, happened, List.of(ways));
    }

    private static Way grpc(String method, Step step) {
        return new Way("Java " + method, step);
    }

    private static Way kafka(String request, Step step) {
        return new Way("Kafka " + request, step);
    }

    private static Way http(String request) {
        return new Way(request, (c, s) -> s.answer = c.rest(s.fill(request)));
    }

    private static Way command(String words) {
        return new Way("walnut " + words, (c, s) -> s.answer = c.command(s.fill(words)));
    }

    private static void create(SecureClients admin, Subject subject) {
        if (subject.first.equals(subject.topic)) {
            admin.java.createLog(subject.topic);
        } else {
            admin.java.partitioned(subject.topic).create(2, LogSettings.KEEP_ALL);
        }
        admin.java.append(subject.first, RECORD);
    }

    private static void createBoth(SecureClients admin, Subject subject) {
        create(admin, subject);
        admin.java.createLog(subject.other);
    }

    private static Step cursor(String prefix) {
        return (admin, subject) -> {
            create(admin, subject);
            subject.cursor = prefix + subject.group;
            admin.java.commitCursor(subject.first, subject.cursor, 0);
        };
    }

    private static Step queue(String prefix) {
        return (admin, subject) -> {
            create(admin, subject);
            subject.cursor = prefix + subject.group;
            subject.queue(admin.java).create(QueueSettings.DEFAULTS.withoutDeadLetters());
        };
    }

    private static void takeJob(SecureClients admin, Subject subject) throws Exception {
        queue("").run(admin, subject);
        admin.java.createLog(subject.other);
        subject.receipt = subject.queue(admin.java).take(1, PATIENCE).getFirst().receipt();
    }

    private static void createKafkaGroup(SecureClients admin, Subject subject) throws Exception {
        create(admin, subject);
        commit(admin, subject, 0);
    }

    private static void createShareGroup(SecureClients admin, Subject subject) throws Exception {
        queue("share/").run(admin, subject);
        admin.kafka
                .alterShareGroupOffsets(subject.group, Map.of(subject.partition(), 0L))
                .all()
                .get();
    }

    private static void commit(SecureClients clients, Subject subject, long offset) throws Exception {
        clients.kafka
                .alterConsumerGroupOffsets(subject.group, Map.of(subject.partition(), new OffsetAndMetadata(offset)))
                .all()
                .get();
    }

    /** Returns -1 if the group has no offset. */
    private static long committed(SecureClients admin, Subject subject) throws Exception {
        OffsetAndMetadata at = admin.kafka
                .listConsumerGroupOffsets(subject.group)
                .partitionsToOffsetAndMetadata()
                .get()
                .get(subject.partition());
        return at == null ? -1 : at.offset();
    }

    static boolean exists(SecureClients admin, String log) {
        return admin.java.list(log).stream().anyMatch(found -> found.name().equals(log));
    }

    private static boolean isRemoved(SecureClients admin, Subject subject) {
        return admin.java.cursor(subject.first, subject.cursor).isEmpty();
    }

    private static void alterRetention(SecureClients clients, Subject subject) throws Exception {
        var change = new AlterConfigOp(new ConfigEntry("retention.ms", "7200000"), AlterConfigOp.OpType.SET);
        clients.kafka
                .incrementalAlterConfigs(
                        Map.of(new ConfigResource(ConfigResource.Type.TOPIC, subject.topic), List.of(change)))
                .all()
                .get();
    }

    private static void read(SecureClients clients, Subject subject) {
        try (LogReader reader = clients.java.read(subject.first, 0)) {
            subject.answer = new String(Objects.requireNonNull(reader.next()).value(), UTF_8);
        }
    }

    private static void fetch(SecureClients clients, Subject subject) {
        try (var consumer = new KafkaConsumer<String, String>(clients.kafkaSettings(Map.of("fetch.max.wait.ms", 20)))) {
            consumer.assign(List.of(subject.partition()));
            consumer.seek(subject.partition(), 0);
            consumer.poll(PATIENCE).forEach(record -> subject.answer = record.value());
        }
    }

    private static void shareFetch(SecureClients clients, Subject subject) {
        try (var consumer = new KafkaShareConsumer<String, String>(
                clients.kafkaSettings(Map.of("group.id", subject.group, "fetch.max.wait.ms", 20)))) {
            consumer.subscribe(List.of(subject.topic));
            consumer.poll(PATIENCE).forEach(record -> subject.answer = record.value());
        }
    }
}
