package io.walnut.cli.cluster;

import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import io.walnut.protocol.admin.v1.DamagedPlace;
import io.walnut.protocol.admin.v1.StorageReport;
import io.walnut.text.Printable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code walnut cluster scrub}, {@code clean}, {@code damage}, {@code accept-loss}, {@code archive} and {@code claim-archive}. */
public abstract class StorageCommand implements Callable<Integer> {
    final Terminal terminal;

    @Mixin
    ClientOptions client;

    @Option(
            names = "--wait",
            paramLabel = "TIME",
            defaultValue = "60m",
            converter = ClientOptions.TimeConverter.class,
            description = "How long to wait for the members' work (default: ${DEFAULT-VALUE}).")
    Duration waitLimit;

    StorageCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    /** Does the work, prints its result, and returns the last reports. */
    abstract Map<String, StorageReport> run(ClusterStorage cluster) throws IOException, InterruptedException;

    @Override
    public Integer call() throws IOException, InterruptedException {
        Map<String, StorageReport> reports;
        try (Walnut walnut = client.connect(terminal)) {
            reports = run(new ClusterStorage(walnut, client.endpoints, waitLimit));
        }
        int code = ExitCode.OK;
        if (needsLeader() && reports.values().stream().noneMatch(StorageReport::getLeader)) {
            terminal.err()
                    .println("walnut: no leader of release 0.4.0 or later has answered; see 'walnut cluster status'");
            code = ExitCode.UNAVAILABLE;
        }
        for (var member : reports.entrySet()) {
            if (!member.getValue().getFailure().isEmpty()) {
                terminal.err()
                        .println(Printable.of("walnut: " + member.getKey() + ": "
                                + member.getValue().getFailure()));
                code = ExitCode.UNAVAILABLE;
            }
        }
        return reports.values().stream().anyMatch(this::isBad) ? ExitCode.DAMAGED : code;
    }

    boolean needsLeader() {
        return false;
    }

    boolean isBad(StorageReport report) {
        return report.getDamagedPlaces() > 0;
    }

    /** Prints the rows of each member, with its id in the first column. */
    Map<String, StorageReport> print(
            Map<String, StorageReport> reports,
            List<String> columns,
            Function<StorageReport, Stream<List<Object>>> values)
            throws IOException {
        List<Map<String, @Nullable Object>> rows = new ArrayList<>();
        reports.forEach((id, report) -> {
            if (report.getRunId() != 0) {
                values.apply(report).forEach(cells -> {
                    Map<String, @Nullable Object> row = new LinkedHashMap<>();
                    for (int i = 0; i < columns.size(); i++) {
                        row.put(columns.get(i), i == 0 ? id : cells.get(i - 1));
                    }
                    rows.add(row);
                });
            }
        });
        client.output().print(terminal, columns, rows);
        return reports;
    }

    Map<String, StorageReport> printPlaces(Map<String, StorageReport> reports) throws IOException {
        return print(
                reports,
                List.of("node", "state", "log", "from_offset", "to_offset", "from_index", "to_index", "pack"),
                report -> report.getPlacesList().stream()
                        .map(place -> List.of(
                                place.getLost() ? "lost" : "damaged",
                                place.getLog(),
                                place.getFromOffset(),
                                place.getToOffset(),
                                place.getFromIndex(),
                                place.getToIndex(),
                                place.getPack())));
    }

    /** {@code walnut cluster scrub}. */
    @Command(
            name = "scrub",
            mixinStandardHelpOptions = true,
            description = {
                "Have each member verify its files now, and repair them from the others.",
                "The leader also downloads and verifies all archived records. Exit code 7: damage remains; see 'walnut cluster damage'."
            })
    public static final class Scrub extends StorageCommand {
        @Option(names = "--local", description = "Leave out archived records.")
        boolean local;

        public Scrub(Terminal terminal) {
            super(terminal);
        }

        @Override
        Map<String, StorageReport> run(ClusterStorage cluster) throws IOException, InterruptedException {
            return print(
                    local ? cluster.scrub() : cluster.scrubWithArchive(),
                    List.of("node", "scrubbed_bytes", "repaired_entries", "damaged_places"),
                    report -> Stream.of(List.of(
                            report.getScrubbedBytes(), report.getRepairedEntries(), report.getDamagedPlaces())));
        }
    }

    /** {@code walnut cluster clean}. */
    @Command(
            name = "clean",
            mixinStandardHelpOptions = true,
            description = "Have each member free the space of segments that are mostly dead now.")
    public static final class Clean extends StorageCommand {
        public Clean(Terminal terminal) {
            super(terminal);
        }

        @Override
        Map<String, StorageReport> run(ClusterStorage cluster) throws IOException, InterruptedException {
            return print(
                    cluster.clean(),
                    List.of("node", "freed_bytes"),
                    report -> Stream.of(List.of(report.getFreedBytes())));
        }
    }

