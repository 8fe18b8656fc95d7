package io.walnut.simulation.topic;

import static io.walnut.node.simulation.BrokenRule.check;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.key.HistoryPage;
import io.walnut.node.service.key.HistoryQuery;
import io.walnut.node.service.key.HistoryQuery.Start;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.WebHook;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.StateVersion;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.BiPredicate;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import jdk.jfr.Event;

/** A program that keeps events in the topic, with indexed keys, while an operator grows, trims and archives it. */
public final class EventStore implements Activity {
    private static final String TOPIC = Scene.TOPIC;
    private static final List<String> KEYS = List.of("k0", "k1", "k2");

    private final Scene scene;
    private final Model model;
    private final ModelTopic topic;
    private final KeyMap map;
    private final Accounts accounts;

    /** For each key, the last record of an earlier read, as in a snapshot. */
    private final Map<String, ModelRecord> snapshots = new HashMap<>();

    private final List<SimulatedClient> users;
    private final SimulatedClient operator;

    public EventStore(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        this.topic = new ModelTopic(scene.group, TOPIC);
        this.map = new KeyMap(scene, TOPIC);
        this.accounts = new Accounts(scene);
        this.users = List.of(new SimulatedClient(scene, "Aggregate 1"), new SimulatedClient(scene, "Aggregate 2"));
        this.operator = new SimulatedClient(scene, "The operator of the events");
    }

    @Override
    public List<Event> events() {
        return Stream.concat(
                        users.stream().map(user -> user.event(4, random -> use(random, user))),
                        Stream.of(operator.event(2, this::operate)))
                .toList();
    }

    @Override
    public List<Event> observations() {
        return List.of(operator.event(1, random -> read(random, operator, TOPIC, Scene.pick(random, KEYS))));
    }

    private void use(RandomGenerator random, SimulatedClient user) throws Exception {
        if (model.version() < StateVersion.KEY_HISTORY) {
            return; // the setting would switch the state to its version, and other activities need time on the older
            // ones
        }
        if (topic.partitions().isEmpty()) {
            create(random, user);
        } else if (!topic.partitions().stream().allMatch(ModelLog::keepsHistory) && random.nextBoolean()) {
            var _ = topic.alter(user, Map.of(Setting.INDEX_KEYS, 1L, Setting.COMPACT_BY_KEY, 0L));
        }
        for (int left = random.nextInt(1, 6); left > 0 && !topic.partitions().isEmpty(); left--) {
            String key = Scene.pick(random, KEYS);
            switch (random.nextInt(15)) {
                case 0, 1 -> append(user, events(random, TOPIC, key));
                case 2 -> append(user, events(random, Scene.pick(random, topic.partitions()).name, key));
                case 3, 4 -> decide(random, user, key);
                case 10 -> accounts.change(random, user);
                case 11 -> accounts.get(random, user, scene.anyName(random), key);
                case 12, 13 -> readAfterSnapshot(random, user, key);
                case 14 -> accounts.createAfterTrim(random, user, TOPIC);
                case 8 -> appendToAll(random, user, key);
                case 5 -> get(random, user, key);
                case 6, 7 -> read(random, user, TOPIC, key);
                default -> read(random, user, scene.anyName(random), key);
            }
        }
    }

    private NewBatch events(RandomGenerator random, String name, String key) {
        List<WrittenRecord> records = Stream.generate(() ->
                        new WrittenRecord(random.nextBoolean() ? key : Scene.pick(random, KEYS), scene.newValue()))
                .limit(random.nextInt(1, 5))
                .toList();
        return NewBatch.of(name, WrittenRecord.encode(records), records.size(), "")
                .withConditions(OptionalLong.empty(), topic.epoch());
    }

    private static void append(SimulatedClient user, NewBatch batch) throws InterruptedException {
        user.say("appends " + WrittenRecord.decode(batch.records()) + " to " + batch.log());
        var _ = Reply.call(user, 1, (node, call) -> node.service().router().append(call, batch));
    }

