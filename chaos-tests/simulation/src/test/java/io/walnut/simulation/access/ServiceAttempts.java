package io.walnut.simulation.access;

import static io.walnut.simulation.access.Attempt.change;
import static io.walnut.simulation.access.Attempt.read;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.security.Acl.Operation;
import io.walnut.node.security.StoredPassword;
import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.WebHook;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.node.service.read.ReadSink;
import io.walnut.node.service.read.ReadSpec;
import io.walnut.node.service.topic.TopicSummary;
import io.walnut.simulation.access.Rights.Effect;
import io.walnut.simulation.access.Rights.Verdict;
import io.walnut.simulation.model.ModelDeletions;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.topic.ModelTopic;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.command.Settlement;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The calls of the service layer, each with the permissions that it needs. */
record ServiceAttempts(Scene scene) {
    static final String TOPIC = Scene.TOPIC;
    static final String LOG = "a";
    static final String LETTERS = LOG + ".dead-letters";
    static final String SHARE_GROUP = "g";
    private static final String CURSOR = "own";
    private static final Consistency NOW = Consistency.LINEARIZABLE;
    private static final long ANY = Command.ANY_LOG;

    /** Jobs never become dead letters, because the leader would then change the users' logs by itself. */
    private static final QueueOperations.Changes ENDLESS = new QueueOperations.Changes(
            OptionalLong.of(50),
            OptionalLong.of(1000),
            OptionalLong.empty(),
            OptionalLong.empty(),
            Optional.of(LETTERS));

    static boolean isOwn(String log) {
        return log.equals(TOPIC) || log.startsWith(TOPIC + "/") || log.equals(LOG) || log.equals(LETTERS);
    }

    static String ownLog(RandomGenerator random) {
        return Scene.pick(random, List.of(LOG, TOPIC + "/0", TOPIC + "/1"));
    }

    String anyLog(RandomGenerator random) {
        return random.nextBoolean() ? ownLog(random) : scene.anyLog(random);
    }

    Attempt any(RandomGenerator random) {
        return switch (random.nextInt(10)) {
            case 0 -> appending(random);
            case 9 -> creating(random);
            case 8 -> fencing(random);
            case 1, 2 -> managing(random);
            case 3, 4 -> consuming(random);
            case 5, 6 -> reading(random);
            default -> listing(random);
        };
    }

    private NewBatch batch(String log, String key) {
        long epoch = new ModelTopic(scene.group, log)
                .logs().stream().mapToLong(each -> each.writerEpoch).max().orElse(0);
        return NewBatch.of(log, WrittenRecord.encode(List.of(new WrittenRecord(key, scene.newValue()))), 1, "")
                .withConditions(OptionalLong.empty(), epoch);
    }

    /**
     * An append in a newer epoch may fence other partitions, but only those to which its client may append. partitions.md: "A new partition
     * has the settings, the writer epoch" of its topic, so one that is created during the call gets that epoch in either order.
     */
    private Attempt fencing(RandomGenerator random) {
        NewBatch first = batch(TOPIC, Scene.anyKey(random));
        NewBatch batch = first.withConditions(OptionalLong.empty(), first.writerEpoch() + 1);
        List<String> fenced = new ArrayList<>();
        return change(
                "appends to the topic in the next writer epoch",
                rights -> fenced.stream()
                        .map(each -> rights.on(Effect.APPEND, each))
                        .reduce(rights.onSome(Effect.APPEND, TOPIC), Verdict::and),
                (service, call) -> {
                    long began = scene.model.index();
                    long index = service.router()
                            .append(call, batch)
                            .getFirst()
                            .receipt()
                            .token();
                    if (!(scene.group.command(index) instanceof Command.Append all
                            && all.items().size() > 1)) {
                        scene.model.logs().stream()
                                .filter(each -> each.fencedIndex == index && each.createdIndex <= began)
                                .forEach(each -> fenced.add(each.name));
                    }
                });
    }

