package io.walnut.cli.backup;

import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.output.ExitCode;
import io.walnut.client.Walnut;
import io.walnut.node.raft.vote.DurableFiles;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.text.Printable;
import io.walnut.wal.logs.LogInfo;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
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
            "Copy one log from a backup into a running cluster.",
            "Keeps its offsets, records, cursors, queues and settings. By default, takes the last state of the log that the backups have. If the command is interrupted, run it again."
        })
final class RestoreLogCommand implements Callable<Integer> {
    @Mixin
    RestorePoint point;

    @Parameters(index = "1", paramLabel = "LOG", description = "The name of the log in the backup.")
    String log;

    @Option(names = "--as", required = true, paramLabel = "NAME", description = "The name of the new log.")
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

    @Option(names = "--deleted", description = "Restore a deleted archived log although a new log has taken its name.")
    boolean deleted;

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
            LogInfo source = restored.state().logs().describe(log).orElseThrow();
            err.println(Printable.of("walnut: restoring '" + log + "' as it was at index " + restored.index()));
            err.flush();
            long records = new LogRestore(restored, log, walnut, name, err).run(skipTo);
            Map<String, @Nullable Object> row = new LinkedHashMap<>();
            row.put("log", name);
            row.put("backup", restored.backup().id());
            row.put("index", restored.index());
            row.put("start_offset", source.startOffset());
            row.put("end_offset", source.endOffset());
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
}
