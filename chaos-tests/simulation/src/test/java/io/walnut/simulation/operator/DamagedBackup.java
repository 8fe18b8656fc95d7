package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.protobuf.ByteString;
import io.walnut.cli.backup.DamagedBackupException;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.simulation.cluster.Damage;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.operator.BackupSet.Made;
import io.walnut.simulation.workload.Scene;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.random.RandomGenerator;

/**
 * One damaged object in the location of the backups, until this is closed. Each command must name it or give the right result; see
 * "Damage" in docs/operate/backup.md. The names of blocks differ from run to run, so the trace has neither them nor the outcomes.
 */
final class DamagedBackup implements Closeable {
    final Damage damage;
    private final Scene scene;
    private final Restores restores;
    private final BackupSet backups;
    private final Made backup;
    private final String object;
    private final Path file;
    private final ByteString original;

    DamagedBackup(Restores restores, RandomGenerator random) throws IOException {
        this.scene = restores.scene();
        this.restores = restores;
        this.backups = restores.backups();
        this.backup = random.nextBoolean()
                ? backups.made.lastEntry().getValue()
                : Scene.pick(random, List.copyOf(backups.made.values()));
        List<String> objects = List.copyOf(backup.objects());
        String folder = Scene.pick(random, List.of("backups/", "blocks/", "blocks/", "archived/", "archived/"));
        List<String> ofKind =
                objects.stream().filter(name -> name.startsWith(folder)).toList();
        this.object = Scene.pick(random, ofKind.isEmpty() ? objects : ofKind);
        // A backup whose description is lost does not count as damaged; it no longer exists.
        this.damage = Scene.pick(random, isDescription() ? Damage.ALTERING : List.of(Damage.values()));
        this.file = backups.location.path(object);
        backups.damagedDescription = isDescription();
        this.original = ByteString.copyFrom(Files.readAllBytes(file));
        scene.scheduler.say("The location " + damage.verb + " an object in " + object.replaceFirst("/.*", "/")
                + " of the backup at index " + backup.index() + ".");
        // A changed version in a description, or a changed key id in the header of an encrypted object, causes a
        // different error.
        ByteString content = damage.apply(original, random.nextDouble(0.2, 1));
        if (content == null) {
            Files.delete(file);
        } else {
            Files.write(file, content.toByteArray());
        }
    }

    private boolean isDescription() {
        return object.startsWith("backups/");
    }

    private boolean affects(Made other) {
        return other.objects().contains(object);
    }

    private String fileName() {
        return String.valueOf(file.getFileName());
    }

    void verify() throws IOException {
        backups.verify(this::affects, fileName());
        int exitCode = backups.location.run("ls").exitCode();
        check(
                exitCode == (isDescription() ? BackupSet.EXIT_DAMAGED : 0),
                "ls reports a damaged description",
                () -> "it exits with " + exitCode);
    }

    void restore(RandomGenerator random) throws IOException, InterruptedException {
        Made chosen = random.nextInt(3) > 0 ? backup : Scene.pick(random, List.copyOf(backups.made.values()));
        scene.scheduler.say("The operator restores the backup at index " + chosen.index() + ".");
        // Before version 4 of the state, a backup stores packs in blocks, and a block's name does not identify its
        // pack.
        Collection<ArchivedPack> suspects = object.startsWith("blocks/")
                ? restores.ledger().all().stream()
                        .filter(ArchivedPack::mayKeepRemoved)
                        .toList()
                : restores.ledger().find(object).stream().toList();
        RestoredRecords.Losses inPack =
                (logId, offset) -> suspects.stream().anyMatch(pack -> pack.covers(logId, offset));
        RestoredRecords.Losses earlier = backups::mayBeLost;
        RestoredRecords.Losses either =
                (logId, offset) -> inPack.explain(logId, offset) || earlier.explain(logId, offset);
        boolean allowIncomplete = !chosen.isComplete() || random.nextBoolean();
        try {
            var _ = restores.restore(
                    chosen.index(),
                    null,
                    scene.group.newDirectory(),
                    allowIncomplete,
                    allowIncomplete ? either : earlier);
        } catch (DamagedBackupException e) {
            requireNamed(e, chosen);
            boolean isPack = object.startsWith("archived/");
            check(!(allowIncomplete && isPack), "--allow-incomplete restores all but a damaged pack", e::getMessage);
        }
        List<ModelLog> logs = scene.model.allLogs().stream()
                .filter(log -> log.existsAt(chosen.index()))
                .toList();
        if (!logs.isEmpty()) {
            try {
                restores.readLog(
                        Scene.pick(random, logs).nameAt(chosen.index()),
                        OptionalLong.of(chosen.index()),
                        false,
                        either);
            } catch (DamagedBackupException e) {
                requireNamed(e, chosen);
            }
        }
    }

    /** An incomplete backup takes the packs that it lacks from the others. */
    private void requireNamed(DamagedBackupException failure, Made chosen) {
        check(
                (affects(chosen) || !chosen.isComplete())
                        && failure.getMessage().contains(fileName()),
                "a restore names the damaged object",
                failure::getMessage);
    }

    /** Does nothing unless a prune would leave a damaged backup in place of a good one. */
    void prune() throws IOException, InterruptedException {
        List<Made> removed = backups.prunable(1, Instant.MAX);
        Made newest = backups.made.descendingMap().values().stream()
                .filter(Made::isComplete)
                .findFirst()
                .orElse(backup);
        if (affects(newest) && !removed.stream().allMatch(this::affects)) {
            Set<String> before = backups.objects();
            int exitCode = backups.location.run("prune", "--keep", "1").exitCode();
            if (exitCode != BackupSet.EXIT_DAMAGED || !backups.objects().equals(before)) {
                throw new BrokenRule("prune spares the last good backup", "it exits with " + exitCode);
            }
        }
    }

    /** Checks a backup that was made with {@code --full}, or while the object was missing. */
    void verifyCure(Made newer) throws IOException {
        backups.verify(other -> affects(other) && !affects(newer), fileName());
    }

    @Override
    public void close() throws IOException {
        Files.write(file, original.toByteArray());
        backups.damagedDescription = false;
    }
}
