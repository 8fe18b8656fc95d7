package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.cli.backup.DamagedBackupException;
import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.objects.DirectoryObjectStore;
import io.walnut.node.raft.RaftOptions;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.Operation;
import io.walnut.simulation.model.Trait;
import io.walnut.simulation.operator.BackupSet.Made;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.random.RandomGenerator;

/** The rules for {@code restore} and {@code restore-log}. See docs/operate/backup.md. */
record Restores(Scene scene, PackLedger ledger, BackupSet backups) {
    private static final String FINDS = "restore-log finds what the backups have";
    private static final String PROMISED = "restore-log takes the log that the manual promises";

    /** A restored cluster whose records are all readable. */
    record Restored(Successor successor, Path tier, String folder) {}

    // ---- the cluster

    Optional<Restored> restoreAnyPoint(RandomGenerator random) throws IOException, InterruptedException {
        long wanted = anyPoint(random);
        long timeMs = scene.group.entry(wanted).timeMs();
        boolean byTime = random.nextInt(4) == 0
                && scene.model.clocks.totalSlack() == 0
                && timeMs < backups.made.lastEntry().getValue().timeMs()
                && scene.model.allLogs().stream().anyMatch(log -> log.createdIndex <= wanted);
        Path tier = scene.group.newDirectory();
        if (random.nextInt(4) == 0) {
            leaveCopies(random, tier);
        }
        say("restores to " + (byTime ? "the time of " : "") + "index " + wanted);
        Instant time = byTime ? Instant.ofEpochMilli(timeMs) : null;
        try {
            Optional<Restored> restored = restore(wanted, time, tier, false, backups::mayBeLost);
            check(
                    byTime || !lacksPack(wanted),
                    "an incomplete backup needs --allow-incomplete",
                    () -> "it is restored");
            return restored;
        } catch (DamagedBackupException e) {
            check(
                    backups.made.headMap(byTime ? Long.MAX_VALUE : wanted, true).values().stream()
                                    .anyMatch(backup -> !backup.isComplete())
                            && e.getMessage().contains("--allow-incomplete"),
                    "an intact backup can be restored",
                    e::getMessage);
            say("adds --allow-incomplete");
            var _ = restore(wanted, time, tier, true, backups::mayBeLost);
            return Optional.empty();
        }
    }

    private long anyPoint(RandomGenerator random) {
        long backup =
                random.nextBoolean() ? backups.made.lastKey() : Scene.pick(random, List.copyOf(backups.made.keySet()));
        return random.nextInt(3) == 0 ? backup : backup - random.nextLong(1 + backup / 2);
    }

    private boolean lacksPack(long index) {
        Made backup = backups.made.get(index);
        return backup != null && !backup.lost().stream().allMatch(backups::has);
    }

    /** Leaves the packs of an interrupted restore to another point, whose last copy is incomplete. */
    private void leaveCopies(RandomGenerator random, Path tier) throws IOException, InterruptedException {
        long other = Scene.pick(random, List.copyOf(backups.made.keySet()));
        say("interrupts a restore to index " + other);
        RaftOptions member = newMember();
        var _ = backups.location.restore(other, null, member, config(tier), true, scene.group.newDirectory());
        List<String> copies = copies(tier, member);
        if (!copies.isEmpty()) {
            Files.write(tier.resolve(copies.getLast()), new byte[] {1});
        }
    }

    /**
     * Restores to an index, or to the time of its entry if {@code time} is not null. Returns empty if an entry is missing, or a record is
     * lost.
     */
    Optional<Restored> restore(
            long wanted, Instant time, Path tier, boolean allowIncomplete, RestoredRecords.Losses losses)
            throws IOException, InterruptedException {
        RaftOptions member = newMember();
        OptionalLong restored = backups.location.restore(
                wanted, time, member, config(tier), allowIncomplete, scene.group.newDirectory());
        if (restored.isEmpty()) {
            say("learns that the backups lack an entry");
            check(
                    time == null
                            ? !backups.made.containsKey(wanted) && mayRefuse(wanted)
                            : backups.made.values().stream()
                                    .anyMatch(next -> next.timeMs() > time.toEpochMilli() && mayRefuse(next.index())),
                    "a restore is refused only for a missing entry",
                    () -> "the backups end at " + backups.made.keySet());
            return Optional.empty();
        }
        long index = restored.getAsLong();
        check(
                time != null || backups.made.containsKey(wanted) || !mustRefuse(wanted),
                "a restore never crosses a missing entry, or from one line of backups to another",
                () -> "it reaches index " + wanted);
        check(
                time == null
                        ? index == wanted
                        : scene.model.allLogs().stream()
                                .flatMap(log -> log.records.values().stream())
                                .allMatch(record -> record.appendedIndex <= index
                                        ? record.appendedMs <= time.toEpochMilli()
                                        : record.appendedIndex > wanted),
                "a restore reaches the chosen point",
                () -> "it ends at index " + index);
        var successor = new Successor(scene, member, index);
        Optional.ofNullable(backups.traits.get(index))
                .ifPresent(logs ->
                        logs.values().forEach(traits -> scene.model.situations.arose(Operation.RESTORE, traits)));
        boolean whole = successor.verify("a restore equals the model", new DirectoryObjectStore(tier), losses);
        if (!allowIncomplete) {
            List<String> needed =
                    successor.neededPacks().stream().map(Pack::name).sorted().toList();
            List<String> copies = copies(tier, member);
            check(copies.equals(needed), "a restore leaves exactly the needed packs", () -> copies + " for " + needed);
        }
        return Optional.of(new Restored(successor, tier, folder(member))).filter(_ -> whole);
    }

