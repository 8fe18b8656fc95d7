package io.walnut.cli.wal;

import io.walnut.cli.output.Output;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.recovery.RecoveryReport;
import io.walnut.wal.recovery.SegmentFinding;
import io.walnut.wal.tool.WalRepair;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;

/** {@code walnut wal repair}: prints what it would do, and does it with {@code --yes}. */
@Command(
        name = "repair",
        mixinStandardHelpOptions = true,
        description =
                "Repair a damaged log, as far as the options allow. Without --yes, only print what would be done. Damaged"
                        + " files are renamed to '.quarantined' and never deleted. Exit code 0: the log is good, or would be"
                        + " after the repair; 7: there is damage that these options do not cover.")
final class WalRepairCommand extends WalCommand.Subcommand {
    @Option(
            names = "--from",
            paramLabel = "DIR",
            description = "Replace damaged or lost records by copies from the segments in this directory: a checkpoint"
                    + " or a backup of this log.")
    @Nullable
    Path from;

    @Option(
            names = "--quarantine",
            description =
                    "Give up damaged records that have no copy. Reading them fails from then on; the rest of the"
                            + " log is usable. Do not use it for a member of a cluster, which gets its records from the others.")
    boolean quarantine;

    private @Nullable Long end;

    @Option(
            names = "--truncate-to",
            paramLabel = "LSN",
            description = "Drop every record from this LSN on, damaged or not.")
    void truncateTo(long lsn) {
        if (lsn < 0) {
            throw new ParameterException(spec.commandLine(), "--truncate-to is " + lsn + "; expected 0 or more");
        }
        end = lsn;
    }

    @Option(names = "--yes", description = "Change the log.")
    boolean yes;

    @Override
    void runOn(Path log, PrintWriter out) throws IOException {
        WalRepair.Consent consent = new WalRepair.Consent(
                Optional.ofNullable(from), end == null ? OptionalLong.empty() : OptionalLong.of(end), quarantine);
        try (VerifyBar bar = new VerifyBar()) {
            RecoveryReport report = yes ? WalRepair.run(log, consent, bar) : WalRepair.dryRun(log, consent, bar);
            boolean good = isGood(report);
            WalReport.print(log, report, form.output(), Map.of("changed", yes && !good), out);
            if (form.output() == Output.TABLE) {
                dropped(report).ifPresent(out::println);
                out.println(
                        good
                                ? "nothing to do: the log is good"
                                : yes ? "done" : "nothing was changed; repeat with --yes to repair the log");
            }
        } catch (WalCorruptException e) {
            e.report().ifPresent(report -> WalReport.print(log, report, form.output(), Map.of("changed", false), out));
            throw e;
        }
    }

    /** The records that --truncate-to drops. */
    private Optional<String> dropped(RecoveryReport report) {
        long last = report.segments().stream()
                .mapToLong(SegmentFinding::endLsn)
                .max()
                .orElse(0);
        return end == null || end >= last
                ? Optional.empty()
                : Optional.of("dropped: LSNs " + end + ".." + last + " (exclusive)");
    }

    /** Whether there is nothing to repair. */
    private boolean isGood(RecoveryReport report) {
        return report.clean() && !report.corrupt() && report.holes().isEmpty() && end == null;
    }
}
