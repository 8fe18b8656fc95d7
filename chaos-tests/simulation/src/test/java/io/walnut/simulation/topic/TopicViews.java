package io.walnut.simulation.topic;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.security.Scope;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogDescription;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.SettingValues;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.topic.TopicDescription;
import io.walnut.node.service.topic.TopicOperations;
import io.walnut.node.service.topic.TopicSummary;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.LogSeries;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Describes and lists topics, cursors and groups. An answer must equal the model, unless an entry was committed during the call. */
public final class TopicViews implements Activity {
    private static final List<String> NAMES = List.of(Scene.TOPIC, Scene.TOPIC, "a");
    private static final Consistency NOW = Consistency.LINEARIZABLE;

    /** "Every interface then reports the setting that keeps the fewest records." */
    private static final Set<Setting> LIMITS =
            EnumSet.of(Setting.MAX_AGE_MS, Setting.MAX_RECORDS, Setting.MAX_BYTES, Setting.COMPACT_BY_KEY);

    private final Scene scene;
    private final Model model;
    private final SimulatedClient client;

    public TopicViews(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        this.client = new SimulatedClient(scene, "The dashboard");
    }

    @Override
    public List<Event> observations() {
        return events();
    }

    @Override
    public List<Event> events() {
        return List.of(client.event(2, this::look), client.event(1, this::look));
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        client.start(random, this::look);
    }

    private void look(RandomGenerator random) throws Exception {
        var topic = new ModelTopic(scene.group, Scene.pick(random, NAMES));
        SimulatedNode node = client.anyNode(random);
        describe(node, topic);
        resolve(node, topic);
        findOffsets(random, node, topic);
        describeCursor(random, node, topic);
        list(random, node);
        listCatalog(random, node);
        listGroups(random);
    }

    /** Returns the answer if it can be judged. The call must fail with LOG_NOT_FOUND exactly if its subject is missing. */
    private <T> Optional<T> ask(SimulatedNode node, BooleanSupplier exists, SimulatedClient.Request<T> request)
            throws InterruptedException {
        long index = model.index();
        Reply<T> reply = Reply.callAt(client, node, request);
        check(!scene.calm || reply.isFinal(), "old clients work after a quiet week", reply::toString);
        if (!reply.isFinal() || index != model.index()) {
            return Optional.empty();
        }
        check(
                reply.code() == (exists.getAsBoolean() ? null : Code.LOG_NOT_FOUND),
                "each error has a reason",
                reply::toString);
        return Optional.ofNullable(reply.value());
    }

    private <T> Optional<T> ask(SimulatedNode node, ModelTopic topic, SimulatedClient.Request<T> request)
            throws InterruptedException {
        return ask(node, () -> !topic.logs().isEmpty(), request);
    }

    private static void same(String rule, Object found, Object expected) {
        check(found.equals(expected), rule, () -> "found " + found + ", expected " + expected);
    }

    // ---- Topics

    private void describe(SimulatedNode node, ModelTopic topic) throws InterruptedException {
        record Described(TopicDescription topic, List<LogDescription> logs) {}
        ask(node, topic, (running, call) -> {
                    TopicDescription whole = running.service().topics().describe(call, TopicName.of(topic.name()), NOW);
                    List<LogDescription> logs = new ArrayList<>();
                    for (LogInfo log : whole.logs()) {
                        logs.add(running.service().logs().describe(call, log.name(), Consistency.LOCAL));
                    }
                    return new Described(whole, logs);
                })
                .ifPresent(found -> {
                    String rule = "a topic's description sums up its partitions";
                    List<ModelLog> logs = topic.logs();
                    judge(found.topic.summary(), topic);
                    same(
                            rule,
                            found.topic.logs().stream()
                                    .map(log -> List.of(log.id(), log.startOffset(), log.endOffset()))
                                    .toList(),
                            logs.stream()
                                    .map(log -> List.of(log.id, log.start, log.end))
                                    .toList());
                    same(
                            rule,
                            List.of(
                                    found.topic.bytes(),
                                    found.topic.summary().createdMs(),
                                    found.topic.summary().lastAppendMs()),
                            List.of(
                                    found.logs.stream()
                                            .mapToLong(log -> log.details().bytes())
                                            .sum(),
                                    found.topic.logs().getFirst().createdMs(),
                                    found.topic.logs().stream()
                                            .mapToLong(LogInfo::lastAppendMs)
                                            .max()
                                            .orElseThrow()));
                    Map<String, Long> lags = new TreeMap<>();
                    logs.forEach(log -> log.cursors.forEach((cursor, offset) -> lags.merge(
                            cursor,
                            ModelTopic.recordsFrom(log, offset)
                                    + model.redeliveries.of(log, cursor).size(),
                            Long::sum)));
                    same(rule, found.topic.lagByGroup(), lags);
                    same(rule, found.topic.settings(), settingsOf(logs));
                });
    }

