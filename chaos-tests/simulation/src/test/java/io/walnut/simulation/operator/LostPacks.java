package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.protobuf.ByteString;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.read.ReadSink;
import io.walnut.node.service.read.ReadSpec;
import io.walnut.node.tier.ArchiveAdmin;
import io.walnut.simulation.cluster.Damage;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.cluster.SimulatedStore;
import io.walnut.simulation.model.ModelDeletions;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.archive.Pack;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import jdk.jfr.Event;

/**
 * The store alters and loses packs, and an operator does what "Lost packs" in docs/operate/tiered-storage.md says. The damage lasts over
 * many steps, so all other activities meet it. The operator ends each accepted loss with a trim, because the model expects every live record to be readable.
 */
public final class LostPacks implements Activity {
    private static final Duration PATIENCE = Duration.ofSeconds(45);
    private static final String LOST = "an accepted loss";

    private final Scene scene;
    private final PackLedger ledger;
    private final Backups backups;
    private final SimulatedStore store;
    private final SimulatedClient operator;

    /** The last pack that was damaged, and those of its blocks that can no longer be verified. */
    private Pack damaged;

    private List<ArchivedPack.Block> lostBlocks;

    public LostPacks(Scene scene, PackLedger ledger, Backups backups) {
        this.scene = scene;
        this.ledger = ledger;
        this.backups = backups;
        this.store = scene.group.store;
        this.operator = new SimulatedClient(scene, "The store's operator");
    }

    @Override
    public List<Event> events() {
        return List.of(new Event(1, this::alterUploads), new Event(2, random -> {
            if (!store.hasDamage()) {
                damage(random);
            }
            if (store.hasDamage() && random.nextInt(3) > 0) {
                recover(random);
            }
        }));
    }

    private void alterUploads(RandomGenerator random) {
        store.alterationRate = Scene.pick(random, List.of(0.0, 0.2, 0.5));
        scene.scheduler.say("The store alters " + Math.round(100 * store.alterationRate) + " % of the uploads.");
    }

    private void damage(RandomGenerator random) {
        List<Pack> needed = scene.model.archive().neededPacks();
        if (needed.isEmpty()) {
            return;
        }
        damaged = Scene.pick(random, needed);
        Damage damage = Scene.pick(random, List.of(Damage.values()));
        ArchivedPack pack = ledger.find(damaged.name()).orElseThrow();
        ByteString before = store.original(damaged.name()).orElseThrow();
        ByteString after = damage.apply(before, random.nextDouble());
        scene.scheduler.say("The store " + damage.verb + " " + pack + ".");
        store.damage(damaged.name(), after);
        lostBlocks = pack.blocks(before).stream()
                .filter(block -> differ(
                                before,
                                after,
                                block.extent().position(),
                                block.extent().tableBytes())
                        || differ(
                                before,
                                after,
                                block.row().position(),
                                block.row().length()))
                .toList();
    }

    private static boolean differ(ByteString before, ByteString after, int position, int length) {
        int end = position + length;
        return after == null
                || after.size() < end
                || !after.substring(position, end).equals(before.substring(position, end));
    }

    /** The operator works while nothing else fails, so that each command must succeed. */
    private void recover(RandomGenerator random) throws Exception {
        double failureRate = store.failureRate;
        double alterationRate = store.alterationRate;
        double lossRate = scene.lossRate;
        store.failureRate = 0;
        store.alterationRate = 0;
        scene.lossRate = 0;
        scene.racesPaused = true;
        scene.awaitClients();
        scene.scheduler.jump(Duration.ofSeconds(21)); // other faults end by themselves
        scene.scheduler.runFor(Duration.ofSeconds(3));
        Optional<SimulatedNode> leader = scene.group.leader();
        if (leader.isPresent() && isNeeded()) {
            recoverAt(random, leader.get());
        }
        store.undoDamage();
        store.failureRate = failureRate;
        store.alterationRate = alterationRate;
        scene.lossRate = lossRate;
        scene.racesPaused = false;
    }