    /** One entry then has records of the key in several partitions. */
    private void appendToAll(RandomGenerator random, SimulatedClient user, String key) throws InterruptedException {
        List<NewBatch> batches = new ArrayList<>();
        topic.partitions()
                .forEach(log -> batches.add(random.nextInt(batches.size() + 1), events(random, log.name, key)));
        user.say("appends to all partitions at once");
        var _ = Reply.call(user, 1, (node, call) -> node.service().appends().appendAll(call, batches, List.of()));
        read(random, user, TOPIC, key);
    }

    /** Appends an event on the condition that the history is still the one that was read. */
    private void decide(RandomGenerator random, SimulatedClient user, String key) throws InterruptedException {
        boolean backwards = random.nextInt(4) == 0;
        if (readAll(random, user, TOPIC, key, new Start.Edge(), backwards, (_, _) -> true)
                .isEmpty()) {
            return;
        }
        if (random.nextBoolean() && !topic.partitions().isEmpty()) {
            NewBatch rival =
                    events(random, random.nextBoolean() ? TOPIC : Scene.pick(random, topic.partitions()).name, key);
            operator.start(random, _ -> append(operator, rival));
        }
        accounts.change(random, user);
    }

    private void readAfterSnapshot(RandomGenerator random, SimulatedClient user, String key)
            throws InterruptedException {
        ModelRecord last = snapshots.get(key);
        if (last != null && topic.logs().contains(last.log) && last.removal != ModelRecord.Removal.COMPACTED) {
            var after = new Start.After(last.log.name, last.offset);
            var _ = readAll(random, user, TOPIC, key, after, false, (record, _) -> follows(record, last));
        }
    }

    private void get(RandomGenerator random, SimulatedClient user, String key) throws InterruptedException {
        long index = model.index();
        long beganMs = scene.scheduler.millis();
        Reply<Optional<KeyMap.Found>> reply = Reply.callAt(
                user,
                user.anyNode(random),
                (node, call) -> node.service()
                        .gets()
                        .get(call, TopicName.of(TOPIC), UTF_8.encode(key), Consistency.LINEARIZABLE, null)
                        .found()
                        .map(KeyMap.Found::of));
        if (index == model.index()) {
            map.judge(key, reply, beganMs);
        }
    }

    private void read(RandomGenerator random, SimulatedClient user, String name, String key)
            throws InterruptedException {
        long index = model.index();
        List<KeyMap.Found> all = readAll(random, user, name, key, new Start.Edge(), false, (_, _) -> true)
                .orElse(List.of());
        int skipped = random.nextInt(all.size() + 1);
        Optional<List<KeyMap.Found>> again;
        switch (all.isEmpty() ? 0 : random.nextInt(3)) {
            case 0 -> {
                skipped = 0;
                again = readAll(random, user, name, key, new Start.Edge(), true, (_, _) -> true);
            }
            case 1 ->
                again = readAll(
                        random, user, name, key, new Start.Last(all.size() - skipped), false, EventStore::follows);
            default -> {
                skipped = Math.max(1, skipped);
                again = readAll(
                        random,
                        user,
                        name,
                        key,
                        new Start.After(
                                all.get(skipped - 1).log(), all.get(skipped - 1).offset()),
                        false,
                        EventStore::follows);
            }
        }
        List<KeyMap.Found> expected = all.subList(skipped, all.size());
        check(
                index != model.index()
                        || all.isEmpty()
                        || again.map(expected::equals).orElse(true),
                "each way to read a history agrees",
                () -> again + ", expected " + expected);
    }

    static boolean hasRemovedRecords(ModelLog log) {
        return log.start > 0
                || log.records.values().stream()
                        .anyMatch(record -> !record.isLive() && record.removal != ModelRecord.Removal.ABORTED);
    }

