package io.walnut.simulation.topic;

import static io.walnut.node.simulation.BrokenRule.check;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.WebHook;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.topic.TopicWriter.Append;
import io.walnut.simulation.topic.TopicWriter.Stored;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.simulation.workload.TopicUse;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.record.BatchWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import jdk.jfr.Event;
import org.apache.kafka.common.utils.Utils;

/**
 * A program that uses a compacted topic as a map, through the service layer and through the Java client, while an operator adds
 * partitions. See docs/develop/partitions.md and docs/develop/keys.md.
 */
public final class GrowingMap implements Activity {
    private static final String TOPIC = Scene.TOPIC;
    private static final List<String> KEYS = List.of("ann", "bob", "eve");

    private final Scene scene;
    private final Model model;
    private final ModelTopic topic;
    private final KeyMap map;
    private final Accounts accounts;
    private final SimulatedClient user;
    private final SimulatedClient operator;
    private final TopicUse reader;
    private final JavaWriter java;
    private final JavaWriter released;
    private final List<TopicWriter> writers;

    /** What the last get of each key has returned. */
    private final Map<String, Optional<KeyMap.Found>> seen = new HashMap<>();

    private final List<FirstAttempt> repeatable = new ArrayList<>();
    private Fence fence;
    private long lastEventMs;

    /** An append with an idempotency key. */
    private static final class FirstAttempt {
        Append append;
        ModelLog partitionZero;
        long beganIndex;
        long beganMs;

        /** The shortest {@code --idempotency-window} that may have applied. */
        long windowMs;

        long acknowledgedIndex = ModelRecord.NEVER;

        /** Whether an attempt has used the idempotency key for each partition instead of the whole topic. */
        boolean perPartition;
    }

    /** All these partitions have been fenced since the entry with this index. */
    private record Fence(long epoch, List<ModelLog> partitions, long index) {
        /** A simulated import uses an epoch that writers use too, and removes it at its end. */
        boolean holds() {
            return partitions.getFirst().existsAs(TOPIC + "/0")
                    && partitions.stream().allMatch(log -> log.unfencedIndex <= index);
        }
    }

    public GrowingMap(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        this.topic = new ModelTopic(scene.group, TOPIC);
        this.map = new KeyMap(scene, TOPIC);
        this.accounts = new Accounts(scene);
        this.user = new SimulatedClient(scene, "The map's user");
        this.operator = new SimulatedClient(scene, "The map's operator");
        this.reader = new TopicUse(scene, "The map's reader");
        this.java = new JavaWriter(scene, user, TOPIC, false);
        this.released = new JavaWriter(scene, user, TOPIC, true);
        this.writers = List.of(java, released, new ServiceWriter(model, user, TOPIC));
    }

    @Override
    public List<Event> events() {
        return List.of(user.event(5, this::use), user.event(3, this::use), operator.event(2, this::operate));
    }

    private void use(RandomGenerator random) throws Exception {
        // A topic would switch the state to its version, and other activities need time on the older ones.
        if (model.version() < StateVersion.SERIES) {
            return;
        }
        if (topic.partitions().isEmpty() ? !create(random, user) : !isMap() && !compactByKey()) {
            return;
        }
        for (int left = 1 + random.nextInt(4); left > 0 && isMap(); left--) {
            TopicWriter writer = Scene.pick(random, writers);
            String key = Scene.pick(random, KEYS);
            switch (random.nextInt(30)) {
                case 0, 1, 2, 3, 4 ->
                    write(random, writer, mayAddId(random, writer, Append.of(newRecords(random), topic.epoch())));
                case 5, 6 -> repeat(random, writer);
                case 7, 8, 9 -> compareAndSet(random, writer, key);
                case 10 -> appendAtEnd(random, writer, key);
                case 11 -> appendInOldEpoch(random, writer, key);
                case 17 -> write(random, writer, Append.of(List.of(put(key)), topic.epoch() + 1));
                case 18 -> awaitExpiry(random, writer, key);
                case 19, 20, 21 -> accounts.get(random, user, TOPIC, key);
                case 22, 23, 24 -> accounts.change(random, user);
                case 25 -> accounts.createAfterTrim(random, user, TOPIC);
                case 26 -> repeatAfterDeletion(random, writer);
                case 27, 28 -> trimAcrossGrowth(random, key);
                case 29 -> moveToSameOffset(random, writer, key);
                case 12 -> putElsewhere(random, key);
                case 13, 14 -> writeAcrossGrowth(random, key);
                case 15 -> appendWithVagueCondition(random, writer, key);
                default -> repeatAfterGrowth(random, writer);
            }
            if (random.nextBoolean()) {
                get(random, Scene.pick(random, writers), key);
            }
        }
        if (random.nextInt(8) == 0) {
            java.close();
            released.close();
        }
    }

    private boolean isMap() {
        return !topic.partitions().isEmpty() && topic.partitions().stream().allMatch(ModelLog::isCompacted);
    }