    private void judge(TopicSummary summary, ModelTopic topic) {
        List<ModelLog> logs = topic.logs();
        same(
                "a topic's description sums up its partitions",
                List.of(
                        summary.name(),
                        summary.firstLogId(),
                        summary.partitions(),
                        summary.records(),
                        summary.sealed()),
                List.of(
                        topic.name(),
                        logs.getFirst().id,
                        model.find(topic.name()).isPresent() ? 0 : logs.size(),
                        logs.stream().flatMap(ModelLog::live).count(),
                        logs.stream().allMatch(log -> log.sealed)));
    }

    private static SettingValues.OfTopic settingsOf(List<ModelLog> logs) {
        Map<Setting, Long> values = new EnumMap<>(Setting.class);
        Set<Setting> differing = EnumSet.noneOf(Setting.class);
        for (Setting setting : Setting.values()) {
            values.put(
                    setting,
                    LIMITS.contains(setting)
                            ? logs.stream()
                                    .mapToLong(log -> log.setting(setting))
                                    .filter(limit -> limit > 0)
                                    .min()
                                    .orElse(0)
                            : logs.getFirst().setting(setting));
            boolean defaultsToDay = setting == Setting.KEEP_DELETES_MS || setting == Setting.IDEMPOTENCY_WINDOW_MS;
            if (logs.stream()
                            .map(log -> defaultsToDay ? log.settingOrDay(setting) : log.setting(setting))
                            .distinct()
                            .count()
                    > 1) {
                differing.add(setting);
            }
        }
        return new SettingValues.OfTopic(values, differing);
    }

    private void resolve(SimulatedNode node, ModelTopic topic) throws InterruptedException {
        ask(node, topic, (running, call) -> running.service().topics().resolve(call, topic.name(), NOW))
                .ifPresent(found -> same(
                        "a name means its log or its partitions",
                        List.of(found.log().map(LogInfo::id), found.partitions(), found.compacted()),
                        List.of(
                                model.find(topic.name()).map(log -> log.id),
                                topic.partitions().size(),
                                topic.partitions().stream().limit(1).anyMatch(ModelLog::isCompacted))));
    }

