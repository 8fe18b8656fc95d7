package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.append.AppendSequence;
import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.KeyChecks;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import jdk.jfr.Event;

/** A writer that appends exactly once, as docs/develop/protocol.md and keys.md describe. */
public final class Writing implements Activity {
    private final Scene scene;
    final SimulatedClient writer;
    private final Map<Long, NewBatch.Stamp> nextByLog = new TreeMap<>();
    private final List<NewBatch> withIdempotencyKey = new ArrayList<>();
    private final Map<Long, Long> namedRecordsByLog = new HashMap<>();

    public Writing(Scene scene, String name) {
        this.scene = scene;
        this.writer = new SimulatedClient(scene, name);
    }

    @Override
    public List<Event> events() {
        return List.of(
                writer.event(12, random -> {
                    String log = scene.anyLog(random);
                    produce(random, log, scene.newRecords(random, log));
                }),
                writer.event(6, this::appendUnstamped),
                writer.event(4, random -> appendWithKey(random, scene.anyLog(random))),
                writer.event(2, this::appendAtomically),
                writer.event(1, random -> repeatAndMove(random, scene.anyLog(random))),
                writer.event(3, this::stream),
                writer.event(2, random -> resume(random, scene.anyLog(random))));
    }

    @Override
    public List<LogAction> preparations() {
        return List.of(writer.on(this::appendWithKey), writer.on(this::resume));
    }

    @Override
    public List<LogAction> operations() {
        return List.of(
                writer.on((random, log) -> produce(random, log, scene.newRecords(random, log))),
                writer.on(this::appendInNextEpoch),
                writer.on(this::repeatAndMove),
                writer.on((random, _) -> appendAtomically(random)));
    }

    /** Returns a task that appends to a log. */
    SimulatedClient.Task appendTo(String log) {
        return random -> produce(random, log, scene.newRecords(random, log));
    }

    /** Sends several batches without waiting for the answers, and may send them all again. */
    private void stream(RandomGenerator random) throws Exception {
        LogInfo log = writer.describe(scene.anyLog(random));
        long producerId = random.nextLong(1, Long.MAX_VALUE);
        List<NewBatch> batches = new ArrayList<>();
        Reasons reasons = scene.reasons();
        long sequence = 0;
        for (int left = random.nextInt(20) == 0 ? 34 : 2 + random.nextInt(3); left > 0; left--) {
            List<WrittenRecord> records = left > 4
                    ? List.of(new WrittenRecord(null, scene.newValue()))
                    : scene.newRecords(random, log.name());
            scene.model.promises.atMostOnce(records);
            var stamp = stamp(log, producerId, 1, sequence);
            batches.add(writer.batch(log.name(), records, stamp, OptionalLong.empty()));
            reasons.and(writer.reasonsToRefuse(batches.getLast()));
            sequence += records.size();
        }
        for (int rounds = 1 + random.nextInt(2); rounds > 0; rounds--) {
            writer.say("streams " + batches.size() + " batches to " + log.name());
            List<NewBatch> sent = List.copyOf(batches);
            writer.call(reasons, (node, call) -> {
                AppendSequence stream = node.service().appends().openSequence(call, () -> {}, () -> false);
                List<CompletableFuture<AppendReceipt>> answers = new ArrayList<>();
                for (NewBatch batch : sent) {
                    answers.add(stream.append(batch));
                }
                for (int i = 0; i < sent.size(); i++) {
                    writer.acknowledged(sent.get(i), answers.get(i).get());
                }
                return null;
            });
            if (batches.size() > 32) { // repeats only the batches that the log must still know
                batches.subList(0, batches.size() - 32).clear();
            }
        }
    }

    private void produce(RandomGenerator random, String name, List<WrittenRecord> records) throws Exception {
        LogInfo log = writer.describe(name);
        NewBatch.Stamp stamp = nextByLog.getOrDefault(log.id(), stamp(log, random.nextLong(1, Long.MAX_VALUE), 0, 0));
        nextByLog.remove(log.id());
        writer.say("appends " + records + " to " + name + " with sequence " + stamp.sequence());
        try {
            writer.appendOnce(
                    scene.calm ? 4 : 1 + random.nextInt(4), writer.batch(name, records, stamp, OptionalLong.empty()));
            nextByLog.put(
                    log.id(),
                    new NewBatch.Stamp(stamp.producerId(), 0, stamp.sequence() + records.size(), stamp.beganAt())
                            .withLogId(log.id()));
        } catch (ServiceException e) {
            if (writer.inDoubt) {
                resolve(log, stamp, records.getFirst());
            } else if (e.code() == Code.OUT_OF_SEQUENCE && stamp.sequence() > 0) { // the log has forgotten the producer
                produce(random, name, List.of(new WrittenRecord(null, scene.newValue())));
            } else {
                throw e;
            }
        }
    }

