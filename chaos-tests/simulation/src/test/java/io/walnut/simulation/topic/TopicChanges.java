package io.walnut.simulation.topic;

import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.WebHook;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.TopicTables;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SerialCaller;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Turns one name into a log, a topic or numbered logs, and changes them as a whole. Each call has exactly one right answer,
 * unless another client changes them meanwhile. See "Operations", "Settings" and "Names" in docs/develop/partitions.md.
 */
public final class TopicChanges implements Activity {
    static final String NAME = Scene.TOPIC;
    private static final TopicName TOPIC = TopicName.of(NAME);
    private static final String OWN = "own";
    private static final int LARGE = 32;

    /** With the values that are used here, none of these removes a record. */
    private static final List<Setting> SETTINGS =
            List.of(Setting.MAX_RECORDS, Setting.MAX_BYTES, Setting.MAX_RECORD_BYTES, Setting.KEEP_DELETES_MS);

    private final Scene scene;
    private final Model model;
    private final ModelTopic topic;
    private final SimulatedClient client;
    private final SerialCaller caller;
    private final PredictedCalls calls;
    private final WebHookChanges webHooks;
    private final GroupChanges groups;

    public TopicChanges(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        this.topic = new ModelTopic(scene.group, NAME);
        this.client = new SimulatedClient(scene, "The owner of " + NAME);
        this.caller = new SerialCaller(scene, client, log -> log.startsWith(NAME) || log.equals(GroupChanges.ROSTER));
        this.calls = new PredictedCalls(client, caller);
        this.webHooks = new WebHookChanges(model, topic, calls);
        this.groups = new GroupChanges(scene, topic, calls);
    }

    private static boolean isOwn(String log) {
        return log.equals(NAME) || log.startsWith(NAME + "/");
    }

    @Override
    public List<Event> events() {
        return List.of(client.event(2, this::change), client.event(1, this::change));
    }

    private void change(RandomGenerator random) throws Exception {
        for (int left = 6; left > 0 && model.version() >= StateVersion.TOPIC_DECLARATIONS; left--) {
            deleteLargeTopic();
            switch (random.nextInt(topic.logs().isEmpty() ? 7 : 21)) {
                case 0, 1, 2 -> createTopic(random);
                case 3, 4 -> createLog(random);
                case 5 -> grow(random);
                case 6 -> deleteLog(random);
                case 7 -> deleteTopic(random);
                case 8 -> alter(random);
                case 9 -> trim(random);
                case 10, 11, 12 -> append();
                case 20 -> declare(random);
                case 13, 14 -> webHooks.change(random);
                default -> groups.change(random);
            }
        }
    }

    private static Map<Setting, Long> anySettings(RandomGenerator random) {
        return Map.of(Scene.pick(random, SETTINGS), random.nextLong(3) * 1_000_000);
    }

    private boolean exists(String log) {
        return model.find(log).isPresent();
    }

    /** A node caches the size of a large topic. */
    private void useLargeTopic() throws Exception {
        boolean created = calls.expect(
                null,
                "creates a large topic",
                (service, call) -> service.topics().create(call, NAME, LARGE, Map.of(), 0));
        for (int size = LARGE + 1;
                created && size <= LARGE + 2 && topic.partitions().size() == size - 1;
                size++) {
            int count = size;
            if (calls.expect(
                    null, "grows it", (service, call) -> service.topics().grow(call, TOPIC, count))) {
                calls.expect(null, (service, call) -> service.topics().resolve(call, NAME, Consistency.LINEARIZABLE))
                        .ifPresent(found -> requireEffect(found.partitions() == count));
            }
        }
        deleteLargeTopic();
    }

    private void deleteLargeTopic() throws Exception {
        caller.awaitEarlierCalls();
        if (topic.partitions().size() >= LARGE) {
            calls.expect(
                    null,
                    "deletes the large topic",
                    (service, call) -> service.deletes().deletePartitions(call, NAME, Command.ANY_LOG));
        }
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        client.start(random, _ -> deleteLargeTopic());
    }