    private Attempt appending(RandomGenerator random) {
        String log = ownLog(random);
        String other = log.equals(LOG) ? TOPIC + "/1" : LOG;
        NewBatch batch = batch(log, null);
        NewBatch second = batch(other, null);
        String key = scene.newValue();
        NewBatch conditional = batch(random.nextBoolean() ? log : TOPIC, key)
                .withKeys(new NewBatch.Keys(null, UTF_8.encode(key), KeyChecks.ABSENT));
        NewBatch byName = batch(TOPIC, key);
        var move = new CursorUpdate(other, CURSOR, 0, OptionalLong.empty(), Command.NO_EPOCH);
        Function<Rights, Verdict> appends = rights -> rights.on(Effect.APPEND, log);
        return Scene.pick(
                random,
                List.of(
                        change(
                                "appends to " + log,
                                appends,
                                (service, call) ->
                                        service.appends().append(call, batch).get()),
                        change(
                                "streams to " + log,
                                appends,
                                (service, call) -> service.appends()
                                        .openSequence(call, () -> {}, () -> false)
                                        .append(batch)
                                        .get()),
                        change(
                                "appends to the topic",
                                rights -> rights.onSome(Effect.APPEND, TOPIC),
                                (service, call) -> service.router().append(call, byName)),
                        change(
                                "asks for a route",
                                rights -> rights.onSome(Effect.APPEND, TOPIC),
                                (service, call) ->
                                        service.router().route(call, new TopicName(TOPIC, true, ANY), byName, true)),
                        change(
                                "delivers a web hook to " + log,
                                rights -> rights.on(Effect.DELIVER, log),
                                (service, call) -> service.router().append(call.asWebHook(), batch)),
                        change(
                                "asks how to deliver to " + log,
                                rights -> rights.on(Effect.DELIVER, log),
                                (service, call) -> service.topics().webHook(call.asWebHook(), log)),
                        change(
                                "appends to " + conditional.log() + " if a key is absent",
                                rights -> rights.onSome(Effect.APPEND, conditional.log())
                                        .and(rights.on(Effect.READ, conditional.log())),
                                (service, call) -> service.router().append(call, conditional)),
                        change(
                                "appends to " + log + " in a call of its own if a key is absent",
                                rights -> appends.apply(rights).and(rights.on(Effect.READ, log)),
                                (service, call) -> service.appends()
                                        .append(call, batch(log, key).withKeys(conditional.keys()))
                                        .get()),
                        change(
                                "appends to " + log + " and " + other,
                                rights -> appends.apply(rights).and(rights.on(Effect.APPEND, other)),
                                (service, call) ->
                                        service.appends().appendAll(call, List.of(batch, second), List.of())),
                        change(
                                "appends to " + log + " and moves a cursor of " + other,
                                rights -> appends.apply(rights).and(rights.on(Effect.CONSUME, other)),
                                (service, call) -> service.appends().appendAll(call, List.of(batch), List.of(move))),
                        change(
                                "opens a producer of " + log,
                                appends,
                                (service, call) -> service.producers().open(call, log, ANY, 7, 0, false)),
                        change(
                                "removes a producer of " + log,
                                appends,
                                (service, call) -> service.producers().open(call, log, ANY, 7, 0, true)),
                        change(
                                "resolves an append to " + log,
                                appends,
                                (service, call) -> service.producers()
                                        .resolve(call, log, new NewBatch.Stamp(8, 1, 0, OptionalLong.empty()))),
                        change(
                                "fences the topic",
                                rights -> rights.on(Effect.APPEND, TOPIC),
                                (service, call) -> service.fences().fence(call, TopicName.of(TOPIC), 1)),
                        change(
                                "fences " + LOG,
                                rights -> rights.on(Effect.APPEND, LOG),
                                (service, call) -> service.fences().fence(call, LOG, ANY, 1))));
    }

    private Attempt creating(RandomGenerator random) {
        int size = new ModelTopic(scene.group, TOPIC).partitions().size();
        return Scene.pick(
                random,
                List.of(
                        change(
                                "creates " + LOG,
                                rights -> Verdict.of(rights.may(Effect.CREATE, LOG)),
                                (service, call) -> service.logs().create(call, LOG, Map.of(), true)),
                        change(
                                "creates the topic",
                                rights -> size > 0 || rights.isBlocked(TOPIC, 2)
                                        ? Verdict.EITHER
                                        : Verdict.of(rights.mayOnNew(Effect.CREATE, TOPIC + "/0")
                                                && rights.mayOnNew(Effect.CREATE, TOPIC + "/1")),
                                (service, call) -> service.topics().create(call, TOPIC, 2, Map.of(), 0)),
                        change(
                                "adds a partition",
                                // "Denying DESCRIBE denies both, as well as changing a topic."
                                rights -> size == 0
                                                || size > 3
                                                || rights.isBlocked(TOPIC, size + 1)
                                                || rights.logsOf(TOPIC).size() != size
                                        ? Verdict.EITHER
                                        : Verdict.of(rights.mayOnNew(Effect.ADD_PARTITION, TOPIC + "/" + size))
                                                .and(
                                                        rights.may(Effect.DESCRIBE, TOPIC + "/0")
                                                                ? Verdict.ALLOWED
                                                                : Verdict.EITHER),
                                (service, call) ->
                                        service.topics().grow(call, TopicName.of(TOPIC), Math.min(size + 1, 4)))));
    }

