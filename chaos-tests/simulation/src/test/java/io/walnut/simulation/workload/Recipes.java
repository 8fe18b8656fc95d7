package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.key.GetOperations;
import io.walnut.node.service.log.TopicName;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.KeyChecks;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import jdk.jfr.Event;

/** The manual's recipes, each with a pause between its read and its write in which anything may happen. */
public final class Recipes implements Activity {
    private final Scene scene;
    private final Model model;
    private final SimulatedClient counter;
    private final Administration rebuilder;
    private final SimulatedClient bank;
    private final SimulatedClient table;
    private final List<SimulatedClient> workers;
    private final List<SimulatedClient> rivals;

    /** By the id of the input log: how far the workers have stored their results. */
    private final Map<Long, Progress> processed = new HashMap<>();

    private record Progress(long offset, long index) {}

    public Recipes(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        this.counter = new SimulatedClient(scene, "The counter");
        this.rivals = IntStream.rangeClosed(1, 3)
                .mapToObj(number -> new SimulatedClient(scene, "Rival counter " + number))
                .toList();
        this.rebuilder = new Administration(scene, "The rebuilder");
        this.bank = new SimulatedClient(scene, "The bank");
        this.table = new SimulatedClient(scene, "The table");
        this.workers = List.of(new SimulatedClient(scene, "Worker 1"), new SimulatedClient(scene, "Worker 2"));
    }

    @Override
    public List<Event> events() {
        return List.of(
                counter.event(
                        6,
                        random -> compareAndSet(
                                random,
                                counter,
                                scene.anyLog(random),
                                Scene.anyKey(random),
                                own -> think(counter, own))),
                rebuilder.admin.event(1, this::outliveALog),
                new Event(5, this::contend),
                bank.event(5, this::transfer),
                table.event(3, this::buildTable),
                new Event(5, random -> {
                    SimulatedClient worker = Scene.pick(random, workers);
                    worker.start(random, own -> work(own, worker));
                }));
    }

    @Override
    public List<LogAction> preparations() {
        return List.of(workers.getFirst()
                .on((_, log) -> lease(workers.getFirst(), workers.getFirst().describe(log), 30_000, Command.NO_EPOCH)));
    }

    @Override
    public List<LogAction> operations() {
        return List.of(
                counter.on((random, log) -> compareAndSet(random, counter, log, Scene.anyKey(random), _ -> {})),
                (random, _) -> contend(random));
    }

    private static void think(SimulatedClient client, RandomGenerator random) throws InterruptedException {
        client.environment.sleep(Duration.ofMillis(random.nextLong(random.nextInt(4) == 0 ? 3000 : 100)));
    }

    /** Several clients change one key at once, so that one's command comes between the lookup and the command of another. */
    private void contend(RandomGenerator random) {
        List<ModelLog> compacted = model.logs().stream()
                .filter(log -> log.findsKeys() && Scene.LOGS.contains(log.name))
                .toList();
        if (!compacted.isEmpty()) {
            String log = Scene.pick(random, compacted).name;
            String key = "k0"; // the most frequent one, which probably has a value
            rivals.forEach(rival -> rival.start(random, own -> {
                if (own.nextInt(3) > 0) {
                    compareAndSet(own, rival, log, key, _ -> {});
                } else {
                    overwrite(own, rival, log, key);
                }
            }));
        }
    }

    /** Between a get and its condition, a new log takes the name, and gets a record at the same offset. */
    private void outliveALog(RandomGenerator random) throws Exception {
        String log = Scene.pick(random, List.of("a", "b"));
        SimulatedClient.Task rebuild = own -> {
            rebuilder.replaceWithMap(own, log);
            append(rebuilder.admin, log, new WrittenRecord("k0", scene.newValue()));
        };
        rebuild.run(random);
        compareAndSet(random, rebuilder.admin, log, "k0", rebuild);
    }

    /** Writes or deletes a key without a condition, about when the rivals have looked it up. */
    private void overwrite(RandomGenerator random, SimulatedClient rival, String log, String key) throws Exception {
        var record = new WrittenRecord(key, random.nextInt(3) == 0 ? scene.newValue() : null);
        rival.environment.sleep(Duration.ofMillis(random.nextLong(12)));
        append(rival, log, record);
    }

    private static void append(SimulatedClient client, String log, WrittenRecord record) throws Exception {
        client.say("appends " + record + " to " + log);
        NewBatch batch = client.batch(log, List.of(record), null, OptionalLong.empty());
        client.call(
                1,
                client.reasonsToRefuse(batch),
                (node, call) -> node.service().appends().append(call, batch).get());
    }