    private boolean compactByKey() throws InterruptedException {
        return topic.alter(
                user, Map.of(Setting.COMPACT_BY_KEY, 1L, Setting.KEEP_LOCAL_MS, 0L, Setting.KEEP_LOCAL_BYTES, 0L));
    }

    private void get(RandomGenerator random, TopicWriter writer, String key) throws InterruptedException {
        long index = model.index();
        long beganMs = scene.scheduler.millis();
        Reply<Optional<KeyMap.Found>> reply = writer.get(random, key);
        check(!scene.calm || reply.isFinal(), "old clients work after a quiet week", reply::toString);
        if (index == model.index()) {
            map.judge(key, reply, beganMs);
        }
        if (reply.ok()) {
            user.say("gets " + reply.value().map(Object::toString).orElse("nothing") + " for " + key);
            seen.put(key, reply.value());
        }
    }

    // ---- Appends

    private List<WrittenRecord> newRecords(RandomGenerator random) {
        return Stream.generate(() -> switch (random.nextInt(10)) {
                    case 0, 1, 2 -> record(Scene.pick(random, KEYS), null, BatchWriter.FOR_EVER);
                    case 3 -> put(null);
                    case 4 ->
                        record(
                                Scene.pick(random, KEYS),
                                scene.newValue(),
                                Scene.anyDuration(random).toMillis());
                    default -> put(Scene.pick(random, KEYS));
                })
                .limit(random.nextBoolean() ? 1 : 2 + random.nextInt(2))
                .toList();
    }

    private WrittenRecord put(String key) {
        return record(key, scene.newValue(), BatchWriter.FOR_EVER);
    }

    private WrittenRecord record(String key, String value, long timeToLiveMs) {
        lastEventMs = Math.max(lastEventMs + 1, scene.scheduler.millis());
        return new WrittenRecord(key, value, lastEventMs, timeToLiveMs);
    }

    private Append mayAddId(RandomGenerator random, TopicWriter writer, Append append) {
        boolean likeWebHook = writer instanceof ServiceWriter
                && append.conditionKey() == null
                && append.records().size() == 1
                && append.records().getFirst().value() != null;
        return random.nextInt(3) > 0 ? append : append.withId(scene.newValue(), likeWebHook && random.nextBoolean());
    }

    /** Makes a new append. The reply is empty if it shows nothing about whether the conditions held. */
    private Optional<Reply<List<Stored>>> write(RandomGenerator random, TopicWriter writer, Append append)
            throws InterruptedException {
        if (topic.partitions().isEmpty()) {
            return Optional.empty();
        }
        var first = new FirstAttempt();
        first.append = append;
        first.partitionZero = topic.partitions().getFirst();
        first.beganIndex = model.index();
        first.beganMs = scene.scheduler.millis();
        first.windowMs = windowMs();
        first.perPartition = !isWhole(writer);
        if (append.id() != null) {
            repeatable.add(first);
        }
        append.records().stream()
                .filter(record -> record.value() != null)
                .forEach(record -> model.promises.whenAppended(record, copy -> requireFirstCopy(first, copy)));
        long knownIndex = writer.knowsIndex();
        boolean fencesAll = isWhole(writer) && topic.isDeclared();
        if (isWhole(writer)
                && append.conditionKey() == null
                && model.versionAt(knownIndex) >= StateVersion.BOUNDARIES) {
            model.topics.ordered.addAll(append.records());
        }
        map.sending(append.records(), new KeyMap.Write(model.index(), knownIndex));

        Optional<Reply<List<Stored>>> judged = send(random, writer, append);
        judged.ifPresent(reply -> {
            if (reply.ok()) {
                first.acknowledgedIndex = model.index();
                first.windowMs = Math.min(first.windowMs, windowMs());
                if (fencesAll && append.epoch() > 0 && first.partitionZero.existsAs(TOPIC + "/0")) {
                    fence = new Fence(append.epoch(), topic.partitions(), first.beganIndex);
                }
                requireStored(append, reply.value());
                requireRouted(append, topic.sizesSince(knownIndex));
                append.records().stream()
                        .filter(record -> record.value() == null)
                        .forEach(map::requireDeleted);
            } else if (!reply.inDoubt()) {
                repeatable.remove(first);
                model.promises.refused(append.records().stream()
                        .filter(record -> record.value() != null)
                        .toList());
            }
            check(
                    reply.ok()
                            || reply.inDoubt()
                            || append.conditionKey() != null
                            || append.endsAt().isPresent()
                            || reply.code() == Code.FENCED,
                    "each error has a reason",
                    reply::toString);
        });
        return judged.filter(reply -> !reply.inDoubt());
    }