    private Optional<ModelRecord> recordAt(Start start) {
        return start instanceof Start.After(String log, long offset)
                ? model.find(log).map(found -> found.records.get(offset))
                : Optional.empty();
    }

    private boolean isTrimmed(ModelRecord record) {
        return record.offset < record.log.start
                || record.wasPassedInAFormerPartition(model)
                || HistoryCheck.countsAsTrimmed(
                        record,
                        topic.logs().stream()
                                .flatMap(log -> log.records.values().stream())
                                .filter(other -> record.payload.key().equals(other.payload.key()))
                                .toList());
    }

    private static boolean follows(ModelRecord record, ModelRecord first) {
        return first != null && HistoryCheck.isBefore(first, record);
    }

    /** Reads each page at another node. Returns the oldest record first, or nothing after an error. */
    private Optional<List<KeyMap.Found>> readAll(
            RandomGenerator random,
            SimulatedClient user,
            String name,
            String key,
            Start first,
            boolean backwards,
            BiPredicate<ModelRecord, ModelRecord> wanted)
            throws InterruptedException {
        var expected = new HistoryCheck(new ModelTopic(scene.group, name), map, key);
        var reading = new SeenKey.Reading(new ModelTopic(scene.group, name), key);
        ModelRecord after = recordAt(first).orElse(null);
        long index = model.index();
        List<ModelLog> before = model.logsOf(name);
        List<KeyMap.Found> found = new ArrayList<>();
        user.say("reads the history of " + key + " in " + name + " from " + first + (backwards ? ", backwards" : ""));
        for (Start start = first; ; ) {
            Duration patience = Duration.ofMillis(backwards || random.nextInt(4) > 0 ? 0 : random.nextLong(500));
            var query = new HistoryQuery(
                    TopicName.of(name),
                    UTF_8.encode(key),
                    start,
                    backwards,
                    random.nextInt(1, 8),
                    patience,
                    Consistency.LINEARIZABLE);
            Reply<HistoryPage> reply = Reply.callAt(
                    user,
                    user.anyNode(random),
                    (node, call) -> node.service().histories().read(call, query, () -> false));
            if (index == model.index() && reply.isFinal() && !model.logsOf(name).isEmpty()) {
                Code error =
                        model.logsOf(name).stream().allMatch(ModelLog::keepsHistory) ? null : Code.INVALID_ARGUMENT;
                check(
                        reply.code() == error
                                || (reply.code() == Code.OFFSET_TRIMMED && after != null && isTrimmed(after))
                                || (reply.code() == Code.REFUSED && expected.mayRefuse()),
                        "each error has a reason",
                        () -> reply + ", expected " + error);
            }
            // keys.md: older records "count as removed, too. The same holds while a partition is deleted."
            // Bug: any-deletion-trims-a-history.
            check(
                    reply.code() != Code.OFFSET_TRIMMED
                            || Stream.concat(before.stream(), model.logsOf(name).stream())
                                    .anyMatch(EventStore::hasRemovedRecords)
                            || (after != null && after.wentWithAPartition(model))
                            || topic.logs().stream()
                                    .anyMatch(log -> log.deletions().findAny().isPresent()),
                    "each error has a reason",
                    reply::toString);
            if (!reply.ok()) {
                check(!scene.calm || reply.isFinal(), "old clients work after a quiet week", reply::toString);
                return Optional.empty();
            }
            reply.value().records().forEach(record -> found.add(KeyMap.Found.of(record)));
            boolean _ = accounts.remember(reading.returned(reply.value().version(), false));
            start = new Start.Resume(reply.value().position());
            if (reply.value().atEnd()) {
                break;
            }
        }
        List<KeyMap.Found> ordered = backwards ? found.reversed() : found;
        expected.judge(ordered, after, model.logsOf(name), wanted);
        if (!ordered.isEmpty() && random.nextInt(3) == 0) {
            recordAt(new Start.After(ordered.getLast().log(), ordered.getLast().offset()))
                    .filter(record -> KeyMap.isAt(record, ordered.getLast()))
                    .ifPresent(record -> snapshots.put(key, record));
        }
        return Optional.of(ordered);
    }

