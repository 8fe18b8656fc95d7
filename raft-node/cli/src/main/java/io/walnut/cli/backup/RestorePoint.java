package io.walnut.cli.backup;

import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.options.WhenConverter;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The options that say what to restore. A mixin for {@code walnut restore} and {@code walnut backup restore-log}. */
public final class RestorePoint {
    @Mixin
    ArchiveOptions options;

    @Option(names = "--backup", paramLabel = "ID", description = "Restore this backup (default: the newest).")
    @Nullable
    String backup;

    @Option(names = "--to-index", paramLabel = "INDEX", description = "Restore the state after this Raft entry.")
    @Nullable
    Long index;

    @Option(
            names = "--to-time",
            paramLabel = "WHEN",
            converter = WhenConverter.class,
            description =
                    "Restore the records appended up to this time: 2026-01-31T09:30:00Z, or 2h for two hours ago.")
    @Nullable
    Instant time;

    @Spec(Spec.Target.MIXEE)
    CommandSpec spec;

    boolean isGiven() {
        return backup != null || index != null || time != null;
    }

    /** Chooses the backups. Writes nothing. */
    public Restore open() throws IOException {
        if (Stream.of(backup, index, time).filter(Objects::nonNull).count() > 1) {
            throw new ParameterException(spec.commandLine(), "give only one of --backup, --to-index and --to-time");
        }
        UsageErrors.require(spec, "--to-index", index == null ? 0 : index, 0);
        Archive archive = options.open(spec, false);
        try {
            List<BackupId> ids = archive.find(backup);
            return new Restore(
                    archive, ids, index != null ? index : ids.getLast().index(), time);
        } catch (IOException | RuntimeException e) {
            archive.close();
            throw e;
        }
    }
}
