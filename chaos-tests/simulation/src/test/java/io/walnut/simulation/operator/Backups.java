package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.protobuf.ByteString;
import io.walnut.cli.backup.BackupLocation;
import io.walnut.node.objects.DirectoryObjectStore;
import io.walnut.simulation.cluster.Damage;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.operator.BackupSet.Made;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import java.util.random.RandomGenerator;

/**
 * An operator who creates, prunes and restores backups, and a location that damages them. The commands use real threads, so the driver
 * runs each as one step, during which no simulated time passes.
 */
public final class Backups implements Activity {
    private final Scene scene;
    private final Successor.Handover handover;
    private final SimulatedClient operator;
    private final BackupSet backups;
    private final Restores restores;
    private final long firstIndex;

    // The files of the node that served the last backup. Until a cleaner rewrites them, its next backup shares them.
    private SimulatedNode lastNode;
    private Path lastDirectory;
    private NavigableSet<Long> lastGaps;

    public Backups(Scene scene, PackLedger ledger, Successor.Handover handover) throws IOException {
        this.scene = scene;
        this.handover = handover;
        this.operator = new SimulatedClient(scene, "The operator");
        boolean encrypted = scene.scheduler.random().nextInt(4) == 0;
        this.backups = new BackupSet(
                scene, ledger, new BackupLocation(scene.group.newDirectory(), encrypted, operator.environment));
        this.restores = new Restores(scene, ledger, backups);
        this.firstIndex = scene.model.index();
    }

    @Override
    public List<Event> events() {
        return List.of(new Event(3, random -> {
            switch (backups.made.isEmpty() ? 0 : random.nextInt(12)) {
                case 0, 1, 2 -> create(random, anyNode(random), random.nextInt(8) == 0);
                case 3 -> prune(random);
                case 4, 5 -> restore(random);
                case 6 -> restores.restoreLog(scene.anyLog(random), random.nextInt(4) == 0);
                case 7 -> restores.restoreLogAtAnyPoint(random, scene.anyLog(random));
                case 8, 9, 10 -> damage(random);
                default -> deleteByMistake(random);
            }
        }));
    }

    @Override
    public List<LogAction> operations() {
        return List.of((random, log) -> {
            if (create(random, anyNode(random), false, false).isPresent()) {
                restores.restoreLog(log, false);
                restore(random);
            }
        });
    }

    private SimulatedNode anyNode(RandomGenerator random) {
        SimulatedNode any = operator.anyNode(random);
        return random.nextBoolean() && lastNode != null ? lastNode : any;
    }

    private Optional<Made> create(RandomGenerator random, SimulatedNode node, boolean full) throws Exception {
        return create(random, node, full, true);
    }

    /** Does nothing if the node lags, or if nothing has happened since the last backup. */
    private Optional<Made> create(RandomGenerator random, SimulatedNode node, boolean full, boolean withMishaps)
            throws Exception {
        boolean current = scene.scheduler.runUntil(
                () -> node.running()
                        .filter(run -> run.member().appliedIndex() == scene.model.index())
                        .isPresent(),
                Duration.ofMillis(500));
        long index = scene.model.index();
        if (!current || backups.made.containsKey(index)) {
            return Optional.empty();
        }
        boolean clean = random.nextInt(3) == 0;
        int mishap = withMishaps ? random.nextInt(4) : -1;
        operator.say("backs up " + node.id + " at index " + index + (full ? " with --full" : "")
                + (clean ? ", just after a cleaning" : ""));
        node.takeSnapshot(clean);
        if (clean || !node.equals(lastNode)) {
            lastNode = node;
            lastDirectory = scene.group.newDirectory();
            lastGaps = new TreeSet<>();
        }
        try (var files = new MemberDirectory(scene, lastDirectory)) {
            files.gaps.addAll(lastGaps);
            files.write(node.disk, index);
            lastGaps = files.gaps;
            var snapshot = new NodeSnapshot(
                    scene.group.history,
                    node.id,
                    scene.scheduler.millis(),
                    files.hold(),
                    scene.group.store.direct(),
                    (_, _) -> {});
            if (mishap == 0) {
                backups.createInVain(random, snapshot);
            }
            Made made = backups.create(snapshot, full, files.gaps, hiddenLogs(node));
            if (mishap == 1) {
                backups.createAgain(snapshot);
            }
            if (random.nextInt(4) > 0 && scene.model.version() >= StateVersion.BACKUP_MARKS) {
                mark(random, made);
            }
            return Optional.of(made);
        }
    }

