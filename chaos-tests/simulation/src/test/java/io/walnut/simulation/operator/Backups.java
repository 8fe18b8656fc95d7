package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.cli.backup.BackupLocation;
import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.objects.DirectoryObjectStore;
import io.walnut.node.raft.RaftOptions;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.Feature;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import jdk.jfr.Event;

/**
 * Creates, prunes and restores backups; see docs/operate/backup.md. The commands use real threads, so the driver runs each as one step,
 * during which no simulated time passes.
 */
public final class Backups implements Activity {
    private final Scene scene;
    private final Successor.Handover handover;
    private final SimulatedClient operator;
    private final BackupLocation location;
    private final long firstIndex;

    /** By their last entries. */
    private final NavigableMap<Long, Made> backups = new TreeMap<>();

    /** @param hidden the deleted logs that the cluster still had to keep */
    private record Made(long timeMs, NavigableSet<Long> gaps, List<ModelLog> hidden) {}

    public Backups(Scene scene, Successor.Handover handover) throws IOException {
        this.scene = scene;
        this.handover = handover;
        this.operator = new SimulatedClient(scene, "The operator");
        this.location = new BackupLocation(scene.group.newDirectory(), operator.environment);
        this.firstIndex = scene.model.index();
    }

    @Override
    public List<Event> events() {
        return List.of(new Event(2, random -> {
            switch (backups.isEmpty() ? 0 : random.nextInt(8)) {
                case 0, 1 -> create(random);
                case 2 -> prune(1 + random.nextInt(2));
                case 3, 4 -> restore(random);
                case 5, 6 -> restoreLog(Scene.anyLog(random), random.nextInt(4) == 0);
                default -> deleteByMistake(random);
            }
        }));
    }

    private void create(RandomGenerator random) throws Exception {
        SimulatedNode node = operator.anyNode(random);
        boolean current = scene.scheduler.runUntil(
                () -> node.running()
                        .filter(run -> run.member().appliedIndex() == scene.model.index())
                        .isPresent(),
                Duration.ofMillis(500));
        long index = scene.model.index();
        if (!current || backups.containsKey(index)) {
            return;
        }
        boolean clean = random.nextInt(3) == 0;
        operator.say("backs up " + node.id + " at index " + index + (clean ? ", just after a cleaning" : ""));
        node.takeSnapshot(clean);
        try (var files = new MemberDirectory(scene, scene.group.newDirectory())) {
            files.write(node.disk, index);
            List<Pack> lost = location.create(files.hold(node.id));
            check(lost.isEmpty(), "a backup is complete", lost::toString);
            long keptSinceMs = scene.scheduler.millis()
                    + scene.model.clockSlackMs
                    - node.config.tier().deleteDelay().toMillis();
            List<ModelLog> hidden = scene.model.allLogs().stream()
                    .filter(log -> log.hidden
                            && log.deletedIndex > firstIndex
                            && scene.group.entry(log.deletedIndex).timeMs() > keptSinceMs)
                    .toList();
            backups.put(index, new Made(scene.scheduler.millis(), files.gaps, hidden));
        }
    }

    private void prune(int keep) throws Exception {
        operator.say("prunes all backups but " + keep);
        location.prune(keep);
        while (backups.size() > keep) {
            backups.pollFirstEntry();
        }
    }

    /** Returns whether the next backup has all entries from the previous one up to an index. */
    private boolean canReplayTo(long index) {
        long base = Objects.requireNonNullElse(backups.lowerKey(index), -1L);
        return backups.ceilingEntry(index)
                .getValue()
                .gaps
                .subSet(base + 1, index + 1)
                .isEmpty();
    }