    private void recoverAt(RandomGenerator random, SimulatedNode leader) throws Exception {
        operator.say("runs scrub");
        run(leader, ArchiveAdmin::scrub);
        await(() -> leader.alarms.damaged() || !isNeeded(), "a scrub finds a damaged pack");
        List<ArchiveAdmin.Place> places = places(leader);
        List<ModelRecord> lost =
                places.stream().flatMap(place -> recordsOf(place).stream()).toList();
        for (ModelRecord record : lost) {
            check(isInLostBlock(record), "damage costs only the damaged blocks", () -> record + " is in " + places);
        }
        if (random.nextBoolean()) {
            backups.createAndRestore(random, leader);
        }
        int remedy = random.nextInt(3);
        Optional<byte[]> copy = backups.readPack(damaged);
        if (remedy > 0 && copy.isPresent() && isNeeded()) {
            operator.say("puts the pack back from a backup");
            store.direct().put(damaged.name(), copy.get());
            lost = List.of();
        } else if (remedy == 1 || !canRecogniseStore()) {
            store.undoDamage();
            lost = List.of();
        } else {
            lost.forEach(record -> record.lost = true);
            ledger.givenUp.add(damaged.id());
            acceptLoss(leader, places);
        }
        if (random.nextBoolean()) {
            run(leader, ArchiveAdmin::scrub);
        }
        await(() -> !leader.alarms.damaged(), "the alarm ends when the packs are readable or no longer needed");
        purgeHiddenLosses(random, places);
        readAll(random, leader, lost);
        if (!lost.isEmpty()) {
            if (random.nextBoolean()) {
                backups.createAndRestore(random, leader);
            }
            trimPast(random, lost);
        }
    }

    /** A deleted log cannot be trimmed past its lost records, and the other activities do not expect any when it comes back. */
    private void purgeHiddenLosses(RandomGenerator random, List<ArchiveAdmin.Place> places) {
        operator.start(random, _ -> {
            for (ModelDeletions.Deleted deleted : scene.model.deletions.all()) {
                if (places.stream()
                        .anyMatch(place -> deleted.logs().stream()
                                .anyMatch(log -> place.log().equals(log.name + " (deleted)")))) {
                    ModelLog first = deleted.logs().getFirst();
                    operator.say("purges " + deleted.name());
                    scene.model.deletions.purgedByHand.add(first);
                    operator.call(
                            scene.reasons().may(ServiceException.Code.LOG_NOT_FOUND, () -> !first.recoverable),
                            (node, call) -> {
                                node.service().deletedLogs().purge(call, deleted.name(), first.id);
                                return null;
                            });
                }
            }
        });
        scene.awaitClients();
    }

    /** Without this, the leader cannot tell a loss from a wrong mount. */
    private boolean canRecogniseStore() {
        return scene.model.archive().neededPacks().size() > 1
                || !store.names("lineage/" + scene.group.history).isEmpty();
    }

    private void acceptLoss(SimulatedNode leader, List<ArchiveAdmin.Place> places) {
        operator.say("accepts the loss of "
                + places.stream()
                        .map(place -> place.fromOffset() + ".." + (place.toOffset() - 1) + " of " + place.log())
                        .toList());
        for (SimulatedNode node : scene.group.connected()) {
            run(node, admin -> admin.verify(places));
        }
        check(
                places.stream().allMatch(ArchiveAdmin.Place::lost),
                "the scrub examines a damaged pack",
                places::toString);
        run(leader, admin -> admin.acceptLoss(places));
    }

    /** Reads each record of the damaged pack. The lost ones must fail, and all others must be intact. */
    private void readAll(RandomGenerator random, SimulatedNode leader, List<ModelRecord> lost) {
        ArchivedPack pack = ledger.find(damaged.name()).orElseThrow();
        List<ModelRecord> records = scene.model.logs().stream()
                .flatMap(ModelLog::live)
                .filter(record -> pack.covers(record.log.id, record.offset))
                .toList();
        operator.start(random, _ -> {
            for (ModelRecord record : records) {
                Object found = read(leader, record);
                check(
                        !record.isLive() || found.equals(lost.contains(record) ? LOST : record.payload),
                        "exactly the records whose loss was accepted are lost",
                        () -> "found " + found + " for " + record);
            }
        });
        scene.awaitClients();
    }

