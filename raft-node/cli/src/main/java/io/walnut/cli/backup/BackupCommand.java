package io.walnut.cli.backup;

import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.options.OutputOption;
import io.walnut.cli.options.UnitOptions;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.grpc.admin.RemoteSnapshot;
import io.walnut.node.objects.DirectoryObjectStore;
import io.walnut.node.objects.ObjectLock;
import io.walnut.protocol.admin.v1.MarkBackupRequest;
import io.walnut.protocol.admin.v1.RecoveryServiceGrpc;
import io.walnut.text.Printable;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackIds;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParentCommand;
import picocli.CommandLine.Spec;

/** {@code walnut backup ...}. */
@Command(
        name = "backup",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Create, list, verify and prune backups, in a directory or in S3.",
        subcommands = {
            BackupCommand.Create.class,
            BackupCommand.Ls.class,
            BackupCommand.Verify.class,
            BackupCommand.Prune.class,
            RestoreLogCommand.class,
            RestorePacksCommand.class
        })
public final class BackupCommand implements Runnable {
    final Terminal terminal;

    @Spec
    CommandSpec spec;

    public BackupCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    /** Backs up one node into a directory, with the defaults of {@code backup create}. */
    public static void createIn(Path directory, Walnut walnut, String address)
            throws IOException, InterruptedException {
        try (var archive = new Archive(new DirectoryObjectStore(directory), InstantSource.system());
                var run = new BackupRun(archive, false);
                var snapshot = new RemoteSnapshot(walnut.admin(), address, false)) {
            var _ = run.store(snapshot, List.of());
        }
    }

    abstract static class OnArchive implements Callable<Integer> {
        @Mixin
        ArchiveOptions options;

        @ParentCommand
        BackupCommand parent;

        @Spec
        CommandSpec spec;

        Archive open() throws IOException {
            return options.open(spec, false);
        }

        abstract int run(Archive archive, Terminal terminal) throws IOException, InterruptedException;

        @Override
        public Integer call() throws IOException, InterruptedException {
            return GracefulStop.run(spec.commandLine().getErr(), this::openAndRun);
        }

        private int openAndRun() throws IOException, InterruptedException {
            try (Archive archive = open()) {
                return run(archive, parent.terminal);
            } catch (DamagedBackupException | WalCorruptException e) {
                spec.commandLine()
                        .getErr()
                        .println(Printable.of("walnut: " + e.getMessage()
                                + "; no backup was added or removed. See docs/operate/backup.md, \"Damage\""));
                return ExitCode.DAMAGED;
            }
        }
    }

    @Command(
            name = "create",
            mixinStandardHelpOptions = true,
            description = "Back up everything that a running cluster has acknowledged. Copies only new segments.")
    static final class Create extends OnArchive {
        @Mixin
        ClientOptions client;

        @Mixin
        SnapshotSources sources;

        @Option(names = "--full", description = "Copy and store every segment again.")
        boolean full;

        @Option(
                names = "--allow-stale",
                description = "Back up what the node has applied, even if the cluster has no leader.")
        boolean allowStale;

        @Option(
                names = "--lock-for",
                paramLabel = "TIME",
                converter = ClientOptions.TimeConverter.class,
                description = "Protect all that this backup needs with S3 Object Lock for this long, such as 30d.")
        @Nullable
        Duration lockFor;

        @Option(
                names = "--lock-compliance",
                description = "Lock in compliance mode, which no user can undo (default: governance mode).")
        boolean compliance;

        @Option(
                names = "--keep-entries",
                paramLabel = "TIME",
                defaultValue = "36h",
                converter = UnitOptions.TimeOrZero.class,
                description =
                        "Make the cluster keep for this long what a restore to a point before the next backup needs; 0s for nothing (default: 36h).")
        Duration keepEntries = Duration.ZERO;

        @Override
        Archive open() throws IOException {
            if (compliance && lockFor == null) {
                throw new ParameterException(spec.commandLine(), "--lock-compliance needs --lock-for");
            }
            if (lockFor != null && !options.config(spec).isS3()) {
                throw new ParameterException(spec.commandLine(), "--lock-for needs a location in S3, not a directory");
            }
            return options.open(spec, true);
        }