    private Attempt managing(RandomGenerator random) {
        String log = ownLog(random);
        String name = Scene.pick(random, List.of(TOPIC, TOPIC, LOG));
        Map<Setting, Long> settings = Map.of(Setting.MAX_RECORD_BYTES, 1000 + random.nextLong(1000));
        Function<Rights, Verdict> alters = rights -> rights.on(Effect.ALTER, log);
        return Scene.pick(
                random,
                List.of(
                        change(
                                "alters " + log,
                                alters,
                                (service, call) -> service.alters().alter(call, log, ANY, settings)),
                        change(
                                "alters " + name,
                                rights -> rights.on(Effect.ALTER, name),
                                (service, call) ->
                                        service.alters().alter(call, TopicName.of(name), settings, WebHook.NONE)),
                        change(
                                "compacts " + log,
                                alters,
                                (service, call) -> service.logs().compact(call, log, ANY)),
                        change(
                                "seals " + LOG,
                                rights -> rights.on(Effect.ALTER, LOG),
                                (service, call) -> service.fences().seal(call, LOG, ANY)),
                        change(
                                "trims " + log,
                                rights -> rights.on(Effect.TRIM, log),
                                (service, call) -> service.trims().trim(call, log, ANY, 1)),
                        change("deletes records of " + log, rights -> rights.on(Effect.TRIM, log), (service, call) -> {
                            LogInfo found =
                                    service.catalog().find(log).orElseThrow(() -> ServiceException.notFound(log));
                            var _ = service.trims().trim(call, found, found.endOffset());
                        }),
                        change(
                                "trims " + name,
                                rights -> rights.on(Effect.TRIM, name),
                                (service, call) ->
                                        service.trims().trim(call, TopicName.of(name), new OffsetSpec.Last(1))),
                        change(
                                "deletes " + LOG,
                                rights -> rights.on(Effect.DELETE, LOG),
                                (service, call) -> service.deletes().delete(call, LOG, ANY, false)),
                        change(
                                "deletes " + name,
                                rights -> rights.on(Effect.DELETE, name),
                                (service, call) -> service.deletes().delete(call, TopicName.of(name))),
                        change(
                                "deletes the partitions",
                                rights -> rights.logsOf(TOPIC).contains(TOPIC)
                                        ? Verdict.EITHER
                                        : rights.on(Effect.DELETE, TOPIC),
                                (service, call) -> service.deletes().deletePartitions(call, TOPIC, ANY)),
                        change(
                                "creates an internal log",
                                _ -> Verdict.REFUSED,
                                (service, call) ->
                                        service.logs().create(call, "_kafka/groups/" + SHARE_GROUP, Map.of(), true)),
                        change(
                                "removes no ACL",
                                rights -> rights.onCluster(Operation.ALTER),
                                (service, call) -> service.access().changeAcls(call, List.of(), List.of())),
                        change(
                                "removes no password",
                                rights -> rights.onCluster(Operation.ALTER),
                                (service, call) -> service.access().changePasswords(call, List.of(), List.of()))));
    }

