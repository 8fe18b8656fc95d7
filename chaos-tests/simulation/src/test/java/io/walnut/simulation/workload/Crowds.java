package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.KeyChecks;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/** Clients that use many logs, producers, idempotency keys, cursors and transactional ids, and so cross the lowered thresholds. */
public final class Crowds implements Activity {
    private static final String PREFIX = "c";
    private static final int LOGS = 12;

    /** The log in which the limits of cursors and named producers are reached. It is separate, because other clients need room in their logs. */
    private static final String CROWDED = PREFIX + "0";

    private final Scene scene;
    private final Model model;
    private final SimulatedClient crowd;
    private final List<Sent> stamped = new ArrayList<>();
    private final List<Sent> keyed = new ArrayList<>();
    private int transactionalIds;

    /** An acknowledged batch of one record. */
    private record Sent(NewBatch batch, ModelRecord record, long windowMs) {}

    public Crowds(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        this.crowd = new SimulatedClient(scene, "The crowd");
        scene.troubles.add(Duration.ZERO, model.limits::hasCrowdedIds, Code.OVERLOADED);
    }

    @Override
    public List<Event> events() {
        return List.of(
                crowd.event(3, this::changeLogs),
                crowd.event(2, this::useProducers),
                crowd.event(2, this::useIdempotencyKeys),
                crowd.event(1, random -> {
                    switch (random.nextInt(3)) {
                        case 0 -> useCursors(random);
                        case 1 -> useNamedProducers(random);
                        default -> useTransactionalIds();
                    }
                }),
                new Event(3, this::takeSnapshot));
    }

    /** By now the logs have forgotten all these producers. */
    @Override
    public void afterQuietWeek(RandomGenerator random) {
        crowd.start(random, _ -> {
            for (Sent first : stamped) {
                var _ = Reply.call(
                        crowd,
                        1,
                        (node, call) -> node.service()
                                .appends()
                                .append(call, first.batch)
                                .get());
            }
        });
    }

    /** Always at the same node, because layers only pile up over a long series of snapshots. */
    private void takeSnapshot(RandomGenerator random) throws IOException {
        SimulatedNode node = scene.group.nodes.getFirst();
        if (node.isRunning()) {
            scene.scheduler.say(node.id + " takes a snapshot.");
            node.takeSnapshot(false);
        }
    }

    private LogInfo open(String name) throws Exception {
        if (model.find(name).isEmpty()) {
            crowd.say("creates " + name);
            crowd.call((node, call) -> node.service().logs().create(call, name, Map.of(), true));
        }
        return crowd.describe(name);
    }

    private void changeLogs(RandomGenerator random) throws Exception {
        for (int left = 1 + random.nextInt(4); left > 0; left--) {
            LogInfo log = open(PREFIX + random.nextInt(LOGS));
            if (random.nextInt(3) == 0) {
                crowd.say("deletes " + log.name());
                crowd.call(scene.reasons().log(log), (node, call) -> {
                    node.service().deletes().delete(call, log.name(), log.id(), true);
                    return null;
                });
            } else {
                crowd.appendOnce(1, newBatch(log.name(), null));
            }
        }
    }

    private NewBatch newBatch(String log, NewBatch.Stamp stamp) {
        List<WrittenRecord> records = List.of(new WrittenRecord("k0", scene.newValue()));
        crowd.say("appends " + records + " to " + log);
        return crowd.batch(log, records, stamp, OptionalLong.empty());
    }

    private Sent sent(NewBatch batch) {
        ModelRecord record = model.promises
                .copies(WrittenRecord.decode(batch.records()).getFirst())
                .getLast();
        // If the window was changed since, the model no longer knows the one that applies.
        return new Sent(
                batch,
                record,
                record.log.alteredIndex < record.appendedIndex
                        ? record.log.settingOrDay(Setting.IDEMPOTENCY_WINDOW_MS)
                        : 0);
    }

    /** Each record comes from a new producer. Then an earlier producer repeats its batch. */
    private void useProducers(RandomGenerator random) throws Exception {
        LogInfo log = random.nextBoolean() ? crowd.describe(scene.anyLog(random)) : open(PREFIX + random.nextInt(LOGS));
        int count = model.limits.maxProducers < LOGS ? model.limits.maxProducers + random.nextInt(2) : 2;
        for (int left = count; left > 0; left--) {
            long beganAt = model.log(log.id()).end;
            NewBatch batch = newBatch(
                    log.name(),
                    new NewBatch.Stamp(
                                    random.nextLong(1, Long.MAX_VALUE), random.nextInt(3), 0, OptionalLong.of(beganAt))
                            .withLogId(log.id()));
            crowd.appendOnce(2, batch);
            stamped.add(sent(batch));
        }
        stamped.removeIf(sent -> !sent.record.log.exists());
        if (!stamped.isEmpty()) {
            repeatStamped(stamped.get(Math.max(0, stamped.size() - count - random.nextInt(4) / 3)));
        }
    }

    private void repeatStamped(Sent first) throws Exception {
        crowd.say("repeats the batch with " + first.record);
        crowd.append(1, first.batch);
    }