    /** The reply is empty if a fault has caused an error, if the topic was deleted, sealed or altered, or if a newer epoch has begun meanwhile. */
    private Optional<Reply<List<Stored>>> send(RandomGenerator random, TopicWriter writer, Append append)
            throws InterruptedException {
        long knownIndex = writer.knowsIndex();
        // errors.md: a former leader "can refuse a change because of the logs and settings that it last knew".
        // Bug: leader-ignores-a-switch-to-compaction.
        long beganIndex = scene.group.nodes.stream()
                .flatMap(node -> node.running().stream())
                .filter(node ->
                        node.member().isReadyLeader() && !scene.group.leader().equals(Optional.of(node.node())))
                .mapToLong(node -> node.member().appliedIndex())
                .reduce(model.index(), Math::min);
        long epoch = topic.epoch();
        user.say("appends " + append + " through " + writer);
        Reply<List<Stored>> reply = writer.append(random, append);
        user.say("gets " + (reply.ok() ? reply.value() : reply.code()));
        check(!scene.calm || reply.isFinal(), "old clients work after a quiet week", reply::toString);
        boolean sameTopic = topic.partitionsAt(knownIndex).stream()
                .findFirst()
                .filter(first -> first.exists() && first.namedIndex <= knownIndex)
                .isPresent();
        if (!reply.isFinal()
                || !sameTopic
                || !hasLostNoPartitionSince(knownIndex)
                || (reply.code() == Code.FENCED && (topic.epoch() > epoch || mayHaveMetAnImport(append, beganIndex)))) {
            return Optional.empty();
        }
        if ((reply.code() == Code.LOG_SEALED && topic.partitions().stream().anyMatch(log -> log.sealed))
                || (reply.code() == Code.INVALID_ARGUMENT
                        && topic.partitions().stream()
                                .anyMatch(log -> !log.isCompacted() || log.alteredIndex > beganIndex))) {
            return Optional.empty();
        }
        check(reply.code() != Code.FENCED || append.epoch() < epoch, "each error has a reason", reply::toString);
        return Optional.of(reply);
    }

    /** An import has a writer epoch only while it runs. */
    private boolean mayHaveMetAnImport(Append append, long beganIndex) {
        return topic.partitions().stream()
                .anyMatch(log -> log.unfencedIndex > beganIndex && log.importEpoch > append.epoch());
    }

    private boolean hasLostNoPartitionSince(long index) {
        return model.allLogs().stream()
                .filter(log -> log.name.startsWith(TOPIC + "/"))
                .flatMap(ModelLog::deletions)
                .allMatch(deleted -> deleted <= index);
    }

    /** Includes the numbered logs behind a gap, which a repeat still names. Bug: repeat-names-a-log-before-the-gap. */
    private List<ModelRecord> copies(WrittenRecord payload) {
        return model.logs().stream()
                .filter(log -> log.name.startsWith(TOPIC + "/"))
                .flatMap(log -> log.records.values().stream())
                .filter(record -> record.payload.equals(payload))
                .toList();
    }

    private void requireStored(Append append, List<Stored> parts) {
        for (WrittenRecord payload : append.records()) {
            check(
                    copies(payload).stream().anyMatch(copy -> parts.stream().anyMatch(part -> part.holds(copy))),
                    "an acknowledged record is at its offset",
                    () -> payload + " is not in " + parts);
        }
    }

    private void requireRouted(Append append, Set<Integer> sizes) {
        for (WrittenRecord payload : append.records()) {
            check(
                    payload.key() == null
                            || payload.key().equals(append.conditionKey())
                            || copies(payload).stream()
                                    .anyMatch(copy -> sizes.stream()
                                            .anyMatch(size ->
                                                    size > 0 && copy.log.name.equals(home(payload.key(), size)))),
                    "a key goes where Kafka's producer puts it",
                    () -> copies(payload) + " with one of the sizes " + sizes);
        }
    }

    private String home(String key, int size) {
        return topic.partition(Utils.toPositive(Utils.murmur2(key.getBytes(UTF_8))) % size);
    }

    private void awaitExpiry(RandomGenerator random, TopicWriter writer, String key) throws InterruptedException {
        write(random, writer, Append.of(List.of(record(key, scene.newValue(), 300)), topic.epoch()));
        get(random, writer, key);
        user.environment.sleep(Duration.ofMillis(400));
        get(random, writer, key);
    }

    /** The Java client goes on with the number of partitions that it has cached. All keys are written, because a growth moves only some. */
    private void writeAcrossGrowth(RandomGenerator random, String key) throws InterruptedException {
        write(random, java, Append.of(List.of(put(key)), topic.epoch()));
        grow(random, user);
        write(random, writers.getLast(), Append.of(KEYS.stream().map(this::put).toList(), topic.epoch()));
        write(
                random,
                java,
                Append.of(
                        random.nextBoolean()
                                ? KEYS.stream().map(this::put).toList()
                                : List.of(record(key, null, BatchWriter.FOR_EVER)),
                        topic.epoch()));
        reader.startRead(random);
    }

