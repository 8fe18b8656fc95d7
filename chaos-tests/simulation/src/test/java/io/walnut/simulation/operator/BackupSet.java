package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import io.walnut.cli.backup.BackupLocation;
import io.walnut.node.raft.snapshot.SnapshotFile;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.protocol.admin.v1.MarkBackupRequest;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.Trait;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/** The backups in one location, with the rules for {@code create}, {@code ls}, {@code verify} and {@code prune}. See docs/operate/backup.md. */
final class BackupSet {
    static final int EXIT_DAMAGED = 7;

    final BackupLocation location;

    /** By the index of their last entry. */
    final NavigableMap<Long, Made> made = new TreeMap<>();

    /** The backups whose marks the cluster has acknowledged. */
    final Set<Made> marked = new HashSet<>();

    /** What the logs held, by the index of each backup. */
    final Map<Long, Map<ModelLog, Set<Trait>>> traits = new HashMap<>();

    /** While this is set, a backup may mistake an older one for its predecessor. */
    boolean damagedDescription;

    private final Scene scene;
    private final PackLedger ledger;

    /**
     * A backup.
     *
     * @param gaps the entries that it cannot replay
     * @param hidden the deleted logs that the cluster still had to keep
     * @param packs those that it has
     * @param lost the packs that it needs, but lacks
     * @param objects the names of its description, its blocks and its packs in the location
     * @param continues false if it begins a new line
     */
    record Made(
            String id,
            long index,
            long timeMs,
            NavigableSet<Long> gaps,
            List<ModelLog> hidden,
            Set<PackId> packs,
            Set<PackId> lost,
            SequencedSet<String> objects,
            boolean continues,
            MarkBackupRequest mark) {
        boolean isComplete() {
            return lost.isEmpty();
        }
    }

    interface Command {
        void run() throws IOException, InterruptedException;
    }

    BackupSet(Scene scene, PackLedger ledger, BackupLocation location) {
        this.scene = scene;
        this.ledger = ledger;
        this.location = location;
    }

    // ---- create

    Made create(NodeSnapshot snapshot, boolean full, NavigableSet<Long> gaps, List<ModelLog> hidden)
            throws IOException, InterruptedException {
        Set<PackId> packs = new HashSet<>();
        Set<PackId> lost = new HashSet<>();
        long mostBytes =
                snapshot.files().stream().mapToLong(SnapshotFile::bytes).sum();
        for (PackUsage usage : packsOfCluster()) {
            Pack pack = usage.pack();
            boolean stored = has(pack.id());
            if (stored || scene.group.store.isIntact(pack.name())) {
                packs.add(pack.id());
                mostBytes += !full && made.size() < 8 && mustBeReused(pack.id()) ? 0 : pack.bytes();
            } else if (!usage.isUnused()) {
                lost.add(pack.id());
            }
        }
        BackupLocation.Created created = location.create(snapshot, full);
        check(
                Set.copyOf(created.lost()).equals(lost) && created.id().endsWith("-incomplete") != lost.isEmpty(),
                "a backup is incomplete exactly if no copy of a pack is left",
                () -> created + " should lack " + lost);
        check(
                full ? created.copiedBytes() == mostBytes : created.copiedBytes() <= mostBytes,
                "a backup copies a stored pack again only with --full",
                created::toString);
        SequencedSet<String> objects = new LinkedHashSet<>(List.of("backups/" + created.id()));
        objects.addAll(location.blocks(created.id()));
        packs.stream()
                .sorted()
                .map(id -> "archived/" + id.fileName())
                .filter(name -> Files.exists(location.path(name)))
                .forEach(objects::add);
        if (location.isEncrypted()) {
            check(
                    !Files.readString(location.path(objects.getFirst()), StandardCharsets.ISO_8859_1)
                            .contains(snapshot.cluster()),
                    "an encrypted backup has no plaintext",
                    created::id);
        }
        var backup = new Made(
                created.id(),
                snapshot.index(),
                snapshot.completeMs(),
                gaps,
                hidden,
                packs,
                lost,
                objects,
                !created.beginsNewLine(),
                created.mark());
        Made before = made.isEmpty() ? null : made.lastEntry().getValue();
        check(
                backup.continues || !marked.contains(before) || damagedDescription,
                "a backup continues one that the cluster has marked",
                backup::id);
        made.put(backup.index, backup);
        traits.put(backup.index, Maps.toMap(scene.model.keptLogs(), scene.model::traits));
        if (scene.model.version() >= StateVersion.BACKUP_MARKS && !damagedDescription) {
            checkPoints(backup, before == null ? -1 : before.index);
        }
        return backup;
    }