    /** No update is lost: the new value directly follows the one from which it was computed. */
    private void compareAndSet(
            RandomGenerator random, SimulatedClient counter, String name, String text, SimulatedClient.Task meanwhile)
            throws Exception {
        LogInfo log = counter.describe(name);
        var next = new WrittenRecord(text, scene.newValue());
        ByteBuffer key = StandardCharsets.UTF_8.encode(next.key());
        long askedIndex = model.index();
        GetOperations.Versioned answer = counter.callAt(
                counter.anyNode(random),
                scene.reasons()
                        .logOrTopic(log.name())
                        .must(Code.INVALID_ARGUMENT, log.name(), found -> !found.findsKeys()),
                (node, call) ->
                        node.service().gets().get(call, TopicName.of(log.name()), key, Consistency.LINEARIZABLE, null));
        long seen = answer.found().map(found -> found.record().baseOffset()).orElse(KeyChecks.ABSENT);
        boolean byVersion = !answer.version().isEmpty() && random.nextInt(3) > 0;
        if (byVersion) {
            expectUnchanged(next, name, askedIndex, model.index());
        } else if (seen != KeyChecks.ABSENT && askedIndex == model.index()) {
            model.find(name)
                    .ifPresent(read -> model.promises.whenAppended(
                            next,
                            record -> check(
                                    !model.deletions.isKnownBeside(read, record.log),
                                    "compare-and-set loses no update",
                                    () -> record + " has an offset from a deleted log")));
        }
        meanwhile.run(random);
        model.promises.whenAppended(next, record -> {
            List<ModelRecord> since = record.log
                    .live()
                    .filter(other -> next.key().equals(other.payload.key()) && other.offset > seen)
                    .toList();
            check(
                    since.isEmpty() || (seen == KeyChecks.ABSENT && !since.getLast().open && isAbsent(since.getLast())),
                    "compare-and-set loses no update",
                    () -> record + " overwrites " + since);
        });
        counter.say("sets " + next + " in " + log.name() + " if the key is still "
                + (seen < 0 ? "absent" : "at offset " + seen) + (byVersion ? ", by its version" : ""));
        NewBatch batch = counter.batch(log.name(), List.of(next), null, OptionalLong.empty())
                .withKeys(
                        byVersion
                                ? NewBatch.Keys.NONE.withVersions(List.of(answer.version()))
                                : new NewBatch.Keys(null, key, seen));
        if (random.nextBoolean()) {
            counter.appendOnce(1, batch);
        } else { // an append with a cursor move is a separate command, which other appends can overtake
            var move = new CursorUpdate(log.name(), "count", 0, OptionalLong.empty(), Command.NO_EPOCH);
            counter.call(
                    1,
                    counter.reasonsToRefuse(batch),
                    (node, call) -> node.service().appends().appendAll(call, List.of(batch), List.of(move)));
        }
    }

    /** A version holds only in the log that a get between these two entries has read, and only if the key has had no record since. */
    private void expectUnchanged(WrittenRecord next, String name, long askedIndex, long answeredIndex) {
        model.promises.whenAppended(
                next,
                record -> check(
                        LongStream.rangeClosed(askedIndex, answeredIndex)
                                        .anyMatch(index -> record.log.existsAt(index)
                                                && record.log.nameAt(index).equals(name))
                                && record.log.records.values().stream()
                                        .noneMatch(other -> next.key().equals(other.payload.key())
                                                && other.appendedIndex > answeredIndex
                                                && other.removal != ModelRecord.Removal.ABORTED),
                        "compare-and-set loses no update",
                        () -> record + " has a version from entry " + answeredIndex));
    }

    private boolean isAbsent(ModelRecord record) {
        return record.payload.value() == null
                || record.expiresMs() <= scene.scheduler.millis() + model.clocks.slackSince(record.appendedIndex);
    }

    /** An append that expects the end of the log has seen all records before it. */
    private void transfer(RandomGenerator random) throws Exception {
        // upgrades.md: before version 4, "an expected offset is not protected against the commit of a transaction".
        // Bug: ends-at-behind-a-transaction.
        boolean guaranteed = model.version() >= StateVersion.HIDDEN_RECORDS;
        LogInfo log = bank.describe(scene.anyLog(random));
        Scan seen = bank.read(bank.anyNode(random), log, log.startOffset(), 0);
        bank.say(
                "finds that " + log.name() + " ends at " + log.endOffset() + ", and reads it up to " + seen.nextOffset);
        think(bank, random);
        var booking = new WrittenRecord(Scene.anyKey(random), scene.newValue());
        model.promises.whenAppended(
                booking,
                record -> check(
                        record.log.id == log.id()
                                && (!guaranteed
                                        || record.log.live().allMatch(other -> seen.records.containsKey(other.offset))),
                        "an expected offset passes over no record",
                        () -> record + " was written after a read of " + seen.records + " in " + log));
        bank.say("appends " + booking + " if " + log.name() + " still ends there");
        bank.appendOnce(
                3,
                bank.batch(log.name(), List.of(booking), null, OptionalLong.of(log.endOffset()))
                        .withLogId(log.id()));
    }