    /** See "Permissions" in docs/operate/recovery.md. A purge of a log that is gone already succeeds, and changes nothing. */
    Attempt recovering(RandomGenerator random, ModelDeletions.Deleted deleted, String as) {
        String name = deleted.name();
        ModelLog first = deleted.logs().getFirst();
        long index = first.deletedIndex;
        // guarantees.md: calls that overlap "can take effect in either order". The later one has no effect, and needs
        // no permission for it. Bug: undelete-needs-no-read.
        int alone = first.runningRecoveries > 0 ? 0 : first.recoveries + 1;
        BooleanSupplier overtaken = () -> first.purgeWasDue || first.recoveries > alone;
        Function<Rights, Verdict> deletes = rights ->
                overtaken.getAsBoolean() ? Verdict.EITHER : rights.onDeleted(Effect.DELETE, deleted.logs(), index);
        if (random.nextInt(3) == 0) {
            return change(
                    "purges " + name,
                    deletes,
                    (service, call) -> scene.recover(service, call, name, first, null, false, "user"));
        }
        boolean taken = !new ModelTopic(scene.group, as).logs().isEmpty();
        List<String> oldNames = deleted.logs().stream().map(log -> log.name).toList();
        List<Effect> needed = as.equals(name) ? List.of(Effect.CREATE) : List.of(Effect.CREATE, Effect.APPEND);
        // The manual asks for more if settings go, or if cursors and settings get another name.
        boolean mayNeedMore = deleted.logs().stream()
                .anyMatch(log -> log.setting(Setting.MAX_AGE_MS) > 0
                        || log.setting(Setting.IDLE_SEAL_MS) > 0
                        || (!as.equals(name)
                                && (log.sealed || !log.cursors.isEmpty() || log.alteredIndex > log.createdIndex)));
        return change(
                "brings back " + name + " as " + as,
                rights -> overtaken.getAsBoolean()
                        ? Verdict.EITHER
                        : deletes.apply(rights)
                                .and(rights.onDeleted(Effect.READ, deleted.logs(), index))
                                .and(
                                        taken
                                                        || (deleted.partitions() > 0
                                                                && rights.isBlocked(as, deleted.partitions()))
                                                ? Verdict.EITHER
                                                : Verdict.of(oldNames.stream()
                                                        .allMatch(log -> needed.stream()
                                                                .allMatch(effect -> rights.mayOnNew(
                                                                        effect, as + log.substring(name.length()))))))
                                .and(mayNeedMore ? Verdict.EITHER : Verdict.ALLOWED),
                (service, call) -> scene.recover(service, call, name, first, as, false, "user"));
    }

    private Attempt consuming(RandomGenerator random) {
        String log = ownLog(random);
        String name = Scene.pick(random, List.of(TOPIC, LOG));
        boolean shared = random.nextInt(3) == 0;
        String group = SHARE_GROUP + (random.nextInt(4) == 0 ? "-0123456789abcdef" : ""); // may look like a hash
        String cursor = shared ? "share/" + group : CURSOR;
        String queue = "work";
        var update = new CursorUpdate(log, cursor, 0, OptionalLong.empty(), Command.NO_EPOCH);
        var demand = new JobOperations.Demand(1, 1000, Settlement.DEFAULT_DURATION, 0);
        Function<Rights, Verdict> joins = rights -> shared ? rights.onGroup(Operation.READ, group) : Verdict.ALLOWED;
        Function<Rights, Verdict> removes =
                rights -> shared ? rights.onGroup(Operation.DELETE, group) : Verdict.ALLOWED;
        Function<Rights, Verdict> takes =
                rights -> rights.on(Effect.CONSUME, name).and(rights.on(Effect.READ, name));
        return Scene.pick(
                random,
                List.of(
                        change(
                                "moves " + cursor + " of " + log,
                                rights -> rights.on(Effect.CONSUME, log).and(joins.apply(rights)),
                                (service, call) -> service.cursors().commit(call, ANY, update)),
                        change(
                                "removes " + cursor + " of " + log,
                                rights -> rights.on(Effect.CONSUME, log).and(removes.apply(rights)),
                                (service, call) -> service.cursors().remove(call, ANY, update)),
                        change(
                                "leases " + cursor + " of " + log,
                                rights -> rights.on(Effect.CONSUME, log).and(joins.apply(rights)),
                                (service, call) ->
                                        service.cursors().lease(call, log, ANY, cursor, "user", 1, Command.NO_EPOCH)),
                        change(
                                "moves " + cursor + " of " + name,
                                rights -> rights.on(Effect.CONSUME, name).and(joins.apply(rights)),
                                (service, call) -> service.cursors().commit(call, name, cursor, OffsetSpec.END)),
                        change(
                                "removes " + cursor + " of " + name,
                                rights -> rights.on(Effect.CONSUME, name).and(removes.apply(rights)),
                                (service, call) -> service.cursors().remove(call, name, cursor)),
                        change(
                                "moves the group " + cursor + " in " + name,
                                rights -> rights.onListings()
                                        .and(rights.on(Effect.CONSUME, name))
                                        .and(joins.apply(rights)),
                                (service, call) -> service.groups().seek(call, cursor, name, OffsetSpec.START, false)),
                        change(
                                "plans to move the group " + cursor + " in " + name,
                                rights -> rights.onListings().and(rights.on(Effect.READ, name)),
                                (service, call) -> service.groups().seek(call, cursor, name, OffsetSpec.START, true)),
                        deletingGroup(),
                        change(
                                "creates the queue of " + name,
                                rights -> takes.apply(rights)
                                        .and(Verdict.of(rights.may(Effect.APPEND, LETTERS)
                                                && (!rights.logsOf(LETTERS).isEmpty()
                                                        || rights.may(Effect.CREATE, LETTERS)))),
                                (service, call) ->
                                        service.queues().configure(call, name, queue, ENDLESS, OffsetSpec.START)),
                        change(
                                "takes a job of " + name,
                                takes,
                                (service, call) -> service.jobs().take(call, name, queue, demand)),
                        change(
                                "deletes the queue of " + name,
                                rights -> rights.on(Effect.CONSUME, name),
                                (service, call) -> service.queues().delete(call, name, queue))));
    }