    private void findOffsets(RandomGenerator random, SimulatedNode node, ModelTopic topic) throws InterruptedException {
        long count = random.nextLong(6);
        long timeMs = scene.scheduler.millis() - Scene.anyDuration(random).toMillis();
        boolean byTime = random.nextBoolean();
        OffsetSpec spec = byTime ? new OffsetSpec.Time(timeMs) : new OffsetSpec.Last(count);
        List<LogOffset> found = ask(node, topic, (running, call) -> {
                    TopicOperations topics = running.service().topics();
                    LogSeries series = topics.find(call, ServiceOperation.READ, TopicName.of(topic.name()), NOW);
                    return topics.offsets(call, ServiceOperation.READ, series, spec, NOW);
                })
                .orElse(List.of());
        for (LogOffset each : found) {
            ModelLog log = model.log(each.log().id());
            long stable = log.stableOffset();
            long expected = byTime
                    ? log.live()
                            .filter(record -> record.appendedMs >= timeMs)
                            .mapToLong(record -> record.offset)
                            .findFirst()
                            .orElse(stable)
                    : ModelTopic.offsetOfLast(log, count);
            check(
                    each.offset() >= log.start
                            && each.offset() <= stable
                            // Any offset of a gap will do.
                            && (ModelTopic.recordsFrom(log, each.offset())
                                            == ModelTopic.recordsFrom(log, Math.min(expected, stable))
                                    || (byTime
                                            && log.live()
                                                    .anyMatch(record -> Math.abs(record.appendedMs - timeMs)
                                                            < model.clocks.slackSince(record.appendedIndex)))),
                    "a search agrees with a scan",
                    () -> "found " + each + " for " + spec + ", expected " + expected);
        }
    }

    private void describeCursor(RandomGenerator random, SimulatedNode node, ModelTopic topic)
            throws InterruptedException {
        String cursor = Scene.pick(
                random,
                Stream.concat(Stream.of("none"), topic.logs().stream().flatMap(log -> log.cursors.keySet().stream()))
                        .toList());
        ask(node, topic, (running, call) -> {
                    TopicOperations topics = running.service().topics();
                    return topics.cursor(
                            call,
                            topics.find(call, ServiceOperation.DESCRIBE, TopicName.of(topic.name()), NOW),
                            cursor);
                })
                .ifPresent(found -> same(
                        "a cursor of a topic has an offset in each partition",
                        found.map(position -> List.of(
                                position.offsets().stream()
                                        .map(LogOffset::offset)
                                        .toList(),
                                position.lag())),
                        Optional.of(topic.logs())
                                .filter(logs -> logs.stream().anyMatch(log -> log.cursors.containsKey(cursor)))
                                .map(logs -> List.of(
                                        logs.stream()
                                                .map(log -> log.cursors.getOrDefault(cursor, log.start))
                                                .toList(),
                                        logs.stream()
                                                .mapToLong(log -> ModelTopic.recordsFrom(
                                                        log, log.cursors.getOrDefault(cursor, 0L)))
                                                .sum()))));
    }

    private void list(RandomGenerator random, SimulatedNode node) throws InterruptedException {
        String prefix = Scene.pick(random, List.of("", "", Scene.TOPIC, Scene.TOPIC + "/"));
        String contains = Scene.pick(random, List.of("", "", "T", "a"));
        int limit = random.nextInt(4);
        List<TopicSummary> found = ask(node, () -> true, (running, call) -> {
                    List<TopicSummary> all = new ArrayList<>();
                    for (var after = Optional.of(""); after.isPresent(); ) {
                        TopicOperations.Page page = running.service()
                                .topics()
                                .list(
                                        call,
                                        prefix,
                                        contains,
                                        after.get(),
                                        limit,
                                        after.get().isEmpty() ? NOW : Consistency.LOCAL);
                        check(limit == 0 || page.topics().size() <= limit, "a page keeps its limit", page::toString);
                        all.addAll(page.topics());
                        after = page.nextAfter();
                    }
                    return all;
                })
                .orElse(null);
        if (found != null) {
            same(
                    "a listing has each topic once",
                    found.stream().map(TopicSummary::name).toList(),
                    model.logs().stream()
                            .map(log -> log.name)
                            .filter(name -> name.startsWith(prefix) && name.contains(contains.toLowerCase(Locale.ROOT)))
                            .sorted()
                            .map(name -> topicOf(name).startsWith(prefix) ? topicOf(name) : name)
                            .distinct()
                            .toList());
            found.forEach(summary -> judge(summary, new ModelTopic(scene.group, summary.name())));
        }
    }