    /** The oldest backup may contain every entry from the first on. A restore from those entries does not cross from one line to another. */
    private boolean mustRefuse(long index) {
        return backups.made.lowerKey(index) == null
                ? !backups.missingEntries(index).isEmpty()
                : mayRefuse(index);
    }

    /** The simulated members always act as if they were short of space, so they keep no entries for the next backup. */
    private boolean mayRefuse(long index) {
        return !backups.missingEntries(index).isEmpty()
                || !backups.made.ceilingEntry(index).getValue().continues();
    }

    private RaftOptions newMember() throws IOException {
        return MemberDirectory.options(Successor.nextId(scene), scene.group.newDirectory());
    }

    private ObjectStoreConfig config(Path tier) {
        return new ObjectStoreConfig(
                tier.toString(),
                scene.group.nodes.getFirst().config.tierStore().orElseThrow().s3(),
                Optional.empty(),
                false);
    }

    private static String folder(RaftOptions member) {
        return "packs/" + member.groupId();
    }

    private static List<String> copies(Path tier, RaftOptions member) throws IOException {
        return new DirectoryObjectStore(tier)
                .list(folder(member)).stream()
                        .map(name -> folder(member) + "/" + name)
                        .sorted()
                        .toList();
    }

    // ---- one log

    /** An entry that has deleted a log. */
    private record Deletion(ModelLog log, long index) {}

    /** Restores the last state of a log that the backups have. */
    void restoreLog(String name, boolean onlyDeleted) throws InterruptedException {
        say("runs restore-log for " + name + (onlyDeleted ? " with --deleted" : ""));
        try {
            readLog(name, OptionalLong.empty(), onlyDeleted, backups::mayBeLost);
        } catch (IOException e) {
            say("learns that the log cannot be restored");
            check(!mustRestore(name, onlyDeleted), FINDS, e::getMessage);
        }
        Optional<Deletion> earlier = deletions(name, backups.made.lastKey()).stream()
                .skip(1)
                .filter(this::isKeptInNextBackup)
                .findFirst();
        if (earlier.isPresent()) {
            findById(name, earlier.get());
        }
    }

    private void findById(String name, Deletion deletion) throws InterruptedException {
        say("runs restore-log for " + name + " with --id " + deletion.log.id);
        try {
            backups.location.readLog(
                    name,
                    OptionalLong.empty(),
                    false,
                    OptionalLong.of(deletion.log.id),
                    scene.group.newDirectory(),
                    (id, _, _, _) -> check(id == deletion.log.id, PROMISED, () -> "it takes the id " + id));
        } catch (IOException e) {
            // The log may have come back, and the backups may lack the entries before its next deletion.
            check(deletion.log.deletions().anyMatch(later -> later > deletion.index), FINDS, e::toString);
        }
    }

    void restoreLogAtAnyPoint(RandomGenerator random, String name) throws InterruptedException {
        long index = anyPoint(random);
        say("runs restore-log for " + name + " with --to-index " + index);
        try {
            readLog(name, OptionalLong.of(index), false, backups::mayBeLost);
        } catch (IOException e) {
            say("learns that the log cannot be restored");
            check(
                    scene.model.find(name, index).isEmpty() || (!backups.made.containsKey(index) && mayRefuse(index)),
                    FINDS,
                    e::getMessage);
        }
    }