        @Override
        int run(Archive archive, Terminal terminal) throws IOException, InterruptedException {
            try (Walnut walnut = client.connect(terminal);
                    BackupRun run = new BackupRun(archive, full)) {
                List<String> nodes = sources.list(walnut, client.endpoints, "").stream()
                        .map(SnapshotSources.Source::address)
                        .toList();
                boolean marks = !allowStale && mark(walnut, run.mark(keepEntries));
                Backup backup;
                try {
                    backup = fromBestNode(walnut, run, nodes.size() > 1, snapshot -> {
                        if (snapshot.nodeEncryptsArchive() && options.keyFile == null) {
                            spec.commandLine()
                                    .getErr()
                                    .println(
                                            "walnut: warning: the cluster encrypts its archive, but this backup is plaintext; to encrypt it, use --key-file and a new location");
                        }
                        return run.store(snapshot, nodes);
                    });
                } catch (IOException e) {
                    if (marks && run.isForeign()) { // no backup to this location will follow
                        boolean _ = mark(walnut, run.mark(Duration.ZERO));
                    }
                    throw e;
                }
                if (marks) {
                    boolean _ = mark(walnut, run.mark(keepEntries, backup));
                }
                if (run.beginsNewLine(backup)) {
                    spec.commandLine()
                            .getErr()
                            .println(
                                    "walnut: warning: this backup is not known to continue the one before, as when a cluster has been put back to older volumes; points between the two cannot be restored");
                }
                if (run.lacksKeptEntries()) {
                    spec.commandLine()
                            .getErr()
                            .println(
                                    "walnut: warning: node " + backup.node()
                                            + " no longer has all entries since the last backup, so some points between the two cannot be restored");
                }
                if (lockFor != null) {
                    run.lock(
                            backup,
                            new ObjectLock(
                                    archive.clock().instant().plus(lockFor).truncatedTo(ChronoUnit.SECONDS),
                                    compliance));
                }
                Map<String, @Nullable Object> row =
                        row(BackupId.parse(backup.id()).orElseThrow(), backup, true);
                row.put("copied_bytes", run.copiedBytes());
                client.output().print(terminal, row);
                List<Pack> lost = run.lostPacks();
                if (lost.isEmpty()) {
                    return ExitCode.OK;
                }
                spec.commandLine()
                        .getErr()
                        .println(
                                "walnut: the archive is damaged: backup " + backup.id() + " has everything except "
                                        + lost.getFirst().name()
                                        + (lost.size() > 1 ? " and " + (lost.size() - 1) + " more" : "")
                                        + ". Run 'walnut cluster scrub', and see docs/operate/backup.md, \"Incomplete backups\"");
                return ExitCode.DAMAGED;
            }
        }

        /** Prefers a node that has all entries since the last backup. One that has got a new disk or a snapshot meanwhile does not. */
        private Backup fromBestNode(Walnut walnut, BackupRun run, boolean hasChoice, SnapshotSources.Work<Backup> store)
                throws IOException, InterruptedException {
            run.needsAllPoints(hasChoice);
            try {
                return sources.withSnapshot(walnut, client.endpoints, run.lastNode(), allowStale, store);
            } catch (WalnutException | WalException | BackupEntries.MissingEntryException e) {
                if (!run.hasRefusedGap() || Thread.currentThread().isInterrupted()) {
                    throw e;
                }
            }
            return sources.withSnapshot(walnut, client.endpoints, run.lastNode(), allowStale, store);
        }

        /** Sends a backup mark to the cluster, and returns whether it was accepted. A backup without a mark is still complete. */
        private boolean mark(Walnut walnut, MarkBackupRequest mark) {
            try {
                if (walnut.status().stateVersion() < StateVersion.BACKUP_MARKS) {
                    return false;
                }
                var _ = walnut.admin().call(RecoveryServiceGrpc.getMarkBackupMethod(), mark);
                return true;
            } catch (WalnutException.PermissionDenied e) {
                throw e;
            } catch (WalnutException e) {
                spec.commandLine()
                        .getErr()
                        .println(Printable.of(
                                "walnut: warning: the cluster may not keep the entries for points after this backup: "
                                        + e.getMessage()));
                return false;
            }
        }
    }

    @Command(
            name = "ls",
            mixinStandardHelpOptions = true,
            description = "List the backups, oldest first, and the points that each one reaches.")
    static final class Ls extends OnArchive {
        @Mixin
        OutputOption form;

