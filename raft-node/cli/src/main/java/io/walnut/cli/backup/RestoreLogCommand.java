package io.walnut.cli.backup;

import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.output.ExitCode;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.raft.vote.DurableFiles;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.protocol.admin.v1.GetUpgradeStatusRequest;
import io.walnut.protocol.admin.v1.UpgradeServiceGrpc;
import io.walnut.text.Printable;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;
import picocli.CommandLine.Spec;

/** {@code walnut backup restore-log}. */
@Command(
        name = "restore-log",
        mixinStandardHelpOptions = true,
        description = {
            "Copy a log or a topic from a backup into a running cluster.",
            "Keeps its offsets, times, cursors, queues, keys and settings. By default, takes the last state that the backups have. If the command is interrupted, run it again."
        })
final class RestoreLogCommand implements Callable<Integer> {
    @Mixin
    RestorePoint point;

    @Parameters(index = "1", paramLabel = "LOG", description = "The name of the log or topic in the backup.")
    String log;

    @Option(names = "--as", required = true, paramLabel = "NAME", description = "The name of the new log or topic.")
    String name;

    @Mixin
    ClientOptions client;

    @ParentCommand
    BackupCommand parent;

    @Option(
            names = "--skip-to",
            paramLabel = "OFFSET",
            description = "Leave out the records below this offset that are not restored yet, to get past lost ones.")
    long skipTo;

    @Option(names = "--deleted", description = "Restore a deleted log although a new log has taken its name.")
    boolean deleted;

    @Option(names = "--skip-lost", description = "Leave out all lost records.")
    boolean skipLost;

    @Option(
            names = "--keep-expired",
            description = "Leave out the setting --max-age, which would remove old records at once.")
    boolean keepExpired;

    @Spec
    CommandSpec spec;

    @Override
    public Integer call() throws IOException, InterruptedException {
        return GracefulStop.run(spec.commandLine().getErr(), this::run);
    }

    private int run() throws IOException, InterruptedException {
        PrintWriter err = spec.commandLine().getErr();
        if (name.startsWith(ServiceOperation.INTERNAL_PREFIX)) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--as is '" + name + "', but the Kafka port owns the logs below " + ServiceOperation.INTERNAL_PREFIX
                            + "; choose another name");
        }
        Path scratch = Files.createTempDirectory("walnut-backup-");
        try (Restore restore = point.open();
                Walnut walnut = client.connect(parent.terminal);
                BackupState restored = restore.stateWith(log, !point.isGiven(), deleted, scratch)) {
            List<LogInfo> sources = restored.logsOf(log);
            LogInfo source = sources.getFirst();
            boolean single = source.name().equals(log);
            err.println(Printable.of("walnut: restoring '" + log + "' as it was at index " + restored.index()));
            Backup.Replay replay = restored.backup().replay();
            boolean followsDeletion = replay != null
                    && replay.toIndex() == restored.index()
                    && replay.deleted() != null
                    && replay.mayDelete(log);
            if (!deleted && restored.state().deletedLogs().has(log)) {
                err.println(Printable.of(
                        "walnut: the backup also has an earlier, deleted '" + log + "'; --deleted chooses that one"));
            } else if (!deleted && followsDeletion) { // the backup does not say whether that deletion was undone
                err.println(Printable.of("walnut: '" + log + "' was deleted before this point; unless it was undeleted,"
                        + " that was an earlier log, and --deleted chooses that one"));
            }
            if (!point.isGiven()) {
                restore.gapAfter(restored.index())
                        .ifPresent(gap -> err.println(
                                Printable.of("walnut: warning: the backups may lack the entries " + gap + ". A later '"
                                        + log + "' that existed only then cannot be restored; this one was created at "
                                        + Instant.ofEpochMilli(source.createdMs()))));
            }
            err.flush();
            long records;
            if (canRestoreWhole(walnut)) {
                records = new WholeRestore(restored, log, walnut.admin()::call, name, err)
                        .run(new WholeRestore.Choices(skipTo, skipLost, keepExpired, System.currentTimeMillis()));
            } else if (single && !skipLost) {
                records = new LogRestore(restored, log, walnut, name, err).run(skipTo);
            } else {
                throw new IOException("a whole topic and --skip-lost need version " + StateVersion.WHOLE_RESTORES
                        + " of the state; run 'walnut upgrade finalize', or restore each log on its own");
            }
            Map<String, @Nullable Object> row = new LinkedHashMap<>();
            row.put("log", name);
            row.put("backup", restored.backup().id());
            row.put("index", restored.index());
            row.put("start_offset", single ? source.startOffset() : null);
            row.put("end_offset", single ? source.endOffset() : null);
            row.put("partitions", single ? null : sources.size());
            row.put("copied_records", records);
            client.output().print(parent.terminal, row);
            return ExitCode.OK;
        } catch (DamagedBackupException e) {
            err.println(Printable.of("walnut: " + e.getMessage()
                    + "; the restore is unfinished. Find a good backup with 'walnut backup verify'"));
            return ExitCode.DAMAGED;
        } finally {
            DurableFiles.deleteTree(scratch);
        }
    }

    /**
     * Asks for the state version in use, because a node's status reports only the latest version that the node supports. A new, empty
     * cluster also qualifies, because it switches to that version when its first log is created.
     */
    private static boolean canRestoreWhole(Walnut walnut) {
        if (walnut.status().stateVersion() < StateVersion.WHOLE_RESTORES) {
            return false;
        }
        try {
            int version = walnut.admin()
                    .call(UpgradeServiceGrpc.getGetUpgradeStatusMethod(), GetUpgradeStatusRequest.getDefaultInstance())
                    .getStateVersion();
            return version >= StateVersion.WHOLE_RESTORES
                    || (version == 1 && walnut.list("").isEmpty());
        } catch (WalnutException e) {
            if (e.retryable()) {
                throw e;
            }
            return false; // the leader runs a release without that call
        }
    }
}