    private void createTopic(RandomGenerator random) throws Exception {
        if (random.nextInt(10) == 0 && model.logs().stream().noneMatch(log -> isOwn(log.name))) {
            useLargeTopic();
            return;
        }
        int count = random.nextInt(4);
        Map<Setting, Long> settings = anySettings(random);
        long requestId = random.nextLong();
        Code refusal = count == 0
                ? Code.INVALID_ARGUMENT
                : exists(NAME) || IntStream.rangeClosed(0, count).anyMatch(number -> exists(topic.partition(number)))
                        ? Code.LOG_EXISTS
                        : null;
        PredictedCalls.Change create =
                (service, call) -> service.topics().create(call, NAME, count, settings, requestId);
        if (calls.expect(refusal, "creates the topic with " + count + " partitions and " + settings, create)) {
            requireEffect(topic.partitions().size() == count
                    && topic.partitions().stream().allMatch(log -> has(log, settings)));
            String state = caller.state();
            calls.expect(null, "repeats that request", create);
            requireEffect(state.equals(caller.state()));
        }
    }

    private void createLog(RandomGenerator random) throws Exception {
        int number = random.nextBoolean()
                ? random.nextInt(-1, 4)
                : Math.min(4, topic.partitions().size() + random.nextInt(2));
        String name = number < 0 ? NAME : topic.partition(number);
        List<ModelLog> partitions = topic.partitions();
        boolean declared = topic.isDeclared();
        boolean refused = number < 0
                ? !partitions.isEmpty()
                : (number == 0 && exists(NAME)) || (declared && number > partitions.size());
        long requestId = random.nextLong();
        if (declared && number == partitions.size() && model.topics.mayRefuseLogsBehindGap(partitions)) {
            client.say("tries to close the gap at " + name);
            var _ = caller.call((node, call) -> node.service().logs().create(call, name, Map.of(), false, requestId));
        } else if (calls.expect(
                exists(name) ? Code.LOG_EXISTS : refused ? Code.REFUSED : null,
                "creates the log " + name,
                (service, call) -> service.logs().create(call, name, Map.of(), false, requestId))) {
            requireEffect(exists(name));
        }
    }

    private void grow(RandomGenerator random) throws Exception {
        List<ModelLog> before = topic.partitions();
        int count = Math.min(5, before.size() + random.nextInt(-1, 3));
        Code refusal;
        if (before.isEmpty()) {
            refusal = exists(NAME) ? Code.REFUSED : Code.LOG_NOT_FOUND;
        } else if (count < before.size()) {
            refusal = Code.INVALID_ARGUMENT;
        } else {
            refusal = count > before.size()
                            && IntStream.rangeClosed(before.size(), count)
                                    .anyMatch(number -> exists(topic.partition(number)))
                    ? Code.LOG_EXISTS
                    : null;
        }
        if (calls.expect(
                refusal,
                "grows the topic to " + count,
                (service, call) -> service.topics().grow(call, TOPIC, count))) {
            requireEffect(topic.partitions().size() == count);
        }
    }

    private void declare(RandomGenerator random) throws Exception {
        boolean isTopic = random.nextBoolean();
        boolean hasGap =
                IntStream.range(topic.partitions().size(), 20).anyMatch(number -> exists(topic.partition(number)));
        if (model.topics.areStored()
                && calls.expect(
                        topic.partitions().isEmpty() || (isTopic && hasGap && !topic.isDeclared())
                                ? Code.REFUSED
                                : null,
                        "declares " + (isTopic ? "a topic" : "numbered logs"),
                        (service, call) -> service.alters().declare(call, NAME, isTopic))) {
            requireEffect(topic.isDeclared() == isTopic);
        }
    }

    private void deleteLog(RandomGenerator random) throws Exception {
        int number = random.nextInt(-1, 5);
        String name = number < 0 ? NAME : topic.partition(number);
        boolean force = random.nextBoolean();
        int last = topic.partitions().size() - 1;
        boolean refused = topic.isDeclared() && (number < last || (number == last && last > 0 && !force));
        if (!refused
                && number >= 0
                && model.find(name)
                        .filter(new TopicTables(model)::hasUnreadDelete)
                        .isPresent()) {
            return; // Administration judges the deletions that a group's unread deletes may prevent
        }
        if (calls.expect(
                !exists(name) ? Code.LOG_NOT_FOUND : refused ? Code.REFUSED : null,
                "deletes the log " + name + (force ? " by force" : ""),
                (service, call) -> service.deletes().delete(call, name, Command.ANY_LOG, force))) {
            requireEffect(!exists(name));
        }
    }