    /** A reader that reaches the end within keep-deletes has a correct table. */
    private void buildTable(RandomGenerator random) throws Exception {
        long beganMs = scene.scheduler.millis();
        long beganIndex = model.index();
        // upgrades.md: before version 4, "a change of leader can end that time early". Bug: delete-goes-with-its-value.
        boolean guaranteed = model.version() >= StateVersion.DELETE_HOLDS;
        LogInfo log = table.describe(scene.anyLog(random));
        ModelLog expected = model.log(log.id());
        Map<String, ModelRecord> values = new TreeMap<>();
        long offset = log.startOffset();
        for (int pages = 0; offset < expected.stableOffset(); pages++) {
            if (pages == 30) {
                return;
            }
            think(table, random);
            Scan page = table.read(table.anyNode(random), log, offset, 1 + random.nextInt(8));
            table.say("reads " + page.records.values() + " from " + log.name());
            page.records.forEach((at, payload) -> values.put(String.valueOf(payload.key()), expected.records.get(at)));
            offset = page.nextOffset;
        }
        if (guaranteed
                && expected.keepDeletesIndex <= beganIndex
                && scene.scheduler.millis() + model.clocks.slackSince(beganIndex)
                        < beganMs + expected.settingOrDay(Setting.KEEP_DELETES_MS)) {
            values.forEach((key, value) -> expected.newest(key, model.index())
                    .ifPresent(newest -> check(
                            newest.equals(value) || (isAbsent(newest) && isAbsent(value)),
                            "a table is correct",
                            () -> "it has " + value + ", expected " + newest)));
        }
    }

    /** Workers that store their results together with their cursor process each record once. */
    private void work(RandomGenerator random, SimulatedClient worker) throws Exception {
        LogInfo input = worker.describe(scene.anyLog(random));
        Result.Leased lease = lease(worker, input, 1000, Command.NO_EPOCH);
        Scan page = worker.read(worker.anyNode(random), input, Math.max(lease.offset(), input.startOffset()), 5);
        think(worker, random);
        if (random.nextInt(3) == 0) {
            lease(worker, input, 2000, lease.epoch());
        }
        if (page.nextOffset > lease.offset()) {
            String output = scene.anyLog(random);
            var total = new WrittenRecord(null, scene.newValue());
            model.promises.whenAppended(total, record -> {
                Progress before = processed.put(input.id(), new Progress(page.nextOffset, model.index()));
                // queues.md: the cursor "becomes the queue" of its name, which another user may then remove.
                long removedIndex = model.log(input.id()).cursorRemovals.getOrDefault("work", -1L);
                check(
                        before == null || before.offset == lease.offset() || removedIndex > before.index,
                        "workers process each record once",
                        () -> record + " begins at " + lease.offset() + ", expected " + before.offset);
            });
            worker.say("stores the total of offsets " + lease.offset() + " to " + (page.nextOffset - 1) + " of "
                    + input.name() + " as " + total + " in " + output);
            NewBatch batch = worker.batch(output, List.of(total), null, OptionalLong.empty());
            var move = new CursorUpdate(
                            input.name(), "work", page.nextOffset, OptionalLong.of(lease.offset()), lease.epoch())
                    .withLogId(input.id());
            worker.call(
                    worker.reasonsToRefuse(batch).log(input).readable(input.name(), move.offset()),
                    (node, call) -> node.service().appends().appendAll(call, List.of(batch), List.of(move)));
        }
        if (random.nextInt(3) == 0) {
            lease(worker, input, 0, lease.epoch());
        } else if (random.nextInt(3) == 0) {
            var move = new CursorUpdate(
                    input.name(), "work", page.nextOffset, OptionalLong.of(page.nextOffset), Command.NO_EPOCH);
            worker.say("confirms its cursor without its lease");
            worker.call(
                    scene.reasons().log(input).readable(input.name(), move.offset()),
                    (node, call) -> node.service().cursors().commit(call, input.id(), move));
        }
    }

    private Result.Leased lease(SimulatedClient worker, LogInfo log, long durationMs, long epoch) throws Exception {
        worker.say("leases the cursor of " + log.name() + " for " + durationMs + " ms");
        return worker.call(
                scene.reasons().log(log).needs(StateVersion.SETTINGS),
                (node, call) -> node.service()
                        .cursors()
                        .lease(call, log.name(), log.id(), "work", worker.name, durationMs, epoch));
    }
}