    /** {@code walnut cluster damage}. */
    @Command(
            name = "damage",
            mixinStandardHelpOptions = true,
            description = {
                "List the records that members have found damaged and have not repaired.",
                "Exit code 7: there is damage."
            })
    public static final class Damage extends StorageCommand implements PrintingCommand {
        public Damage(Terminal terminal) {
            super(terminal);
        }

        @Override
        Map<String, StorageReport> run(ClusterStorage cluster) throws IOException {
            return printPlaces(cluster.reports());
        }
    }

    /** {@code walnut cluster accept-loss}. */
    @Command(
            name = "accept-loss",
            mixinStandardHelpOptions = true,
            description = {
                "Give up the records that no member has. Without --yes, only list them.",
                "Readers still see the gap. Exit code 7: damage remains."
            })
    public static final class AcceptLoss extends StorageCommand {
        @Option(names = "--yes", description = "Give them up for good.")
        boolean yes;

        public AcceptLoss(Terminal terminal) {
            super(terminal);
        }

        @Override
        Map<String, StorageReport> run(ClusterStorage cluster) throws IOException, InterruptedException {
            Map<String, StorageReport> reports = printPlaces(cluster.verifyReportedPacks());
            List<DamagedPlace> lost = reports.values().stream()
                    .flatMap(report -> report.getPlacesList().stream())
                    .filter(DamagedPlace::getLost)
                    // One member may have a wrong location or key, and a standby may have a store of its own.
                    .filter(place -> place.getPack().isEmpty()
                            || reports.values().stream()
                                    .allMatch(report -> report.getPlacesList().contains(place)))
                    .distinct()
                    .toList();
            if (lost.isEmpty() || !yes) {
                terminal.err()
                        .println("walnut: nothing was changed; "
                                + (lost.isEmpty()
                                        ? "no record is known to be lost, which takes an answer from every member"
                                        : "repeat with --yes to give up the lost records"));
                return reports;
            }
            Map<String, StorageReport> after = cluster.acceptLoss(lost);
            terminal.err()
                    .println(
                            after.values().stream()
                                            .allMatch(report -> report.getDamagedPlaces() == 0
                                                    && report.getFailure().isEmpty())
                                    ? "walnut: the loss is accepted"
                                    : "walnut: damage remains; see docs/operate/storage.md, \"Lost records\"");
            return after;
        }
    }

    /** {@code walnut cluster archive}. */
    @Command(
            name = "archive",
            mixinStandardHelpOptions = true,
            description = {
                "List the folders at tier.location that this cluster needs.",
                "It needs no folder that is not listed. Exit code 7: a copy of the cluster has written to its folder."
            })
    public static class Folders extends StorageCommand {
        public Folders(Terminal terminal) {
            super(terminal);
        }

        @Override
        boolean needsLeader() {
            return true;
        }

        @Override
        boolean isBad(StorageReport report) {
            return !report.getForeignObject().isEmpty();
        }

        @Override
        Map<String, StorageReport> run(ClusterStorage cluster) throws IOException, InterruptedException {
            Map<String, StorageReport> reports = cluster.folders();
            reports.values().stream()
                    .filter(this::isBad)
                    .forEach(
                            report -> terminal.err()
                                    .println(
                                            Printable.of(
                                                    "walnut: another copy of this cluster has written "
                                                            + report.getForeignObject()
                                                            + ", which has stopped deletions; see docs/operate/runbooks.md, \"WalnutAlarmArchiveShared\"")));
            return print(
                    reports,
                    List.of("node", "folder", "owner", "needed_packs", "needed_bytes"),
                    report -> report.getFoldersList().stream()
                            .map(folder -> List.of(
                                    folder.getName(),
                                    folder.getOwn() ? "own" : "inherited",
                                    folder.getPacks(),
                                    folder.getBytes())));
        }
    }

    /** {@code walnut cluster claim-archive}. */
    @Command(
            name = "claim-archive",
            description = {
                "Give up all other copies of this cluster's data directories, and delete packs again.",
                "After tier.delete-delay, the packs that only those copies need are deleted. Without --yes, nothing is changed."
            })
    public static final class Claim extends Folders {
        @Option(names = "--yes", description = "The other copies will never be started again.")
        boolean yes;

        public Claim(Terminal terminal) {
            super(terminal);
        }

        @Override
        Map<String, StorageReport> run(ClusterStorage cluster) throws IOException, InterruptedException {
            Map<String, StorageReport> reports = super.run(cluster);
            if (!yes) {
                terminal.err()
                        .println(
                                "walnut: nothing was changed; with --yes, archived records that only another copy has are deleted."
                                        + " That copy may be the newer one: first make sure that this cluster has your latest records");
                return reports;
            }
            Map<String, StorageReport> after = cluster.claimArchive();
            if (after.values().stream()
                    .anyMatch(
                            report -> report.getLeader() && report.getFailure().isEmpty() && !isBad(report))) {
                terminal.err()
                        .println("walnut: the other copies are given up; deletions resume after tier.delete-delay");
            }
            return after;
        }
    }
}