    /** Returns the record or the error. */
    private Object read(SimulatedNode node, ModelRecord record) throws ServiceException, InterruptedException {
        var spec =
                new ReadSpec(record.log.name, record.log.id, record.offset, Consistency.LINEARIZABLE, null, null, true);
        return operator.callAt(node, scene.reasons(), (running, call) -> {
            var sink = new OneRecord(record.offset, new ArrayList<>());
            try {
                running.service().reads().read(call, spec, 1, 0, sink);
                return sink.found.isEmpty() ? "nothing" : sink.found.getFirst();
            } catch (ServiceException e) {
                return e instanceof ServiceException.Damaged damage && damage.accepted ? LOST : e.code();
            }
        });
    }

    private record OneRecord(long offset, List<WrittenRecord> found) implements ReadSink {
        @Override
        public boolean isReady() {
            return true;
        }

        @Override
        public boolean isCancelled() {
            return false;
        }

        @Override
        public void send(LogInfo log, RecordPage page, boolean atEnd) {
            for (RecordPage.Run run : page.runs()) {
                if (run.baseOffset() <= offset && offset < run.baseOffset() + run.count()) {
                    found.add(WrittenRecord.decode(run.bytes()).get((int) (offset - run.baseOffset())));
                }
            }
        }
    }

    private void trimPast(RandomGenerator random, List<ModelRecord> lost) {
        operator.start(random, _ -> {
            for (ModelRecord record : lost.reversed()) {
                ModelLog log = record.log;
                if (record.isLive()) {
                    operator.say("trims " + log.name + " past offset " + record.offset);
                    operator.call(
                            scene.reasons().log(log.name),
                            (node, call) -> node.service().trims().trim(call, log.name, log.id, record.offset + 1));
                }
            }
        });
        scene.awaitClients();
        check(lost.stream().noneMatch(ModelRecord::isLive), "a log can be trimmed past lost records", lost::toString);
        scene.lossesEndedIndex = scene.model.index();
        scene.scheduler.jump(Duration.ofSeconds(11)); // this keeps a standby from taking over without the trims
    }

    private List<ModelRecord> recordsOf(ArchiveAdmin.Place place) {
        return scene.model.find(place.log()).stream()
                .flatMap(ModelLog::live)
                .filter(record -> place.fromOffset() <= record.offset && record.offset < place.toOffset())
                .toList();
    }

    private boolean isInLostBlock(ModelRecord record) {
        return lostBlocks.stream()
                .anyMatch(block -> block.extent().logId() == record.log.id
                        && block.records().containsKey(record.offset));
    }

    private boolean isNeeded() {
        return scene.model.archive().neededPacks().contains(damaged);
    }

    /** Finding the damaged places may need pages of extents, which only a thread of the node can wait for. */
    private List<ArchiveAdmin.Place> places(SimulatedNode node) {
        List<ArchiveAdmin.Place> places = new ArrayList<>();
        run(node, admin -> places.addAll(admin.places()));
        return places;
    }

    /** Runs a command of the operator to its end. */
    private void run(SimulatedNode node, Consumer<ArchiveAdmin> command) {
        ArchiveAdmin admin = node.running().orElseThrow().logs().tier().admin().orElseThrow();
        var sent = new AtomicBoolean();
        node.environment.startVirtual(() -> {
            admin.forgetFailure();
            command.accept(admin);
            sent.set(true);
        });
        await(
                () -> sent.get()
                        && !admin.progress().busy()
                        && !admin.progress().scrubbing(),
                "a command on the archive ends");
        check(admin.progress().failure().isEmpty(), "a command on the archive succeeds", admin.progress()::failure);
    }

    private void await(BooleanSupplier condition, String rule) {
        check(
                scene.scheduler.runUntil(condition, PATIENCE),
                rule,
                () -> ledger.find(damaged.name()).orElseThrow().toString());
    }

    @Override
    public void heal() {
        store.alterationRate = 0;
        store.undoDamage();
    }
}