    /** As Kafka's Metadata does. */
    private void listCatalog(RandomGenerator random, SimulatedNode node) throws InterruptedException {
        var scope = new Scope(Scene.pick(random, List.of("", Scene.TOPIC, "a")), random.nextBoolean());
        ask(node, () -> true, (running, call) -> {
                    LogCatalog catalog = running.service().catalog();
                    if (!catalog.tryBarrier(call, Duration.ofSeconds(2))) {
                        throw ServiceException.unavailable("the barrier has failed");
                    }
                    return catalog.list(scope)
                            .map(log -> List.of(log.name(), catalog.writerEpoch(log.id())))
                            .toList();
                })
                .ifPresent(found -> same(
                        "a listing has each log once",
                        found,
                        model.logs().stream()
                                .filter(log -> scope.isPrefix()
                                        ? log.name.startsWith(scope.name())
                                        : log.name.equals(scope.name()))
                                .sorted(Comparator.comparing(log -> log.name))
                                .map(log -> List.of(log.name, log.writerEpoch))
                                .toList()));
    }

    private String topicOf(String log) {
        return ModelTopic.of(scene.group, log, model.index()).orElse(log);
    }

    // ---- Groups

    private void listGroups(RandomGenerator random) throws InterruptedException {
        SimulatedNode leader = scene.group.leader().orElse(client.anyNode(random));
        String after = Scene.pick(random, List.of("", "", "jobs"));
        ask(leader, () -> true, (running, call) -> running.service().groups().list(call, after))
                .ifPresent(found -> {
                    List<ConsumerGroup> groups = found.groups().stream()
                            .filter(group -> group.kind() != ConsumerGroup.Kind.KAFKA)
                            .toList();
                    Map<String, Map<String, ModelLog>> expected = new TreeMap<>();
                    for (ModelLog log : model.logs()) {
                        if (log.name.startsWith("workers/") && log.end == 0) {
                            if (!log.cursors.isEmpty()) {
                                expected.computeIfAbsent(log.name.substring("workers/".length()), _ -> new TreeMap<>());
                            }
                        } else {
                            log.cursors
                                    .keySet()
                                    .forEach(cursor -> expected.computeIfAbsent(cursor, _ -> new TreeMap<>())
                                            .put(log.name, log));
                        }
                    }
                    same(
                            "a group is the cursors of one name",
                            groups.stream().map(ConsumerGroup::name).toList(),
                            expected.keySet().stream()
                                    .filter(name -> name.compareTo(after) > 0)
                                    .toList());
                    groups.forEach(group -> judge(group, expected.get(group.name())));
                });
    }

    /** consumers.md: until a redelivered record is finished, "it counts in the group's lag". */
    private void judge(ConsumerGroup group, Map<String, ModelLog> logs) {
        String name = group.name();
        Predicate<ModelLog> hasQueue = log -> model.queues.of(log).contains(name);
        same(
                "a group is the cursors of one name",
                group.positions().stream()
                        .collect(Collectors.toMap(
                                ConsumerGroup.Position::log,
                                at -> List.of(at.topic(), at.offset(), at.endOffset(), at.lag(), at.queue() != null))),
                logs.values().stream()
                        .collect(Collectors.toMap(
                                log -> log.name,
                                log -> List.of(
                                        topicOf(log.name),
                                        log.cursors.get(name),
                                        log.end,
                                        hasQueue.test(log)
                                                ? model.queues
                                                        .info(log, name, scene.scheduler.millis())
                                                        .depth()
                                                : ModelTopic.recordsFrom(log, log.cursors.get(name))
                                                        + model.redeliveries
                                                                .of(log, name)
                                                                .size(),
                                        hasQueue.test(log)))));
        same(
                "a group is the cursors of one name",
                group.kind(),
                logs.values().stream().anyMatch(hasQueue)
                        ? ConsumerGroup.Kind.QUEUE
                        : model.find("workers/" + name)
                                        .filter(log -> log.end == 0)
                                        .isPresent()
                                ? ConsumerGroup.Kind.WORKER
                                : ConsumerGroup.Kind.CURSOR);
    }
}