    private static NewBatch.Stamp stamp(LogInfo log, long producerId, int epoch, long sequence) {
        return new NewBatch.Stamp(producerId, epoch, sequence, OptionalLong.of(log.endOffset())).withLogId(log.id());
    }

    private void resolve(LogInfo log, NewBatch.Stamp stamp, WrittenRecord first) throws Exception {
        String name = log.name();
        boolean applied = writer.call(
                        scene.reasons()
                                .log(log)
                                .needs(StateVersion.SETTINGS)
                                .may(
                                        Code.OUT_OF_SEQUENCE,
                                        () -> scene.model.returns.mayRefuseResolve(
                                                name, stamp.producerId(), stamp.epoch(), stamp.sequence())),
                        (node, call) -> node.service().producers().resolve(call, name, stamp))
                > stamp.sequence();
        writer.say("resolves that its append " + (applied ? "was applied" : "was not applied"));
        check(applied == !scene.model.promises.copies(first).isEmpty(), "resolve tells the outcome", first::toString);
        scene.model.promises.whenAppended(
                first, record -> check(false, "a resolved outcome is final", record::toString));
    }

    private void appendUnstamped(RandomGenerator random) throws Exception {
        String log = scene.anyLog(random);
        List<WrittenRecord> records = scene.newRecords(random, log);
        writer.say("appends " + records + " to " + log);
        writer.appendOnce(1, writer.batch(log, records, null, OptionalLong.empty()));
    }

    private void appendInNextEpoch(RandomGenerator random, String log) throws Exception {
        NewBatch batch = writer.batch(log, scene.newRecords(random, log), null, OptionalLong.empty());
        writer.say("appends " + WrittenRecord.decode(batch.records()) + " to " + log + " in the next writer epoch");
        writer.appendOnce(1, batch.withConditions(OptionalLong.empty(), batch.writerEpoch() + 1));
    }

    /** keys.md: a repeated batch of an atomic append is skipped, and its cursors move all the same. */
    private void repeatAndMove(RandomGenerator random, String log) throws Exception {
        if (!withIdempotencyKey.isEmpty()) {
            NewBatch batch = withIdempotencyKey.getLast();
            var move =
                    new CursorUpdate(log, "mark", scene.anyOffset(random, log), OptionalLong.empty(), Command.NO_EPOCH);
            writer.say("repeats its last batch with an idempotency key, and moves a cursor of " + log + " to "
                    + move.offset());
            writer.call(
                    writer.reasonsToRefuse(batch).log(log).readable(log, move.offset()),
                    (node, call) -> node.service().appends().appendAll(call, List.of(batch), List.of(move)));
        }
    }

    private void appendWithKey(RandomGenerator random, String log) throws Exception {
        NewBatch batch;
        if (random.nextBoolean() && !withIdempotencyKey.isEmpty()) {
            batch = Scene.pick(random, withIdempotencyKey);
            if (random.nextInt(4) == 0) {
                batch = writer.batch(batch.log(), scene.newRecords(random, batch.log()), null, OptionalLong.empty())
                        .withKeys(batch.keys());
            }
        } else {
            List<WrittenRecord> records = scene.newRecords(random, log);
            Map<Long, ModelRecord> earlier = new HashMap<>();
            Map<Long, Long> knownUntilMs = new HashMap<>();
            scene.model.promises.whenAppended(records.getFirst(), record -> {
                Long before = knownUntilMs.put(
                        record.log.id, record.appendedMs + record.log.settingOrDay(Setting.IDEMPOTENCY_WINDOW_MS));
                ModelRecord first = earlier.put(record.log.id, record);
                check(
                        before == null
                                || scene.scheduler.millis() + scene.model.clocks.slackSince(first.appendedIndex)
                                        >= before,
                        "an idempotency key holds for its window",
                        record::toString);
            });
            batch = writer.batch(log, records, null, OptionalLong.empty())
                    .withKeys(new NewBatch.Keys(scene.newValue(), null, KeyChecks.ABSENT));
            withIdempotencyKey.add(batch);
        }
        writer.say(
                "appends " + WrittenRecord.decode(batch.records()) + " to " + batch.log() + " with an idempotency key");
        writer.append(4, batch);
    }

