package io.walnut.simulation.workload;

import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.cursor.RedeliveryOperations;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/** An operator has records delivered again to workers and to the queue of {@link Jobs}, and the workers finish them. */
public final class Redelivering implements Activity {
    private static final String WORKERS = "again";

    private final Scene scene;
    private final Model model;
    private final SimulatedClient operator;
    private final List<SimulatedClient> workers;

    public Redelivering(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        this.operator = new SimulatedClient(scene, "The operator with dead letters");
        this.workers =
                List.of(new SimulatedClient(scene, "Fixed worker 1"), new SimulatedClient(scene, "Fixed worker 2"));
    }

    @Override
    public List<Event> events() {
        return List.of(
                operator.event(5, random -> redeliver(random, scene.anyLog(random))),
                operator.event(1, this::seek),
                new Event(5, random -> {
                    SimulatedClient worker = Scene.pick(random, workers);
                    worker.start(random, own -> work(own, worker, scene.anyLog(own)));
                }));
    }

    @Override
    public List<LogAction> preparations() {
        return List.of(operator.on((random, log) -> {
            work(random, operator, log);
            redeliver(random, log);
        }));
    }

    private void redeliver(RandomGenerator random, String name) throws Exception {
        if (model.version() < StateVersion.REDELIVERIES) {
            return;
        }
        String group = Scene.pick(random, List.of(WORKERS, WORKERS, Jobs.QUEUE));
        LogInfo log = operator.describe(name);
        LogInfo letters = operator.describe(random.nextBoolean() ? name : scene.anyLog(random));
        List<Long> offsets = Stream.generate(() -> random.nextInt(8) == 0
                        ? Math.max(0, scene.anyOffset(random, name))
                        : random.nextLong(log.startOffset(), Math.max(log.startOffset() + 1, log.endOffset())))
                .limit(random.nextInt(1, 4))
                .toList();
        long from = model.log(letters.id()).cursors.getOrDefault("replay", 0L);
        var move = new CursorUpdate(
                        letters.name(), "replay", from == 0 ? 1 : 0, OptionalLong.of(from), Command.NO_EPOCH)
                .withLogId(letters.id());
        var records = List.of(new RedeliveryOperations.Records(name, log.id(), offsets));
        operator.say("has offsets " + offsets + " of " + name + " delivered again to " + group);
        operator.call(scene.reasons().log(log).log(letters).readable(letters.name(), move.offset()), (node, call) -> {
            node.service().redeliveries().request(call, group, records, move);
            return true;
        });
    }

    private void seek(RandomGenerator random) throws Exception {
        String log = scene.anyLog(random);
        String group = Scene.pick(random, List.of(WORKERS, Jobs.QUEUE));
        var update = new CursorUpdate(log, group, scene.anyOffset(random, log), OptionalLong.empty(), Command.NO_EPOCH);
        operator.say("sets the cursor " + group + " of " + log + " to " + update.offset());
        operator.call(
                scene.reasons().log(log).readable(log, update.offset()),
                (node, call) -> node.service().cursors().commit(call, Command.ANY_LOG, update));
    }

    private void work(RandomGenerator random, SimulatedClient worker, String name) throws Exception {
        LogInfo log = worker.describe(name);
        boolean wholeTopic = random.nextBoolean();
        worker.say("leases the cursor " + WORKERS + " of " + name + (wholeTopic ? " for its whole topic" : ""));
        Result.Leased lease = worker.call(
                scene.reasons().log(log).needs(StateVersion.SETTINGS),
                (node, call) -> node.service()
                        .cursors()
                        .lease(call, name, log.id(), WORKERS, worker.name, 500, Command.NO_EPOCH, wholeTopic));
        List<Long> waiting = worker.call(
                (node, call) -> node.service().redeliveries().waitingFor(call, name, WORKERS, lease.epoch()));
        worker.environment.sleep(Duration.ofMillis(random.nextLong(random.nextInt(4) == 0 ? 1500 : 50)));
        for (long offset : waiting) {
            for (int times = random.nextInt(3); times > 0; times--) {
                finish(worker, log, lease, offset, scene.anyLog(random));
            }
        }
        long next = random.nextInt(5) == 0
                ? scene.anyOffset(random, name)
                : model.log(log.id()).stableOffset();
        var move = new CursorUpdate(name, WORKERS, next, OptionalLong.of(lease.offset()), lease.epoch());
        worker.say("moves its cursor to " + next);
        worker.call(
                scene.reasons().log(log).readable(name, next),
                (node, call) -> node.service().cursors().commit(call, log.id(), move));
    }

    private void finish(SimulatedClient worker, LogInfo log, Result.Leased lease, long offset, String output)
            throws Exception {
        var result = new WrittenRecord(null, scene.newValue());
        model.promises.atMostOnce(List.of(result));
        NewBatch batch = worker.batch(output, List.of(result), null, OptionalLong.empty());
        var move = new CursorUpdate(
                log.name(),
                WORKERS,
                lease.offset(),
                OptionalLong.of(lease.offset()),
                lease.epoch(),
                false,
                new CursorUpdate.Redelivered(offset, log.startOffset()),
                log.id());
        worker.say("finishes offset " + offset + " of " + log.name() + " with " + result + " in " + output);
        worker.call(
                worker.reasonsToRefuse(batch).log(log),
                (node, call) -> node.service().appends().appendAll(call, List.of(batch), List.of(move)));
    }
}
