package io.walnut.chaos.run;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Outputs;
import io.walnut.chaos.fault.FaultClass;
import io.walnut.chaos.fault.Nemesis;
import io.walnut.chaos.history.HistoryReader;
import io.walnut.chaos.history.Operation;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Finds reports of damaged files in the output of the nodes, and terms that a node has forgotten at a restart. The cluster
 * recovers from both without any client noticing. But if no fault has damaged files, neither may happen, not even after a power
 * cut.
 */
final class DamageReports {
    private static final int MOST = 10;
    /** What Walnut's nodes log when they find damage. */
    private static final Pattern REPORT = Pattern.compile("is not usable and is passed over|durable bytes are wrong"
            + "| damaged lsn=|cannot be repaired in place| is corrupt: |MANIFEST of .* is damaged|Refusing to start"
            + "|the stored vote | needs a repair: |cannot (read|take) the index file");

    /** Faults that damage files or make them unreadable. */
    private static final Set<FaultClass> EXPLAINING = EnumSet.of(
            FaultClass.BIT_ROT_LOG,
            FaultClass.BIT_ROT_VOTE,
            FaultClass.BIT_ROT_SNAPSHOT,
            FaultClass.BIT_ROT_METADATA,
            FaultClass.FILE_TRUNCATED,
            FaultClass.FILE_LOST,
            FaultClass.FILE_SWAPPED,
            FaultClass.DISK_LOST,
            FaultClass.LYING_DISK,
            FaultClass.READ_ERROR,
            FaultClass.WRITE_ERROR,
            FaultClass.SYNC_ERROR);

    private DamageReports() {}

    /** Returns the first reports of each node, or none if one of the faults explains damage. */
    static List<String> unexplained(Cluster cluster, List<Nemesis.Injected> injected, Path history) throws IOException {
        List<String> reports = new ArrayList<>();
        Optional<Outputs> outputs = cluster.ability(Outputs.class);
        if (injected.stream().anyMatch(fault -> EXPLAINING.contains(fault.faultClass()))) {
            return reports;
        }
        addForgottenTerms(history, reports);
        if (outputs.isEmpty()) {
            return reports;
        }
        for (Cluster.Node node : cluster.nodes()) {
            Path output = outputs.get().output(node);
            if (Files.exists(output)) {
                reportsIn(output).forEach(line -> reports.add(node.id() + ": " + line));
            }
        }
        return reports;
    }

    /** Leaves out what a node has printed while its disk had no power, because it could not read any file then. */
    private static List<String> reportsIn(Path output) throws IOException {
        List<String> reports = new ArrayList<>();
        boolean diskOn = true;
        try (BufferedReader lines = Files.newBufferedReader(output, StandardCharsets.ISO_8859_1)) {
            for (String line = lines.readLine(); line != null && reports.size() < MOST; line = lines.readLine()) {
                if (diskOn && REPORT.matcher(line).find()) {
                    reports.add(line.strip());
                }
                // The harness may add its line to one that the node has not finished.
                diskOn = line.endsWith(Outputs.DISK_ON) || (diskOn && !line.endsWith(Outputs.DISK_OFF));
            }
        }
        return reports;
    }

    /** Only one process asks each node for its status, one call after another, so the answers are in the order of the node. */
    private static void addForgottenTerms(Path file, List<String> reports) throws IOException {
        Map<String, Long> terms = new HashMap<>();
        try (HistoryReader history = new HistoryReader(file)) {
            for (Operation next = history.next(); next != null; next = history.next()) {
                if (next instanceof Operation.Status status && status.call().ok()) {
                    long before = terms.getOrDefault(status.node(), 0L);
                    if (status.term() < before && reports.size() < MOST) {
                        reports.add(status.node() + ": was in term " + before + ", and later in term " + status.term());
                    }
                    terms.put(status.node(), status.term());
                }
            }
        }
    }
}