    /** Leaves two values of a key in its former partition, and trims the record that has replaced them. */
    private void trimAcrossGrowth(RandomGenerator random, String key) throws InterruptedException {
        write(random, writers.getLast(), Append.of(List.of(put(key), put(key)), topic.epoch()));
        grow(random, user);
        WrittenRecord newest = random.nextBoolean() ? put(key) : record(key, null, BatchWriter.FOR_EVER);
        write(random, writers.getLast(), Append.of(List.of(newest), topic.epoch()));
        for (ModelRecord record : List.copyOf(model.promises.copies(newest))) {
            if (!record.redundant) {
                var home = TopicName.of(record.log.name);
                user.say("trims " + record.log.name);
                var _ = Reply.call(user, 1, (node, call) -> {
                    node.service().trims().trim(call, home, new OffsetSpec.Last(0));
                    return true;
                });
            }
        }
        reader.startRead(random);
    }

    /** As librdkafka does, with its other partitioner. */
    private void putElsewhere(RandomGenerator random, String key) throws InterruptedException {
        appendTo(Scene.pick(random, topic.partitions()), List.of(put(key)));
    }

    private void appendTo(ModelLog log, List<WrittenRecord> records) throws InterruptedException {
        NewBatch batch = NewBatch.of(log.name, WrittenRecord.encode(records), records.size(), "")
                .withConditions(OptionalLong.empty(), topic.epoch());
        user.say("appends " + records + " to " + log.name);
        var _ = Reply.call(
                user,
                1,
                (node, call) -> node.service().appends().append(call, batch).get());
    }

    // ---- Idempotency keys

    private long windowMs() {
        return topic.partitions().stream()
                .mapToLong(log -> log.settingOrDay(Setting.IDEMPOTENCY_WINDOW_MS))
                .min()
                .orElse(0);
    }

    private boolean isInWindow(FirstAttempt first) {
        if (first.acknowledgedIndex == ModelRecord.NEVER) {
            first.windowMs = Math.min(first.windowMs, windowMs());
        }
        return first.partitionZero.existsAs(TOPIC + "/0")
                && first.append.records().stream()
                        .flatMap(record -> model.promises.copies(record).stream())
                        .allMatch(copy -> copy.log.exists() && copy.log.name.startsWith(TOPIC + "/"))
                // upgrades.md: "Each partition keeps its own idempotency keys", so they go with it.
                && (!first.perPartition || hasLostNoPartitionSince(first.beganIndex))
                && scene.scheduler.millis() + model.clocks.slackSince(first.beganIndex)
                        < first.beganMs + first.windowMs;
    }

    private void requireFirstCopy(FirstAttempt first, ModelRecord copy) {
        List<ModelRecord> earlier = copies(copy.payload);
        check(
                earlier.isEmpty() || (first.append.id() != null && (!isInWindow(first) || mayMissRepeat(first))),
                "a record is stored once",
                () -> copy + " repeats " + earlier);
    }

    /** Returns whether the keys and the epoch of the next append apply to the whole topic. */
    private boolean isWhole(TopicWriter writer) {
        return model.topics.areStored() && !writer.splitsByItself();
    }

    /**
     * upgrades.md, for keys that only the partitions know: "A repeat is recognised after the topic has grown, unless the first attempt was
     * still under way", and the cases that follow there. Bug: repeat-forgotten-after-growth.
     */
    private boolean mayMissRepeat(FirstAttempt first) {
        String key = first.append.conditionKey();
        List<WrittenRecord> records = first.append.records();
        return first.perPartition
                && (topic.grewBetween(first.beganIndex, first.acknowledgedIndex)
                        || (topic.grewBetween(first.beganIndex, model.index()) && topic.grewTwiceAtOneTime())
                        || (key != null && isSpread(key))
                        // The copies of a delete depend on the state, and so does the batch that each partition
                        // compares.
                        || (records.size() > 1
                                && records.stream()
                                        .anyMatch(record -> record.value() == null && isSpread(record.key()))));
    }

    private boolean isSpread(String key) {
        return map.lastOfEachPartition(key, model.index()).size() > 1;
    }