    private void appendAtomically(RandomGenerator random) throws Exception {
        List<NewBatch> batches = Stream.generate(() -> scene.anyLog(random))
                .limit(2)
                .map(log -> writer.batch(log, scene.newRecords(random, log), null, OptionalLong.empty()))
                .toList();
        writer.say("appends "
                + batches.stream()
                        .map(batch -> WrittenRecord.decode(batch.records()) + " to " + batch.log())
                        .collect(Collectors.joining(" and "))
                + " atomically");
        Reasons reasons = scene.reasons()
                .needs(StateVersion.SETTINGS)
                .must(
                        Code.INVALID_ARGUMENT,
                        () -> batches.getFirst().log().equals(batches.getLast().log()));
        batches.forEach(batch -> reasons.and(writer.reasonsToRefuse(batch)));
        batches.forEach(batch -> reasons.copyingDeletes(batch.log(), WrittenRecord.decode(batch.records())));
        List<AppendReceipt> receipts =
                writer.call(1, reasons, (node, call) -> node.service().appends().appendAll(call, batches, List.of()));
        for (int i = 0; i < batches.size(); i++) {
            writer.acknowledged(batches.get(i), receipts.get(i));
        }
    }

    /** Starts as a new process of a named producer, appends, and ends without waiting for the outcome. */
    private void resume(RandomGenerator random, String name) throws Exception {
        LogInfo log = writer.describe(name);
        long producerId = Integer.toUnsignedLong(Objects.hash(writer.name, log.id(), scene.group.history));
        if (random.nextInt(3) == 0) {
            reopen(random, log, producerId + (1L << 32));
            return;
        }
        Result.Opened opened = writer.call(
                scene.reasons().log(log).needs(StateVersion.SETTINGS),
                (node, call) -> node.service().producers().open(call, log.name(), log.id(), producerId, 0, false));
        var payload = new WrittenRecord(Scene.anyKey(random), scene.newValue());
        writer.say("resumes after " + opened.appended() + " records, and appends " + payload + " to " + log.name());
        check(
                opened.appended() == namedRecordsByLog.getOrDefault(log.id(), 0L),
                "a named producer resumes exactly",
                namedRecordsByLog::toString);
        scene.model.promises.whenAppended(
                payload, record -> namedRecordsByLog.merge(log.id(), record.log.id == log.id() ? 1L : 0L, Long::sum));
        writer.appendOnce(
                2,
                writer.batch(
                        log.name(), List.of(payload), stamp(log, producerId, opened.epoch(), 0), OptionalLong.empty()));
    }

    /** Removes a named producer, or opens it in an epoch of its own choice and appends. The model judges the results. */
    private void reopen(RandomGenerator random, LogInfo log, long producerId) throws Exception {
        boolean remove = random.nextInt(3) == 0;
        int epoch = remove ? 0 : random.nextInt(6);
        writer.say((remove ? "removes" : "opens epoch " + epoch + " of") + " a named producer of " + log.name());
        Result.Opened opened = writer.call(
                scene.reasons().log(log).needs(StateVersion.SETTINGS),
                (node, call) -> node.service().producers().open(call, log.name(), log.id(), producerId, epoch, remove));
        if (!remove) {
            var stamp = stamp(log, producerId, opened.epoch(), 0);
            writer.call(
                    1,
                    scene.reasons()
                            .log(log.name())
                            .must(Code.OUT_OF_SEQUENCE, log.name(), found -> found.id != log.id())
                            .may(Code.OVERLOADED, log.name(), ModelLog::hasQuota),
                    (node, call) -> node.service()
                            .appends()
                            .append(
                                    call,
                                    writer.batch(
                                            log.name(),
                                            List.of(new WrittenRecord(null, scene.newValue())),
                                            stamp,
                                            OptionalLong.empty()))
                            .get());
        }
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        writer.start(random, own -> {
            for (ModelLog log : scene.model.logs()) {
                if (nextByLog.containsKey(log.id) && !log.sealed) {
                    produce(own, log.name, List.of(new WrittenRecord(null, scene.newValue())));
                }
            }
        });
    }
}
