package io.walnut.cli.backup;

import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.output.ExitCode;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.files.DurableFiles;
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
import java.util.OptionalLong;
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

    @Option(
            names = "--deleted",
            description = "Restore the log that was deleted last, although another log has its name.")
    boolean deleted;

    @Option(names = "--id", paramLabel = "ID", description = "Choose among several logs that have had the name.")
    @Nullable
    Long id;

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
        var wanted = new LogSearch.Wanted(log, deleted, id == null ? OptionalLong.empty() : OptionalLong.of(id));
        Path scratch = Files.createTempDirectory("walnut-backup-");
        try (Restore restore = point.open();
                Walnut walnut = client.connect(parent.terminal);
                LogSearch.Found found = restore.stateWith(wanted, !point.isGiven(), scratch)) {
            BackupState restored = found.state();
            List<LogInfo> sources = restored.logsOf(log);
            LogInfo source = sources.getFirst();
            boolean single = source.name().equals(log);
            reportChoice(restore, found, source, err);
            long records;
            if (canRestoreWhole(walnut)) {
                records = new WholeRestore(restored, log, walnut.admin()::call, () -> stateVersion(walnut), name, err)
                        .run(new WholeRestore.Choices(skipTo, skipLost, keepExpired, System.currentTimeMillis()));
            } else if (single && !skipLost) {
                records = new LogRestore(restored, log, walnut, name, err).run(skipTo);
            } else {
                throw new IOException("a whole topic and --skip-lost need version " + StateVersion.WHOLE_RESTORES
                        + " of the state; run 'walnut upgrade finalize', or restore each log on its own");
            }
            Map<String, @Nullable Object> row = new LinkedHashMap<>();
            row.put("log", name);
            row.put("source_id", found.id());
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

    /** Says which log is restored, and which others the user may have meant. */
    private void reportChoice(Restore restore, LogSearch.Found found, LogInfo source, PrintWriter err)
            throws IOException {
        long index = found.state().index();
        err.println(Printable.of(
                "walnut: restoring '" + log + "' with the id " + found.id() + " as it was at index " + index));
        if (!found.others().isEmpty()) {
            err.println(Printable.of("walnut: other logs have had that name, and --id chooses one: " + found.others()));
        }
        if (!found.caveat().isEmpty()) {
            err.println(Printable.of("walnut: " + found.caveat()));
        }
        if (found.isEmpty()
                && id == null
                && (!found.isDeleted() || !found.others().isEmpty())) {
            err.println(Printable.of("walnut: warning: this '" + log
                    + "' has no records. If a client has created it after a deletion," + " run the command again with "
                    + (found.isDeleted() ? "" : "--deleted or ") + "--id to get the earlier log"));
        }
        restore.gapAfter(found.certainUpTo())
                .ifPresent(gap -> err.println(Printable.of("walnut: warning: the backups may lack the entries " + gap
                        + ". A later '" + log + "' that existed only then cannot be restored; this one was created at "
                        + Instant.ofEpochMilli(source.createdMs()))));
        err.flush();
    }

    private static int stateVersion(Walnut walnut) {
        return walnut.admin()
                .call(UpgradeServiceGrpc.getGetUpgradeStatusMethod(), GetUpgradeStatusRequest.getDefaultInstance())
                .getStateVersion();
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
            int version = stateVersion(walnut);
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