    private void repeat(RandomGenerator random, TopicWriter chosen) throws InterruptedException {
        repeatable.removeIf(first -> !isInWindow(first));
        if (repeatable.isEmpty()) {
            return;
        }
        FirstAttempt first = Scene.pick(random, repeatable);
        TopicWriter writer = first.append.anyRecords() ? writers.getLast() : chosen;
        boolean acknowledged = first.acknowledgedIndex != ModelRecord.NEVER;
        first.perPartition |= !acknowledged && !isWhole(writer);
        if (first.perPartition) {
            first.append.records().forEach(model.topics.ordered::remove);
        }
        boolean same = !acknowledged || random.nextInt(3) > 0;
        List<WrittenRecord> records = same
                ? first.append.records()
                : first.append.records().stream()
                        .map(record -> put(
                                first.perPartition || first.append.conditionKey() != null || random.nextBoolean()
                                        ? record.key()
                                        : Scene.pick(random, KEYS)))
                        .toList();
        long before = countCopies(records);
        Reply<List<Stored>> reply =
                send(random, writer, first.append.with(records, topic.epoch())).orElse(null);
        if (!same
                && first.perPartition
                && !first.append.anyRecords()
                && (reply == null || reply.code() != Code.IDEMPOTENCY_CONFLICT)
                && topic.grewBetween(first.beganIndex, model.index())) {
            repeatable.remove(first); // the idempotency key may now belong to the other records
        }
        if (reply == null || !acknowledged || !isInWindow(first) || mayMissRepeat(first)) {
            return;
        }
        // partitions.md: a repeat fails "if a partition that got its records has been deleted since".
        // Bug: any-deletion-ends-repeats.
        if ((reply.code() == Code.LOG_NOT_FOUND || reply.code() == Code.IDEMPOTENCY_CONFLICT)
                && countCopies(records) == before
                && hasLostALogOf(first)) {
            return;
        }
        // upgrades.md, for older clients: "Each partition keeps its own idempotency keys", so they go with it.
        if (!isWhole(writer) && hasLostALogOf(first)) {
            return;
        }
        // upgrades.md: "A repeat with a condition is refused if numbered logs refuse that condition."
        if (reply.code() == Code.REFUSED
                && countCopies(records) == before
                && first.perPartition
                && first.append.conditionKey() != null
                && map.mayRefuse()) {
            return;
        }
        // upgrades.md: "Using a key again with other records is not always refused."
        if (!same
                && first.perPartition
                && !first.append.anyRecords()
                && topic.grewBetween(first.beganIndex, model.index())) {
            return;
        }
        check(
                countCopies(records) == before
                        && ((same || first.append.anyRecords())
                                ? reply.ok() && reply.value().stream().allMatch(Stored::duplicate)
                                : reply.code() == Code.IDEMPOTENCY_CONFLICT),
                "a topic's idempotency keys are one set",
                () -> reply + " for " + (same ? "the same" : "other") + " records than " + first.append);
        if (same) {
            requireStored(first.append, reply.value());
        }
    }

    private boolean hasLostALogOf(FirstAttempt first) {
        return model.allLogs().stream()
                .flatMap(log -> log.records.values().stream())
                .filter(record -> first.append.records().contains(record.payload))
                .anyMatch(record -> record.log.deletions().anyMatch(index -> index > record.appendedIndex));
    }

    private void repeatAfterGrowth(RandomGenerator random, TopicWriter writer) throws InterruptedException {
        repeatable.clear();
        write(random, writer, Append.of(newRecords(random), topic.epoch()).withId(scene.newValue(), false));
        grow(random, user);
        repeat(random, Scene.pick(random, writers));
    }

    /** Only numbered logs can lose one from the middle. The others are then deleted too, so that the run gets a topic again. */
    private void repeatAfterDeletion(RandomGenerator random, TopicWriter writer) throws InterruptedException {
        repeatable.clear();
        write(random, writer, Append.of(newRecords(random), topic.epoch()).withId(scene.newValue(), false));
        List<ModelLog> partitions = topic.partitions();
        if (partitions.size() < 2 || !model.topics.areStored()) {
            return;
        }
        int number = random.nextInt(1, partitions.size());
        boolean leavesGap = number < partitions.size() - 1;
        if (leavesGap) {
            declare(user, false);
        }
        delete(partitions.get(number));
        repeat(random, Scene.pick(random, writers));
        for (ModelLog log : leavesGap ? partitions.reversed() : List.<ModelLog>of()) {
            delete(log);
        }
    }

    private void delete(ModelLog log) throws InterruptedException {
        String name = log.name;
        user.say("deletes " + name);
        var _ = Reply.call(user, 1, (node, call) -> {
            node.service().deletes().delete(call, name, log.id, true);
            return true;
        });
    }

    private void declare(SimulatedClient client, boolean isTopic) throws InterruptedException {
        client.say("declares " + (isTopic ? "a topic" : "numbered logs"));
        var _ = Reply.call(client, 1, (node, call) -> {
            node.service().alters().declare(call, TOPIC, isTopic);
            return true;
        });
    }

    private long countCopies(List<WrittenRecord> records) {
        return records.stream().mapToLong(record -> copies(record).size()).sum();
    }

    // ---- Conditions

    /** Half of the time, the condition comes from an earlier get, and may be outdated. */
    private void compareAndSet(RandomGenerator random, TopicWriter writer, String key) throws InterruptedException {
        if (random.nextBoolean()) {
            get(random, writer, key);
        }
        setIfAsSeen(random, writer, key);
    }