    private void create(RandomGenerator random, SimulatedClient client) throws InterruptedException {
        int size = random.nextInt(1, 3);
        long requestId = random.nextLong();
        client.say("creates the topic " + TOPIC + " with " + size + " partitions");
        var _ = Reply.call(client, 2, (node, call) -> {
            node.service().topics().create(call, TOPIC, size, Map.of(Setting.INDEX_KEYS, 1L), requestId);
            return true;
        });
    }

    private void operate(RandomGenerator random) throws Exception {
        List<ModelLog> partitions = topic.partitions();
        int how = random.nextInt(8);
        if (partitions.isEmpty()) {
            return;
        }
        if (how == 7) {
            interruptHistories(random, partitions);
            return;
        }
        if (how == 6 && partitions.size() > 1) {
            ModelLog last = partitions.getLast();
            operator.say("deletes " + last.name);
            var _ = Reply.call(operator, 1, (node, call) -> {
                node.service().deletes().delete(call, TOPIC + "/" + (partitions.size() - 1), last.id, true);
                return true;
            });
            return;
        }
        var name = TopicName.of(random.nextBoolean() ? TOPIC : Scene.pick(random, partitions).name);
        var kept = new OffsetSpec.Last(random.nextLong(6));
        Map<Setting, Long> settings = how == 3
                ? Map.of(Setting.MAX_RECORDS, random.nextLong(12))
                : Map.of(
                        how == 4 ? Setting.MAX_AGE_MS : Setting.KEEP_LOCAL_MS,
                        Scene.anyDuration(random).toMillis());
        int size = Math.min(Scene.MAX_PARTITIONS, partitions.size() + 1);
        operator.say(
                how < 2
                        ? "grows " + TOPIC + " to " + size
                        : how == 2
                                ? "trims " + name.name() + " to " + kept
                                : "sets " + settings + " for " + name.name());
        var _ = Reply.call(operator, 1, (node, call) -> {
            switch (how) {
                case 0, 1 -> node.service().topics().grow(call, TopicName.of(TOPIC), size);
                case 2 -> node.service().trims().trim(call, name, kept);
                default -> node.service().alters().alter(call, name, settings, WebHook.NONE);
            }
            return true;
        });
    }

    /** Writes and removes events while the topic, or one partition, keeps no histories. The users then switch them on again. */
    private void interruptHistories(RandomGenerator random, List<ModelLog> partitions) throws InterruptedException {
        if (model.version() < StateVersion.KEY_HISTORY) {
            return;
        }
        boolean compacts = random.nextBoolean();
        var altered = random.nextInt(3) > 0 ? topic : new ModelTopic(scene.group, Scene.pick(random, partitions).name);
        var _ = altered.alter(operator, compacts ? Map.of(Setting.COMPACT_BY_KEY, 1L) : Map.of(Setting.INDEX_KEYS, 0L));
        String key = Scene.pick(random, KEYS);
        for (int left = random.nextInt(5); left > 0; left--) {
            append(operator, events(random, Scene.pick(random, partitions).name, key));
        }
        var trimmed = TopicName.of(Scene.pick(random, partitions).name);
        var kept = new OffsetSpec.Last(random.nextLong(3));
        operator.say("trims " + trimmed.name() + " to " + kept);
        var _ = Reply.call(operator, 1, (node, call) -> {
            node.service().trims().trim(call, trimmed, kept);
            return true;
        });
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        SimulatedClient user = users.getFirst();
        user.start(random, own -> {
            for (String key : KEYS) {
                for (String name : List.of(TOPIC, "a")) {
                    read(own, user, name, key);
                }
                get(own, user, key);
            }
        });
    }
}