    /** The call removes the cursors that the caller can see. */
    private Attempt deletingGroup() {
        List<String> logs = scene.model.logs().stream()
                .filter(log -> log.cursors.containsKey(CURSOR))
                .map(log -> log.name)
                .toList();
        return change(
                "deletes the group " + CURSOR,
                rights -> rights.onListings()
                        .and(Verdict.of(logs.stream()
                                .allMatch(
                                        log -> !rights.may(Effect.DESCRIBE, log) || rights.may(Effect.CONSUME, log)))),
                (service, call) -> service.groups().delete(call, CURSOR));
    }

    private Attempt reading(RandomGenerator random) {
        String log = anyLog(random);
        String name = Scene.pick(random, List.of(TOPIC, log));
        String id = "stream-" + (1 + random.nextInt(2));
        Function<Rights, Verdict> reads = rights -> rights.on(Effect.READ, log);
        Function<Rights, Verdict> describes = rights -> rights.on(Effect.DESCRIBE, log);
        return Scene.pick(
                random,
                List.of(
                        read("reads " + log, reads, (service, call) -> {
                            service.reads().read(call, fromEnd(log), 1, 0, new IgnoredPages());
                            return true;
                        }),
                        read("tails " + log, reads, (service, call) -> {
                            service.reads().tail(call, fromEnd(log), 10, new IgnoredPages());
                            return true;
                        }),
                        read(
                                "opens " + log,
                                reads,
                                (service, call) -> service.reads().open(call, log, NOW)),
                        read(
                                "searches " + log,
                                reads,
                                (service, call) -> service.reads().findOffset(call, log, Long.MAX_VALUE, NOW)),
                        read(
                                "gets a key of " + name,
                                rights -> rights.on(Effect.READ, name),
                                (service, call) ->
                                        service.gets().get(call, TopicName.of(name), UTF_8.encode("ann"), NOW, null)),
                        read(
                                "finds the offsets of " + name,
                                rights -> rights.on(Effect.READ, name),
                                (service, call) -> {
                                    LogSeries series =
                                            service.topics().find(call, ServiceOperation.READ, TopicName.of(name), NOW);
                                    return service.topics()
                                            .offsets(call, ServiceOperation.READ, series, OffsetSpec.END, NOW);
                                }),
                        read(
                                "finds " + log,
                                describes,
                                (service, call) -> service.logs().find(call, log, NOW)),
                        read(
                                "describes the log " + log,
                                describes,
                                (service, call) -> service.logs().describe(call, log, NOW)),
                        read(
                                "describes " + name,
                                rights -> rights.on(Effect.DESCRIBE, name),
                                (service, call) -> service.topics().describe(call, TopicName.of(name), NOW)),
                        read(
                                "describes the queue of " + name,
                                rights -> rights.on(Effect.DESCRIBE, name),
                                (service, call) -> service.queues().describe(call, name, "jobs")),
                        read(
                                "counts the partitions of " + name,
                                rights -> rights.onSome(Effect.DESCRIBE, name),
                                (service, call) -> service.topics().resolve(call, name, NOW)),
                        read(
                                "describes the transactional id " + id,
                                rights -> rights.onTransactionalId(Operation.DESCRIBE, id),
                                (service, call) -> service.transactions().describe(call, id))));
    }