    /** Between a get and its condition, the key gets the same offset in another partition. Bug: offset-alone-never-refused. */
    private void moveToSameOffset(RandomGenerator random, TopicWriter writer, String key) throws InterruptedException {
        get(random, writer, key);
        KeyMap.Found found = seen.getOrDefault(key, Optional.empty()).orElse(null);
        List<ModelLog> shorter = topic.partitions().stream()
                .filter(log -> found != null && log.end <= found.offset() && found.offset() - log.end < 10)
                .toList();
        if (!shorter.isEmpty()) {
            ModelLog log = Scene.pick(random, shorter);
            appendTo(
                    log,
                    Stream.generate(() -> put(key))
                            .limit(found.offset() - log.end + 1)
                            .toList());
            setIfAsSeen(random, writer, key);
        }
    }

    private void setIfAsSeen(RandomGenerator random, TopicWriter writer, String key) throws InterruptedException {
        KeyMap.Found expected = seen.getOrDefault(key, Optional.empty()).orElse(null);
        List<WrittenRecord> records =
                random.nextInt(4) == 0 ? List.of(put(Scene.pick(random, KEYS)), put(key)) : List.of(put(key));
        boolean namesLog = expected != null && !writer.splitsByItself() && random.nextBoolean();
        Append append = mayAddId(
                random,
                writer,
                Append.of(records, topic.epoch())
                        .ifKeyAt(key, namesLog ? expected.log() : null, expected == null ? -1 : expected.offset()));
        long index = model.index();
        long beganMs = scene.scheduler.millis();
        List<ModelRecord> before = map.counting(key);

        boolean wasPresent = before.stream().anyMatch(record -> map.mayBePresent(record, beganMs));
        Reply<List<Stored>> reply = write(random, writer, append).orElse(null);
        ModelRecord last = before.isEmpty() ? null : before.getFirst();
        if (reply == null
                || before.size() > 1
                || changedSince(index, key, records)
                || (wasPresent && map.mayBeAbsent(last))) {
            return;
        }
        boolean holds = expected == null ? !wasPresent : wasPresent && KeyMap.isAt(last, expected);
        boolean sameOffset = expected != null && wasPresent && last.offset == expected.offset();
        if (reply.code() == Code.REFUSED) {
            check(
                    (sameOffset && !namesLog && mayBeAmbiguous(last))
                            || (sameOffset
                                    && model.deletions.makeAmbiguous(
                                            namesLog ? last.log.name : topic.name(), key, last.offset, index))
                            || map.mayRefuse(),
                    "each error has a reason",
                    reply::toString);
            return;
        }
        check(
                holds
                        ? reply.ok()
                        : reply.code() == Code.KEY_MISMATCH
                                || (reply.ok() && sameOffset && cannotTellApart(expected, last, namesLog)),
                "a condition on a key holds for the topic",
                () -> reply + " for " + expected + " at " + last);
    }

    /**
     * keys.md: an offset alone is refused if the key "may have had the same offset in another partition". Bug: offset-alone-always-refused.
     */
    private boolean mayBeAmbiguous(ModelRecord newest) {
        ModelLog first = topic.partitions().getFirst();
        int size = topic.partitions().size();
        boolean allAtHome = topic.hasAlwaysBeenDeclared()
                && model.topics.redeclaredIndex(first) < 0
                && topic.partitions().stream()
                        .allMatch(log -> log.namedIndex == first.createdIndex
                                && log.withoutKeysIndex < 0
                                && log.records.values().stream()
                                        .allMatch(record ->
                                                model.versionAt(record.appendedIndex - 10) >= StateVersion.KEY_VERSIONS
                                                        && (record.payload.key() == null
                                                                || home(record.payload.key(), size)
                                                                        .equals(log.name))));
        return !hasLostNoPartitionSince(first.createdIndex)
                || (!allAtHome
                        && topic.partitions().stream()
                                .filter(log -> !log.equals(newest.log) && newest.offset < log.end)
                                .map(log -> log.records.get(newest.offset))
                                .anyMatch(record -> record == null
                                        || !record.isLive()
                                        || newest.payload.key().equals(record.payload.key())));
    }

    /**
     * exceptions.md: a request with an offset "refers to the log that has its name when it arrives". upgrades.md: an offset alone can miss a
     * record that was appended before version 6, and is gone. Bug: condition-holds-for-any-value.
     */
    private boolean cannotTellApart(KeyMap.Found seen, ModelRecord newest, boolean namesLog) {
        ModelRecord record = model.allLogs().stream()
                .flatMap(log -> log.records.values().stream())
                .filter(each -> each.payload.equals(seen.record()))
                .findAny()
                .orElseThrow();
        if (model.deletions.isKnownBeside(record.log, newest.log)) {
            return false;
        }
        if (namesLog) {
            return newest.log.name.equals(seen.log()) && !record.log.equals(newest.log);
        }
        return topic.partitions().getFirst().namedIndex > record.appendedIndex
                || (model.versionAt(record.appendedIndex) < StateVersion.KEY_VERSIONS
                        && !(record.isLive() && record.log.exists()));
    }