        @Override
        int run(Archive archive, Terminal terminal) throws IOException, InterruptedException {
            archive.location().requireExists();
            List<Map<String, @Nullable Object>> rows = new ArrayList<>();
            int code = ExitCode.OK;
            Set<Long> bases = new HashSet<>(Set.of(-1L));
            for (BackupId id : archive.ids()) {
                try {
                    Backup backup = archive.read(id);
                    Backup.Replay replay = backup.replay();
                    rows.add(row(id, backup, replay != null && bases.contains(replay.fromIndex())));
                    bases.add(id.index());
                } catch (DamagedBackupException e) {
                    spec.commandLine().getErr().println(Printable.of("walnut: " + e.getMessage()));
                    code = ExitCode.DAMAGED;
                }
            }
            form.output()
                    .print(
                            terminal,
                            List.of("id", "time", "index", "cluster", "node", "bytes", "points", "replays_to"),
                            rows);
            return code;
        }
    }

    @Command(
            name = "verify",
            mixinStandardHelpOptions = true,
            description =
                    "Read backups and check every byte. Exits with 7 if one is damaged, or the newest is incomplete.")
    static final class Verify extends OnArchive {
        @Mixin
        OutputOption form;

        @Option(names = "--backup", paramLabel = "ID", description = "Check only this backup.")
        @Nullable
        String backup;

        @Override
        int run(Archive archive, Terminal terminal) throws IOException, InterruptedException {
            List<Map<String, @Nullable Object>> rows = new ArrayList<>();
            Set<String> good = ConcurrentHashMap.newKeySet();
            var goodPacks = new PackIds();
            int code = ExitCode.OK;
            List<BackupId> ids = archive.find(backup);
            for (BackupId id : ids) {
                Optional<String> problem = archive.verify(id, good, goodPacks);
                Map<String, @Nullable Object> row = new LinkedHashMap<>();
                row.put("id", id.toString());
                row.put("state", problem.isPresent() ? "damaged" : id.complete() ? "ok" : "incomplete");
                row.put("error", problem.orElse(null));
                rows.add(row);
                code = problem.isEmpty() ? code : ExitCode.DAMAGED;
            }
            form.output().print(terminal, List.of("id", "state", "error"), rows);
            return ids.getLast().complete() ? code : ExitCode.DAMAGED;
        }
    }

    @Command(
            name = "prune",
            mixinStandardHelpOptions = true,
            description = "Remove old backups, and the data that only they need.")
    static final class Prune extends OnArchive {
        @Mixin
        OutputOption form;

        @Option(
                names = "--keep",
                paramLabel = "COUNT",
                required = true,
                description = "Keep this many of the newest complete backups, at least 1.")
        int keep;

        @Option(
                names = "--keep-within",
                paramLabel = "TIME",
                converter = ClientOptions.TimeConverter.class,
                description = "Also keep all that are younger than this, such as 30d.")
        @Nullable
        Duration within;

        @Option(names = "--dry-run", description = "Only show what would be removed.")
        boolean dryRun;

        @Override
        int run(Archive archive, Terminal terminal) throws IOException, InterruptedException {
            UsageErrors.require(spec, "--keep", keep, 1);
            archive.location().requireExists();
            Archive.Pruned pruned = archive.prune(
                    keep,
                    within == null ? Instant.MAX : archive.clock().instant().minus(within),
                    dryRun);
            Map<String, @Nullable Object> row = new LinkedHashMap<>();
            row.put("dry_run", dryRun);
            row.put("removed", pruned.removed().stream().map(BackupId::toString).toList());
            row.put("removed_blocks", pruned.blocks());
            row.put("kept", pruned.kept());
            form.output().print(terminal, row);
            return ExitCode.OK;
        }
    }

    /** @param hasBase whether the backup from which a replay would begin still exists */
    private static Map<String, @Nullable Object> row(BackupId id, Backup backup, boolean hasBase) {
        Map<String, @Nullable Object> row = new LinkedHashMap<>();
        row.put("id", backup.id());
        row.put("time", id.time().toString());
        row.put("index", id.index());
        row.put("cluster", backup.cluster());
        row.put("node", backup.node());
        row.put("bytes", backup.bytes());
        Backup.Replay replay = backup.replay();
        Backup.Replay usable = replay != null && hasBase && replay.toIndex() > replay.fromIndex() ? replay : null;
        String range = usable == null ? "" : usable.fromIndex() + 1 + "-" + usable.toIndex();
        row.put(
                "points",
                replay == null
                        ? null
                        : usable == null
                                ? Long.toString(id.index())
                                : usable.toIndex() < id.index() ? range + "," + id.index() : range);
        row.put(
                "replays_to",
                usable == null || usable.toMs() == 0
                        ? null
                        : Instant.ofEpochMilli(usable.toMs()).toString());
        row.put("line", replay == null ? null : replay.line());
        return row;
    }
}