    private void useIdempotencyKeys(RandomGenerator random) throws Exception {
        if (model.version() < StateVersion.KEY_CHECKS) {
            return; // a key would switch the state, and other activities need time on the older versions
        }
        String log = crowd.describe(scene.anyLog(random)).name();
        for (int left = 1 + random.nextInt(5); left > 0; left--) {
            NewBatch batch = newBatch(log, null).withKeys(new NewBatch.Keys(scene.newValue(), null, KeyChecks.ABSENT));
            crowd.append(4, batch);
            keyed.add(sent(batch));
        }
        for (int left = 3; left > 0; left--) {
            keyed.removeIf(sent -> !isInWindow(sent));
            if (!keyed.isEmpty()) {
                repeatKey(Scene.pick(random, keyed), random.nextBoolean());
            }
        }
    }

    private boolean isInWindow(Sent sent) {
        return sent.record.log.existsAs(sent.batch.log())
                && scene.scheduler.millis() + model.clocks.slackSince(sent.record.appendedIndex)
                        < sent.record.appendedMs + sent.windowMs;
    }

    private void repeatKey(Sent first, boolean sameRecords) throws Exception {
        crowd.say("uses the idempotency key of " + first.record + " again");
        NewBatch batch =
                sameRecords ? first.batch : newBatch(first.batch.log(), null).withKeys(first.batch.keys());
        try {
            AppendReceipt receipt = crowd.append(1, batch);
            check(
                    !isInWindow(first)
                            || (sameRecords && receipt.duplicate() && receipt.firstOffset() == first.record.offset),
                    "an idempotency key holds for its window",
                    () -> receipt + " after " + first.record);
        } catch (ServiceException e) {
            if (e.code() != Code.IDEMPOTENCY_CONFLICT) {
                throw e;
            }
            check(!sameRecords || !isInWindow(first), "only other records conflict with a key", e::getMessage);
        }
    }

    private void useCursors(RandomGenerator random) throws Exception {
        LogInfo log = open(CROWDED);
        int count = Math.min(model.limits.maxCursors, LOGS) + 2;
        crowd.say("sets and removes " + count + " cursors of " + log.name());
        for (int number = 0; number < count; number++) {
            var update = new CursorUpdate(log.name(), "reader-" + number, 0, OptionalLong.empty(), Command.NO_EPOCH);
            boolean remove = random.nextInt(count) == 0;
            unless(
                    log,
                    Result.Reason.TOO_MANY_CURSORS,
                    (node, call) -> remove
                            ? node.service().cursors().remove(call, log.id(), update)
                            : node.service().cursors().commit(call, log.id(), update));
        }
        addTwoCursors(log);
    }

    /** Makes room for one cursor, and then adds two in one command. */
    private void addTwoCursors(LogInfo log) throws Exception {
        List<CursorUpdate> moves = Stream.of("reader-0", "pair-a", "pair-b")
                .map(cursor -> new CursorUpdate(log.name(), cursor, 0, OptionalLong.empty(), Command.NO_EPOCH))
                .toList();
        crowd.say("adds two cursors to " + log.name() + " at once");
        for (CursorUpdate move : moves) {
            crowd.call(
                    scene.reasons().log(log),
                    (node, call) -> node.service().cursors().remove(call, log.id(), move));
        }
        unless(
                log,
                Result.Reason.TOO_MANY_CURSORS,
                (node, call) -> node.service().appends().appendAll(call, List.of(), moves.subList(1, 3)));
    }

    private void useNamedProducers(RandomGenerator random) throws Exception {
        LogInfo log = open(CROWDED);
        int count = Math.min(model.limits.maxNamedProducers, LOGS) + 2;
        crowd.say("opens and removes " + count + " producers of " + log.name());
        for (int number = 1; number <= count; number++) {
            long id = number;
            boolean remove = random.nextInt(count) < 2;
            unless(
                    log,
                    Result.Reason.TOO_MANY_PRODUCERS,
                    (node, call) -> node.service().producers().open(call, log.name(), log.id(), id, 0, remove));
        }
    }

    /** Goes on after a refusal because of a limit, which the model has judged. */
    private void unless(LogInfo log, Result.Reason limit, SimulatedClient.Request<?> request) throws Exception {
        try {
            crowd.call(scene.reasons().log(log).needs(StateVersion.SETTINGS), request);
        } catch (ServiceException.Rejected e) {
            if (e.reason != limit) {
                throw e;
            }
        }
    }

    /** Acts like a program that has a new id in each run. */
    private void useTransactionalIds() throws Exception {
        int crowded = model.limits.crowdedTransactionalIds;
        if (crowded > 100 || model.version() < StateVersion.TRANSACTIONS) {
            return;
        }
        int count = transactionalIds == 0 ? crowded + 2 : 4;
        crowd.say("uses " + count + " new transactional ids");
        for (; count > 0; count--) {
            String id = "run-" + ++transactionalIds;
            crowd.call((node, call) -> node.service().transactions().init(call, id, 1000, null));
        }
    }
}