    /** Returns whether a record of a key, other than the given ones, has been appended, been hidden or been removed after an index. */
    private boolean changedSince(long index, String key, List<WrittenRecord> own) {
        return topic.partitions().stream()
                .flatMap(log -> log.records.values().stream())
                .filter(record -> key.equals(record.payload.key()) && !own.contains(record.payload))
                .anyMatch(record -> record.isLive() ? record.visibleIndex > index : record.removedIndex > index);
    }

    private void appendAtEnd(RandomGenerator random, TopicWriter writer, String key) throws InterruptedException {
        long knownIndex = writer.knowsIndex();
        int size = topic.partitions().size();
        ModelLog log = model.find(home(key, size)).orElseThrow();
        long end = log.end;
        if (log.stableOffset() < end) {
            return; // the model judges expected offsets behind an open transaction
        }
        long expected = end + (random.nextInt(3) == 0 ? 1 : 0);
        String second = random.nextInt(3) == 0 ? Scene.pick(random, KEYS) : key;
        List<WrittenRecord> records = key.equals(second) ? List.of(put(key)) : List.of(put(key), put(second));
        write(random, writer, Append.of(records, topic.epoch()).ifEndsAt(expected))
                .filter(reply ->
                        topic.sizesSince(knownIndex).size() == 1 && log.end == end + (reply.ok() ? records.size() : 0))
                .ifPresent(reply -> check(
                        reply.code()
                                == (!home(second, size).equals(log.name)
                                        ? Code.INVALID_ARGUMENT
                                        : expected == end ? null : Code.OFFSET_MISMATCH),
                        "a condition applies to the partition of its key",
                        () -> reply + " while " + log.name + " ends at " + end));
    }

    /** A record without a key can go to any partition, so only a condition on the whole topic can be checked. */
    private void appendWithVagueCondition(RandomGenerator random, TopicWriter writer, String key)
            throws InterruptedException {
        long knownIndex = writer.knowsIndex();
        Append append = Append.of(List.of(put(null)), topic.epoch());
        boolean whole = isWhole(writer);
        boolean onKey = random.nextBoolean();
        write(random, writer, onKey ? append.ifKeyAt(key, null, -1) : append.ifEndsAt(0))
                .filter(reply -> !topic.sizesSince(knownIndex).contains(1) && reply.code() != Code.REFUSED)
                .ifPresent(reply -> check(
                        (reply.code() == Code.INVALID_ARGUMENT && !(onKey && whole))
                                || (onKey && isWhole(writer) && (reply.ok() || reply.code() == Code.KEY_MISMATCH)),
                        "a condition applies to the partition of its key",
                        reply::toString));
    }

    private void appendInOldEpoch(RandomGenerator random, TopicWriter writer, String key) throws InterruptedException {
        if (fence == null || !fence.holds() || random.nextBoolean()) {
            fence(user, topic.partitions(), topic.epoch() + 1);
            if (random.nextBoolean()) {
                grow(random, user); // the next append in the new epoch would fence a new partition, too
            }
        }
        Fence known = fence;
        if (known != null && known.holds()) {
            WrittenRecord record = put(key);
            model.promises.whenAppended(
                    record,
                    copy -> check(
                            !known.holds() || (!known.partitions.contains(copy.log) && mayLackEpoch(copy.log, known)),
                            "a fenced writer stays out of the topic",
                            copy::toString));
            write(random, writer, Append.of(List.of(record), known.epoch - 1));
        }
    }

    /**
     * upgrades.md: "Until the switch, a new partition has" no epoch, and before version 6 an undeleted one "does not get a writer epoch
     * that the other partitions were given one by one".
     * partitions.md: logs "that you create one by one are not a topic". Bug: append-fences-one-partition.
     */
    private boolean mayLackEpoch(ModelLog log, Fence known) {
        boolean returned = log.namedIndex > log.createdIndex;
        // A log from an earlier growth that the fence has missed was behind a gap.
        boolean grown = !returned
                && log.createdIndex > known.index
                && scene.group.command(log.createdIndex) instanceof Command.GrowSeries;
        return Math.min(log.namedIndex, known.index) < model.storedTopicsIndex
                || (model.topics.epoch(log) < known.epoch
                        && ((returned && model.version() < StateVersion.JOINING_EPOCHS)
                                || (!grown && !topic.isDeclared())));
    }

    // ---- The operator

    private void operate(RandomGenerator random) throws Exception {
        List<ModelLog> partitions = topic.partitions();
        if (partitions.isEmpty()) {
            return;
        }
        if (model.topics.areStored() && !topic.isDeclared() && random.nextBoolean()) {
            declare(operator, true);
        }
        switch (random.nextInt(13)) {
            case 10, 11, 12 -> removeRecords(random, partitions);
            case 0, 1 -> fence(operator, partitions, topic.epoch() + 1);
            case 2, 3, 4 -> grow(random, operator);
            default -> {
                operator.say("compacts the topic " + TOPIC);
                for (ModelLog log : partitions) {
                    var _ = Reply.call(
                            operator, 1, (node, call) -> node.service().logs().compact(call, log.name, log.id));
                }
            }
        }
    }