    private Attempt listing(RandomGenerator random) {
        String prefix = Scene.pick(random, List.of("", "", TOPIC, Scene.TOPIC + "/"));
        int limit = random.nextInt(4);
        Function<Rights, Stream<String>> visible =
                rights -> rights.visibleLogs().stream().filter(log -> log.startsWith(prefix));
        return Scene.pick(
                random,
                List.of(
                        read("lists the logs below '" + prefix + "'", Rights::onListings, (service, call) -> {
                                    List<String> names = new ArrayList<>();
                                    for (var after = Optional.of(""); after.isPresent(); ) {
                                        LogOperations.Listing page = service.logs()
                                                .list(
                                                        call,
                                                        prefix,
                                                        after.get(),
                                                        limit,
                                                        after.get().isEmpty() ? NOW : Consistency.LOCAL);
                                        page.logs().forEach(log -> names.add(log.name()));
                                        after = page.nextAfter();
                                    }
                                    return names;
                                })
                                .showing(rights -> visible.apply(rights).toList()),
                        read("searches for logs below '" + prefix + "'", Rights::onListings, (service, call) -> {
                                    service.catalog().barrier(call);
                                    return service.logs().search(call, prefix, "/1", "", 0).logs().stream()
                                            .map(LogInfo::name)
                                            .toList();
                                })
                                .showing(rights -> visible.apply(rights)
                                        .filter(log -> log.contains("/1"))
                                        .toList()),
                        read(
                                        "lists the topics",
                                        Rights::onListings,
                                        (service, call) ->
                                                service.topics().list(call, "", "", "", 0, NOW).topics().stream()
                                                        .map(TopicSummary::name)
                                                        .toList())
                                .showing(rights -> rights.visibleLogs().stream()
                                        .map(log -> ModelTopic.of(scene.group, log, scene.model.index())
                                                .filter(topic -> rights.on(Effect.DESCRIBE, topic) == Verdict.ALLOWED)
                                                .orElse(log))
                                        .distinct()
                                        .toList()),
                        read(
                                        "lists the groups",
                                        Rights::onListings,
                                        (service, call) -> service.groups().list(call, "").groups().stream()
                                                .filter(group -> group.kind() != ConsumerGroup.Kind.KAFKA)
                                                .flatMap(group -> group.positions().stream()
                                                        .map(position -> position.log() + " " + group.name()))
                                                .collect(Collectors.toSet()))
                                .showing(rights -> rights.visibleLogs().stream()
                                        .map(log -> scene.model.find(log).orElseThrow())
                                        .filter(log -> !log.name.startsWith("workers/") || log.end > 0)
                                        .flatMap(log ->
                                                log.cursors.keySet().stream().map(cursor -> log.name + " " + cursor))
                                        .collect(Collectors.toSet())),
                        read(
                                        "lists the ACLs",
                                        rights -> rights.onCluster(Operation.DESCRIBE),
                                        (service, call) -> service.access().acls(call))
                                .showing(_ -> Rights.aclsIn(scene.model.accessAt(scene.model.index()))),
                        read(
                                        "lists the users",
                                        rights -> rights.onCluster(Operation.DESCRIBE),
                                        (service, call) -> service.access().passwords(call).stream()
                                                .map(StoredPassword::key)
                                                .toList())
                                .showing(_ -> scene.model.accessAt(scene.model.index()).keySet().stream()
                                        .filter(key -> key.startsWith("user\0"))
                                        .toList())));
    }

    private ReadSpec fromEnd(String log) {
        long end = scene.model.find(log).map(ModelLog::stableOffset).orElse(0L);
        return new ReadSpec(log, ANY, end, NOW, null, null, true);
    }

    /** Ends a tail after its first page. */
    private static final class IgnoredPages implements ReadSink {
        private boolean served;

        @Override
        public boolean isReady() {
            return true;
        }

        @Override
        public boolean isCancelled() {
            return served;
        }

        @Override
        public void send(LogInfo log, RecordPage page, boolean atEnd) {
            served = true;
        }
    }
}