    private void checkPoints(Made backup, long base) throws IOException {
        long reached = Math.min(backup.index, Objects.requireNonNullElse(backup.gaps.higher(base), Long.MAX_VALUE) - 1);
        String points = !backup.continues || reached == base
                ? Long.toString(backup.index)
                : base + 1 + "-" + reached + (reached < backup.index ? "," + backup.index : "");
        String printed = location.run("ls").column("points").getLast();
        check(
                printed.equals(points),
                "ls prints the points that can be reached",
                () -> printed + ", expected " + points);
    }

    private List<PackUsage> packsOfCluster() {
        return ledger.all().stream()
                .flatMap(pack -> scene.model.archive().pack(pack.id()).stream())
                .toList();
    }

    /** backup.md: a damaged pack is missing from a restore "unless another backup has the pack". Bug: backup-packs-unreadable. */
    boolean mayBeLost(long logId, long offset) {
        return ledger.damagedPacks(logId, offset).anyMatch(pack -> !has(pack) || ledger.givenUp.contains(pack));
    }

    /** Also counts a pack that an interrupted backup has left. */
    boolean has(PackId pack) {
        return made.values().stream().anyMatch(backup -> backup.packs.contains(pack))
                || Files.exists(location.path("archived/" + pack.fileName()));
    }

    /** An older state stores a pack as blocks, and a backup replaces a block that the location has lost. */
    private boolean mustBeReused(PackId pack) {
        return Files.exists(location.path("archived/" + pack.fileName()))
                || made.values().stream()
                        .filter(backup -> backup.packs.contains(pack))
                        .anyMatch(backup ->
                                backup.objects.stream().map(location::path).allMatch(Files::exists));
    }

    /** Repeats the last backup, which replaces it. */
    void createAgain(NodeSnapshot snapshot) throws IOException, InterruptedException {
        say("makes the same backup again");
        long copiedBytes = location.create(snapshot, false).copiedBytes();
        check(
                copiedBytes == 0,
                "a backup reuses what earlier ones have stored",
                () -> copiedBytes + " bytes were copied");
    }

    /** Runs {@code create} so that it must fail, and must leave the backups as they were. */
    void createInVain(RandomGenerator random, NodeSnapshot snapshot) throws IOException, InterruptedException {
        switch (random.nextInt(made.isEmpty() ? 2 : 5)) {
            case 0 -> {
                say("loses the connection during a backup");
                refused(
                        "an interrupted backup fails",
                        "",
                        () -> location.create(
                                snapshot.with((name, _) -> {
                                    if (!name.equals("image")) {
                                        throw new IOException("the connection is lost");
                                    }
                                }),
                                false));
            }
            case 1 -> createFromDamagedFiles(random.nextBoolean() ? "image" : ".seg", snapshot);
            case 2 -> {
                say("backs up another cluster into the same location");
                refused(
                        "a location has the backups of one cluster",
                        "a location of its own",
                        () -> location.create(snapshot.of("other"), false));
            }
            case 3 -> {
                boolean none = location.isEncrypted() && random.nextBoolean();
                say("backs up with " + (none ? "no" : "another") + " key file");
                refused(
                        "a location stays encrypted with its keys, or unencrypted",
                        "key",
                        () -> location.openWithWrongKeys(none, scene.group.newDirectory()));
            }
            default -> createAndKill(snapshot);
        }
        list();
    }

    private void createFromDamagedFiles(String ending, NodeSnapshot snapshot) throws IOException, InterruptedException {
        say("backs up a node whose " + (ending.equals("image") ? "image is" : "segments are") + " damaged");
        try {
            var _ = location.create(
                    snapshot.with((name, copy) -> {
                        if (name.endsWith(ending)) {
                            byte[] bytes = Files.readAllBytes(copy);
                            bytes[name.equals("image") ? bytes.length / 2 : 4096 + 20] ^= 1;
                            Files.write(copy, bytes);
                        }
                    }),
                    false);
            throw new BrokenRule("a backup verifies the node's files", "it has stored a damaged file");
        } catch (WalCorruptException e) {
            // The command exits with code 7.
        }
    }

    /** A killed command leaves its lock, which keeps {@code prune} out for an hour. */
    private void createAndKill(NodeSnapshot snapshot) throws IOException, InterruptedException {
        say("kills a backup, and prunes at once and an hour later");
        Map<String, byte[]> locks = new HashMap<>();
        refused(
                "an interrupted backup fails",
                "",
                () -> location.create(
                        snapshot.with((_, _) -> {
                            for (String name : location.names("locks")) {
                                locks.put(name, Files.readAllBytes(location.path(name)));
                            }
                            throw new IOException("killed");
                        }),
                        false));
        for (Map.Entry<String, byte[]> lock : locks.entrySet()) {
            Files.write(location.path(lock.getKey()), lock.getValue());
        }
        location.later(Duration.ofMinutes(59));
        refused(
                "a lock keeps prune from running beside create",
                "is running",
                () -> location.prune(1, Instant.MAX, false));
        location.later(Duration.ofMinutes(2));
        var _ = location.prune(1, Instant.MAX, true);
    }