    private void removeRecords(RandomGenerator random, List<ModelLog> partitions) throws InterruptedException {
        ModelLog log = Scene.pick(random, partitions);
        long kept = random.nextLong(3);
        Map<Setting, Long> limit = random.nextBoolean()
                ? Map.of(Setting.MAX_RECORDS, kept)
                : Map.of(
                        Setting.MAX_AGE_MS,
                        random.nextBoolean() ? 0 : Scene.anyDuration(random).toMillis());
        int how = random.nextInt(4);
        operator.say(
                how < 2
                        ? "trims all but " + kept + " records of " + (how == 0 ? TOPIC : log.name)
                        : "sets " + limit + " for " + (how == 2 ? TOPIC : log.name));
        var name = TopicName.of(how % 2 == 0 ? TOPIC : log.name);
        var _ = Reply.call(operator, 1, (node, call) -> {
            if (how < 2) {
                node.service().trims().trim(call, name, new OffsetSpec.Last(kept));
            } else {
                node.service().alters().alter(call, name, limit, WebHook.NONE);
            }
            return true;
        });
    }

    private boolean create(RandomGenerator random, SimulatedClient client) throws InterruptedException {
        int size = 1 + random.nextInt(2);
        var settings =
                Map.of(Setting.COMPACT_BY_KEY, 1L, Setting.KEEP_DELETES_MS, Scene.pick(random, List.of(1L, 2000L, 0L)));
        if (model.topics.areStored() && random.nextInt(3) == 0) {
            client.say("creates two numbered logs one by one");
            return Reply.creating(client, TOPIC, (node, call) -> {
                        var _ = node.service().logs().create(call, topic.partition(0), settings, true);
                        return node.service().logs().create(call, topic.partition(1), settings, true);
                    })
                    .ok();
        }
        long requestId = random.nextLong();
        client.say("creates the topic " + TOPIC + " with " + size + " partitions");
        return Reply.call(client, 2, (node, call) -> {
                    node.service().topics().create(call, TOPIC, size, settings, requestId);
                    return true;
                })
                .ok();
    }

    /** A topic that is large enough is sometimes deleted instead, so that a run sees small ones grow again. */
    private void grow(RandomGenerator random, SimulatedClient client) throws InterruptedException {
        List<ModelLog> partitions = topic.partitions();
        int size = partitions.size() + 1 + random.nextInt(4) / 3;
        if (size > Scene.MAX_PARTITIONS && random.nextInt(3) == 0) {
            client.say("deletes the topic " + TOPIC);
            var _ = Reply.call(client, 1, (node, call) -> {
                node.service().deletes().deletePartitions(call, TOPIC, partitions.getFirst().id);
                return true;
            });
        } else if (size <= Scene.MAX_PARTITIONS) {
            client.say("grows the topic " + TOPIC + " to " + size + " partitions");
            var _ = Reply.call(client, 2, (node, call) -> {
                node.service().topics().grow(call, TopicName.of(TOPIC), size);
                return true;
            });
        }
    }

    private void fence(SimulatedClient client, List<ModelLog> partitions, long epoch) throws InterruptedException {
        long beganIndex = model.index();
        if (model.topics.areStored() && epoch % 2 == 0) {
            client.say("fences the topic " + TOPIC + " with epoch " + epoch);
            var name = new TopicName(TOPIC, true, partitions.getFirst().id);
            if (Reply.call(client, 2, (node, call) -> {
                        node.service().fences().fence(call, name, epoch);
                        return true;
                    })
                    .ok()) {
                fence = new Fence(epoch, partitions, beganIndex);
            }
            return;
        }
        client.say("fences each partition of " + TOPIC + " with epoch " + epoch);
        for (ModelLog log : partitions) {
            if (!Reply.call(client, 2, (node, call) -> node.service().fences().fence(call, log.name, log.id, epoch))
                    .ok()) {
                return;
            }
        }
        fence = partitions.equals(topic.partitions()) ? new Fence(epoch, partitions, beganIndex) : fence;
    }

    /** By now, compactions have removed the deletes, which were the only records that hid an older value. */
    @Override
    public void afterQuietWeek(RandomGenerator random) {
        user.start(random, own -> {
            if (isMap()) {
                for (String key : KEYS) {
                    get(own, Scene.pick(own, writers), key);
                }
                write(own, java, Append.of(newRecords(own), topic.epoch()));
                awaitExpiry(own, java, KEYS.getFirst());
            }
            java.close();
            released.close();
        });
    }
}
