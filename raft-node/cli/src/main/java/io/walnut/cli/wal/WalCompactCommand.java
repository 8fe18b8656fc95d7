package io.walnut.cli.wal;

import io.walnut.cli.options.UnitOptions;
import io.walnut.cli.output.Output;
import io.walnut.wal.Compaction;
import io.walnut.wal.tool.WalCompact;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code walnut wal compact}: merges segments, and drops records that a newer one of the same key replaces. */
@Command(
        name = "compact",
        mixinStandardHelpOptions = true,
        description =
                "Merge small segments into larger ones and, with --by-key, drop records that a newer record of the same"
                        + " key replaces. The remaining records keep their LSNs. --by-key refuses the log of a node, because a"
                        + " node needs all of its entries.")
final class WalCompactCommand extends WalCommand.Subcommand {
    private static final String ROW = "%-10s  %12s  %12s%n";

    @Option(
            names = "--by-key",
            description = "Keep only the newest record of each key. The payloads must be batches of the record codec.")
    boolean byKey;

    @Option(
            names = "--keep-tombstones",
            paramLabel = "TIME",
            converter = UnitOptions.TimeOrZero.class,
            description =
                    "How long to keep deletes after their timestamp, so that slow readers still see them: 30s, 10m, 36h,"
                            + " 7d, or 0s to drop them at once (default: 1d). If a payload of the log holds several records, all"
                            + " deletes are kept.")
    Duration keepTombstones = Duration.ofDays(1);

    @Override
    void runOn(Path log, PrintWriter out) throws IOException {
        Compaction done;
        try (VerifyBar bar = new VerifyBar("compacting")) {
            done = WalCompact.run(log, byKey ? Optional.of(keepTombstones) : Optional.empty(), bar);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted; the steps completed so far remain", e);
        }
        if (form.output() == Output.TABLE) {
            out.println("log in " + log);
            out.printf(ROW, "", "before", "after");
            out.printf(ROW, "segments", done.segmentsBefore(), done.segmentsAfter());
            out.printf(ROW, "bytes", done.bytesBefore(), done.bytesAfter());
            out.printf(ROW, "records", done.recordsKept() + done.recordsDropped(), done.recordsKept());
            return;
        }
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("directory", log.toString());
        fields.put("segments_before", done.segmentsBefore());
        fields.put("segments_after", done.segmentsAfter());
        fields.put("bytes_before", done.bytesBefore());
        fields.put("bytes_after", done.bytesAfter());
        fields.put("records_kept", done.recordsKept());
        fields.put("records_dropped", done.recordsDropped());
        out.println(Output.json(fields));
    }
}