    // ---- ls, verify and prune

    void list() throws IOException {
        BackupLocation.Output output = location.run("ls");
        check(
                output.exitCode() == 0
                        && output.column("id")
                                .equals(made.values().stream().map(Made::id).toList()),
                "ls shows the backups",
                output::toString);
        check(location.names("locks").isEmpty(), "a command removes its lock", () -> "one is left");
    }

    /** Demands that exactly the backups with a damaged object are reported, each with the name of that object. */
    void verify(Predicate<Made> isDamaged, String name) throws IOException {
        BackupLocation.Output output = location.run("verify");
        List<String> states = made.values().stream()
                .map(backup -> isDamaged.test(backup) ? "damaged" : backup.isComplete() ? "ok" : "incomplete")
                .toList();
        int exitCode = states.contains("damaged") || !states.getLast().equals("ok") ? EXIT_DAMAGED : 0;
        check(
                output.column("state").equals(states)
                        && output.exitCode() == exitCode
                        && output.column("error").stream()
                                        .filter(error -> error.contains(name))
                                        .count()
                                == states.stream().filter("damaged"::equals).count(),
                "verify names exactly the damaged backups",
                () -> output + ", expected " + states);
    }

    void verifyIntact() throws IOException {
        verify(_ -> false, "/");
    }

    /** Returns the backups that are older than both the newest {@code keep} complete ones and the given time. */
    List<Made> prunable(int keep, Instant before) {
        List<Made> older = new ArrayList<>();
        int newerComplete = 0;
        for (Made backup : made.descendingMap().values()) {
            if (newerComplete >= keep && Instant.ofEpochMilli(backup.timeMs).isBefore(before)) {
                older.addFirst(backup);
            }
            newerComplete += backup.isComplete() ? 1 : 0;
        }
        return older;
    }

    void prune(int keep, Instant before) throws IOException, InterruptedException {
        List<Made> removed = prunable(keep, before);
        List<String> ids = removed.stream().map(Made::id).toList();
        Set<String> present = objects();
        check(
                prune(keep, before, true).equals(ids) && objects().equals(present),
                "a dry run shows what prune would remove",
                ids::toString);
        check(prune(keep, before, false).equals(ids), "prune removes the old backups", ids::toString);
        made.values().removeAll(removed);
        Set<String> needed = new HashSet<>();
        made.values().forEach(backup -> needed.addAll(backup.objects));
        Set<String> wrong = Sets.symmetricDifference(needed, objects());
        check(wrong.isEmpty(), "prune leaves exactly what the other backups need", wrong::toString);
    }

    /** The command would count {@code --keep-within} from the real time. */
    private List<String> prune(int keep, Instant before, boolean dryRun) throws IOException, InterruptedException {
        if (!before.equals(Instant.MAX)) {
            return location.prune(keep, before, dryRun);
        }
        String option = "--keep=" + keep;
        BackupLocation.Output output =
                dryRun ? location.run("prune", option, "--dry-run") : location.run("prune", option);
        check(output.exitCode() == 0, "prune removes the old backups", output::toString);
        List<String> removed = new ArrayList<>();
        output.rows().getFirst().path("removed").forEach(id -> removed.add(id.asText()));
        return removed;
    }

    Set<String> objects() throws IOException {
        Set<String> names = new HashSet<>();
        for (String folder : List.of("backups", "blocks", "archived")) {
            names.addAll(location.names(folder));
        }
        return names;
    }

    /** Returns the entries that the next backup lacks, from the previous backup up to an index. */
    Set<Long> missingEntries(long index) {
        long base = Objects.requireNonNullElse(made.lowerKey(index), -1L);
        return made.ceilingEntry(index).getValue().gaps.subSet(base + 1, index + 1);
    }

    /** Demands that a command fails with some words in its message. */
    static void refused(String rule, String words, Command command) throws InterruptedException {
        try {
            command.run();
        } catch (IOException e) {
            check(String.valueOf(e.getMessage()).contains(words), rule, e::toString);
            return;
        }
        throw new BrokenRule(rule, "the command succeeds");
    }

    private void say(String predicate) {
        scene.scheduler.say("The operator " + predicate + ".");
    }
}
