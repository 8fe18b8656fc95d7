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
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.random.RandomGenerator;

/** The rules for {@code restore} and {@code restore-log}. See docs/operate/backup.md. */
record Restores(Scene scene, PackLedger ledger, BackupSet backups) {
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

    /** Restores the last state of a log that the backups have. */
    void restoreLog(String name, boolean onlyDeleted) throws InterruptedException {
        say("runs restore-log for " + name + (onlyDeleted ? " with --deleted" : ""));
        try {
            readLog(name, OptionalLong.empty(), onlyDeleted, backups::mayBeLost);
        } catch (IOException e) {
            say("learns that the log cannot be restored");
            check(!mustRestore(name, onlyDeleted), "restore-log finds what the backups have", e::getMessage);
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
                    "restore-log finds what the backups have",
                    e::getMessage);
        }
    }

    void readLog(String name, OptionalLong point, boolean onlyDeleted, RestoredRecords.Losses losses)
            throws IOException, InterruptedException {
        String rule = "restore-log returns the whole log";
        backups.location.readLog(name, point, onlyDeleted, scene.group.newDirectory(), (id, state, records, copy) -> {
            ModelLog log = scene.model.log(id);
            long found = copy.index();
            long index = log.existsAt(found) || log.isRecoverableAt(found) ? found : log.deletedIndex - 1;
            // backup.md: "If the backups lack later entries, it warns that a later log of that name may have existed."
            // Bug: restore-log-after-rm-of-archived-log.
            check(
                    point.isPresent()
                            || onlyDeleted
                            || found == backups.made.lastKey()
                            || log.deletedIndex - 1 <= found
                            || (!log.name.equals(name) && !log.existsAt(found + 1))
                            || log.namedIndex > backups.made.lastKey()
                            || mayRefuse(log.namedIndex)
                            || backups.made.keySet().stream()
                                    .noneMatch(later -> later > found && later >= log.deletedIndex),
                    "restore-log takes the last state",
                    () -> log.name + " at index " + found);
            records.compare(rule, log, index, losses);
            var expected = new RestoredState(scene, index);
            expected.compareLog(rule, log, state);
            if (records.unreadable().isEmpty() && scene.model.version() >= StateVersion.WHOLE_RESTORES) {
                Set<Trait> traits = backups.traits.getOrDefault(found, Map.of()).getOrDefault(log, Set.of());
                new RestoredCopy(scene, expected, index, losses).restoreAndCompare(log, copy, traits);
            }
        });
    }

    private boolean mustRestore(String name, boolean onlyDeleted) {
        long last = backups.made.lastKey();
        List<ModelLog> logs =
                scene.model.named(name).filter(log -> log.createdIndex <= last).toList();
        Optional<ModelLog> live = scene.model.find(name, last);
        if (!onlyDeleted
                && live.isPresent()
                && logs.stream()
                        .allMatch(log -> log.equals(live.get())
                                || log.records.values().stream().noneMatch(ModelRecord::isArchived))) {
            return true;
        }
        // KNOWN FAULT: the search by name can fail if the name has had several logs. Bug:
        // restore-log-refuses-reused-names.
        if (logs.stream().anyMatch(log -> !log.renames().isEmpty())) {
            return false;
        }
        if (logs.stream().anyMatch(backups.made.get(last).hidden()::contains)) {
            return onlyDeleted || live.isEmpty();
        }
        if (onlyDeleted || logs.size() != 1) {
            return false;
        }
        ModelLog log = logs.getFirst();
        return log.existsAt(last)
                || (log.namedIndex == log.createdIndex
                        && backups.made.keySet().stream().anyMatch(log::existsAt)
                        && !mayRefuse(log.deletedIndex)
                        && !isHiddenAtEndOfLine(log));
    }

    /** The search for a later log of that name would have to replay from one line of backups into another. */
    private boolean isHiddenAtEndOfLine(ModelLog log) {
        return backups.made.headMap(backups.made.lastKey()).entrySet().stream()
                .anyMatch(backup -> backup.getValue().hidden().contains(log)
                        && !backups.made.higherEntry(backup.getKey()).getValue().continues());
    }

    private void say(String predicate) {
        scene.scheduler.say("The operator " + predicate + ".");
    }
}