    private void restore(RandomGenerator random) throws Exception {
        long backup = random.nextBoolean() ? backups.lastKey() : Scene.pick(random, List.copyOf(backups.keySet()));
        long wanted = random.nextInt(3) == 0 ? backup : backup - random.nextLong(1 + backup / 2);
        long timeMs = scene.group.entry(wanted).timeMs();
        boolean byTime = random.nextInt(4) == 0
                && scene.model.clockSlackMs == 0
                && timeMs < backups.lastEntry().getValue().timeMs
                && scene.model.allLogs().stream().anyMatch(log -> log.createdIndex <= wanted);
        operator.say("restores to " + (byTime ? "the time of " : "") + "index " + wanted);
        RaftOptions member = MemberDirectory.options(Successor.nextId(scene), scene.group.newDirectory());
        Path tier = scene.group.newDirectory();
        var config = new ObjectStoreConfig(
                tier.toString(),
                scene.group.nodes.getFirst().config.tierStore().orElseThrow().s3(),
                Optional.empty(),
                false);
        OptionalLong restored = location.restore(
                wanted, byTime ? Instant.ofEpochMilli(timeMs) : null, member, config, scene.group.newDirectory());
        if (restored.isEmpty()) {
            operator.say("learns that the backups lack an entry");
            check(
                    byTime
                            ? backups.keySet().stream()
                                    .anyMatch(last -> backups.get(last).timeMs > timeMs && !canReplayTo(last))
                            : !backups.containsKey(wanted) && !canReplayTo(wanted),
                    "a restore is refused only for a missing entry",
                    () -> "the backups end at " + backups.keySet());
            return;
        }
        long index = restored.getAsLong();
        check(
                byTime
                        ? scene.model.allLogs().stream()
                                .flatMap(log -> log.records.values().stream())
                                .allMatch(record -> record.appendedIndex <= index
                                        ? record.appendedMs <= timeMs
                                        : record.appendedIndex > wanted)
                        : index == wanted,
                "a restore reaches the chosen point",
                () -> "it ends at index " + index);
        var packs = new DirectoryObjectStore(tier);
        var successor = new Successor(scene, member, index, Feature.RESTORE);
        successor.verify("a restore equals the model", packs);
        if (random.nextInt(3) == 0) {
            String folder = "packs/" + member.groupId();
            for (String name : packs.list(folder)) {
                scene.group
                        .store
                        .direct()
                        .put(folder + "/" + name, packs.get(folder + "/" + name).orElseThrow());
            }
            successor.replaceCluster(handover);
        }
    }

    /** Afterwards, the operator does what the manual advises. */
    private void deleteByMistake(RandomGenerator random) throws Exception {
        String name = Scene.pick(random, Scene.LOGS.subList(0, 2)); // the service refuses to delete a partition
        operator.start(random, _ -> {
            LogInfo log = operator.describe(name);
            operator.say("deletes " + name + " by mistake");
            operator.call((node, call) -> {
                node.service().logs().delete(call, name, log.id(), false);
                return null;
            });
        });
        scene.scheduler.runFor(Duration.ofMillis(random.nextLong(1000)));
        create(random);
        restoreLog(name, false);
    }

    private void restoreLog(String name, boolean onlyDeleted) throws InterruptedException {
        operator.say("runs restore-log for " + name + (onlyDeleted ? " with --deleted" : ""));
        try {
            BackupLocation.FoundLog found = location.readLog(name, onlyDeleted, scene.group.newDirectory());
            operator.say("gets " + found.records().size() + " records as of index " + found.index());
            ModelLog log = scene.model.log(found.id());
            RestoredRecords.compare(
                    "restore-log returns the whole log",
                    found.records(),
                    log,
                    Math.min(backups.lastKey(), log.deletedIndex - 1));
            log.mark(Feature.RESTORE_LOG);
        } catch (IOException e) {
            operator.say("learns that the log cannot be restored");
            check(!mustRestore(name, onlyDeleted), "restore-log finds what the backups have", e::getMessage);
        }
    }

    private boolean mustRestore(String name, boolean onlyDeleted) {
        long last = backups.lastKey();
        List<ModelLog> logs =
                scene.model.named(name).filter(log -> log.createdIndex <= last).toList();
        if (logs.stream().anyMatch(backups.get(last).hidden::contains)) {
            return onlyDeleted || !logs.getLast().existsAt(last);
        }
        if (onlyDeleted
                || logs.size() != 1) { // with several logs of one name, the command may ask the operator to choose
            return false;
        }
        ModelLog log = logs.getFirst();
        return log.existsAt(last)
                || (backups.keySet().stream().anyMatch(log::existsAt) && canReplayTo(log.deletedIndex));
    }
}