    private void deleteTopic(RandomGenerator random) throws Exception {
        List<ModelLog> logs = topic.logs();
        long others = model.logs().stream().filter(log -> isOwn(log.name)).count() - logs.size();
        boolean numbered = !exists(NAME) && random.nextBoolean();
        boolean outdated = random.nextInt(4) == 0;
        long id = logs.getFirst().id + (outdated ? 1000 : 0);
        if (calls.expect(
                outdated ? Code.LOG_NOT_FOUND : numbered || exists(NAME) || topic.isDeclared() ? null : Code.REFUSED,
                "deletes " + (numbered ? "the partitions" : "the topic") + (outdated ? " with another id" : ""),
                (service, call) -> {
                    if (numbered) {
                        service.deletes().deletePartitions(call, NAME, id);
                    } else {
                        service.deletes().delete(call, new TopicName(NAME, false, id));
                    }
                })) {
            requireEffect(logs.stream().noneMatch(ModelLog::exists)
                    && model.logs().stream().filter(log -> isOwn(log.name)).count() == others);
        }
    }

    private void alter(RandomGenerator random) throws Exception {
        Map<Setting, Long> changes = anySettings(random);
        List<ModelLog> logs = random.nextInt(3) == 0 ? List.of(Scene.pick(random, topic.logs())) : topic.logs();
        String name = logs.equals(topic.logs()) ? NAME : logs.getFirst().name;
        Map<ModelLog, Map<Setting, Long>> expected = new LinkedHashMap<>();
        topic.logs().forEach(log -> expected.put(log, settingsOf(log)));
        logs.forEach(log -> expected.get(log).putAll(changes));
        if (calls.expect(
                null,
                "alters " + name + " to " + changes,
                (service, call) -> service.alters().alter(call, TopicName.of(name), changes, WebHook.NONE))) {
            expected.forEach((log, settings) -> requireEffect(has(log, settings)));
        }
    }

    static boolean hasWritten(ModelRecord record) {
        return OWN.equals(record.payload.key());
    }

    private void append() throws Exception {
        List<WrittenRecord> records =
                List.of(new WrittenRecord(OWN, scene.newValue()), new WrittenRecord(null, scene.newValue()));
        NewBatch batch = NewBatch.of(NAME, WrittenRecord.encode(records), records.size(), "")
                .withConditions(OptionalLong.empty(), topic.epoch());
        if (topic.logs().stream().noneMatch(log -> log.sealed)
                && calls.expect(
                        null,
                        "appends " + records,
                        (service, call) -> service.router().append(call, batch))) {
            records.forEach(
                    record -> requireEffect(model.promises.copies(record).size() == 1));
        }
    }

    private void trim(RandomGenerator random) throws Exception {
        long kept = random.nextLong(3);
        List<Long> expected = topic.logs().stream()
                .map(log -> ModelTopic.offsetOfLast(log, kept))
                .toList();
        if (calls.expect(
                null,
                "trims all but " + kept + " records of each partition",
                (service, call) -> service.trims().trim(call, TOPIC, new OffsetSpec.Last(kept)))) {
            requireEffect(topic.logs().stream().map(log -> log.start).toList().equals(expected));
        }
    }

    private static Map<Setting, Long> settingsOf(ModelLog log) {
        Map<Setting, Long> settings = new EnumMap<>(Setting.class);
        Stream.of(Setting.values()).forEach(setting -> settings.put(setting, log.setting(setting)));
        return settings;
    }

    private static boolean has(ModelLog log, Map<Setting, Long> settings) {
        return settingsOf(log).entrySet().containsAll(settings.entrySet());
    }

    private void requireEffect(boolean holds) {
        calls.requireEffect(holds);
    }
}