    void readLog(String name, OptionalLong point, boolean onlyDeleted, RestoredRecords.Losses losses)
            throws IOException, InterruptedException {
        String rule = "restore-log returns the whole log";
        backups.location.readLog(
                name,
                point,
                onlyDeleted,
                OptionalLong.empty(),
                scene.group.newDirectory(),
                (id, state, records, copy) -> {
                    ModelLog log = scene.model.log(id);
                    long found = copy.index();
                    long index = log.existsAt(found) || log.isRecoverableAt(found) ? found : log.deletedIndex - 1;
                    requirePromised(name, point, onlyDeleted, log, found);
                    records.compare(rule, log, index, losses);
                    var expected = new RestoredState(scene, index);
                    expected.compareLog(rule, log, state);
                    if (records.unreadable().isEmpty() && scene.model.version() >= StateVersion.WHOLE_RESTORES) {
                        Set<Trait> traits =
                                backups.traits.getOrDefault(found, Map.of()).getOrDefault(log, Set.of());
                        new RestoredCopy(scene, expected, index, losses).restoreAndCompare(log, copy, traits);
                    }
                });
    }

    /** See "Which log is restored" in backup.md. */
    private void requirePromised(String name, OptionalLong point, boolean onlyDeleted, ModelLog log, long found) {
        long newest = point.orElse(backups.made.lastKey());
        Optional<ModelLog> named = scene.model.find(name, newest);
        if (named.isPresent() && !onlyDeleted) {
            check(named.get().equals(log) && found == newest, PROMISED, () -> log.id + " at index " + found);
            return;
        }
        // A state has the log just before its deletion, or as a deleted one.
        long taken = log.existsAt(found)
                ? found + 1
                : log.deletions().filter(index -> index <= found).reduce(-1L, Math::max);
        List<Deletion> all = deletions(name, newest);
        check(all.contains(new Deletion(log, taken)), PROMISED, () -> log.id + " at index " + found);
        for (Deletion later : all.subList(0, all.indexOf(new Deletion(log, taken)))) {
            // "If the backups lack later entries, it warns that a later log of that name may have existed."
            // Bug: restore-log-takes-the-first-deletion.
            check(
                    point.isPresent() ? !isKeptAt(later, newest) : !isKeptInNextBackup(later) && mayRefuse(later.index),
                    PROMISED,
                    () -> log.id + " at index " + found + ", but " + later.log.id + " was deleted at " + later.index);
        }
    }

    /** Returns the deletions up to an index that have taken a name from a log, newest first. Leaves out the log that has the name then. */
    private List<Deletion> deletions(String name, long upToIndex) {
        return scene.model
                .named(name)
                .filter(log -> !log.existsAt(upToIndex, name))
                .flatMap(log -> log.deletions().map(index -> new Deletion(log, index)))
                .filter(deletion -> deletion.index <= upToIndex
                        && deletion.log.nameAt(deletion.index).equals(name))
                .sorted(Comparator.comparingLong(Deletion::index).reversed())
                .toList();
    }

    private static boolean isKeptAt(Deletion deletion, long index) {
        return deletion.log.isRecoverableAt(index)
                && deletion.log.deletions().noneMatch(later -> later > deletion.index && later <= index);
    }

    private boolean isKeptInNextBackup(Deletion deletion) {
        Made next = backups.made.ceilingEntry(deletion.index).getValue();
        return isKeptAt(deletion, next.index())
                || (deletion.log.hidden
                        && deletion.index == deletion.log.deletedIndex
                        && next.hidden().contains(deletion.log));
    }

    private boolean mustRestore(String name, boolean onlyDeleted) {
        long last = backups.made.lastKey();
        List<Deletion> all = deletions(name, last);
        if (!onlyDeleted && scene.model.find(name, last).isPresent()) {
            // backup.md: it refuses "if the backup also keeps a deleted log of that name that has archived records".
            // Bug: restore-log-refuses-reused-names.
            return all.stream()
                    .flatMap(deletion -> deletion.log.records.values().stream())
                    .noneMatch(ModelRecord::isArchived);
        }
        return !all.isEmpty()
                && (!mayRefuse(all.getFirst().index)
                        || (isKeptInNextBackup(all.getFirst())
                                && all.stream().skip(1).allMatch(other -> isKnownToPrecede(other, all.getFirst()))));
    }

    /** Without the entries, only the times of deletions that can be undone show their order. A wrong clock can make them equal. */
    private boolean isKnownToPrecede(Deletion earlier, Deletion last) {
        return earlier.log.equals(last.log)
                || (!earlier.log.hidden
                        && !last.log.hidden
                        && scene.model.clocks.totalSlack() == 0
                        && scene.group.entry(last.index).timeMs()
                                        - scene.group.entry(earlier.index).timeMs()
                                > 1000);
    }

    private void say(String predicate) {
        scene.scheduler.say("The operator " + predicate + ".");
    }
}