    private void mark(RandomGenerator random, Made backup) {
        var mark = backup.mark();
        operator.start(random, _ -> {
            operator.call((node, call) -> {
                node.service().restores().markBackup(call, 1, mark.getIndex(), mark.getFingerprint(), mark.getKeepMs());
                return null;
            });
            backups.marked.add(backup);
        });
    }

    private List<ModelLog> hiddenLogs(SimulatedNode node) {
        long keptSinceMs = scene.scheduler.millis()
                + scene.model.clocks.totalSlack()
                - node.config.tier().deleteDelay().toMillis();
        return scene.model.allLogs().stream()
                .filter(log -> log.recoverable
                        || (log.hidden
                                && log.deletedIndex > firstIndex
                                && scene.group.entry(log.deletedIndex).timeMs() > keptSinceMs))
                .toList();
    }

    private void prune(RandomGenerator random) throws Exception {
        int keep = 1 + random.nextInt(2);
        Made any = Scene.pick(random, List.copyOf(backups.made.values()));
        boolean within = random.nextInt(3) == 0;
        operator.say("prunes all backups but " + keep + (within ? ", and keeps those from index " + any.index() : ""));
        backups.prune(keep, within ? Instant.ofEpochMilli(any.timeMs()) : Instant.MAX);
        backups.verifyIntact();
    }

    private void restore(RandomGenerator random) throws Exception {
        Restores.Restored restored = restores.restoreAnyPoint(random).orElse(null);
        if (restored != null && random.nextInt(3) == 0) {
            var copies = new DirectoryObjectStore(restored.tier());
            for (String file : copies.list(restored.folder())) {
                String name = restored.folder() + "/" + file;
                scene.group.store.direct().put(name, copies.get(name).orElseThrow());
            }
            restored.successor().replaceCluster(handover);
        }
    }

    private void damage(RandomGenerator random) throws Exception {
        try (var damaged = new DamagedBackup(restores, random)) {
            damaged.verify();
            damaged.restore(random);
            damaged.prune();
            if (random.nextBoolean() && !scene.group.store.hasDamage()) {
                Optional<Made> newer = create(random, anyNode(random), damaged.damage != Damage.LOST, false);
                if (newer.isPresent()) {
                    damaged.verifyCure(newer.get());
                }
            }
        }
    }

    /** Afterwards, the operator does what the manual advises. */
    private void deleteByMistake(RandomGenerator random) throws Exception {
        String name = Scene.pick(random, Scene.LOGS.subList(0, 2)); // the service refuses to delete a partition
        operator.start(random, _ -> {
            LogInfo log = operator.describe(name);
            operator.say("deletes " + name + " by mistake");
            operator.call(scene.reasons().log(log), (node, call) -> {
                node.service().deletes().delete(call, name, log.id(), false);
                return null;
            });
        });
        scene.scheduler.runFor(Duration.ofMillis(random.nextLong(1000)));
        var _ = create(random, anyNode(random), false);
        restores.restoreLog(name, false);
    }

    /** Makes a backup, and checks it with one of the commands that read it. The run stays on its cluster. */
    void createAndRestore(RandomGenerator random, SimulatedNode node) throws Exception {
        if (create(random, node, false).isPresent()) {
            switch (random.nextInt(3)) {
                case 0 -> backups.verifyIntact();
                case 1 -> restores.restoreLog(scene.anyLog(random), false);
                default -> restores.restoreAnyPoint(random);
            }
        }
    }

    /** Looks for a pack in all backups, as {@code restore-packs} does. */
    Optional<byte[]> readPack(Pack pack) throws IOException, InterruptedException {
        Optional<byte[]> copy = backups.location.readPack(pack);
        Optional<ByteString> original = scene.group.store.original(pack.name());
        check(
                copy.isPresent() == backups.has(pack.id())
                        && (copy.isEmpty() || original.isEmpty() || original.equals(copy.map(ByteString::copyFrom))),
                "restore-packs finds a pack in any backup",
                pack::name);
        return copy;
    }
}
