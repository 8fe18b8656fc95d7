package io.walnut.cli.cluster;

import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Output;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.client.ClusterStatus;
import io.walnut.client.Walnut;
import io.walnut.node.Node;
import io.walnut.node.explain.MemberSurvey;
import io.walnut.text.Printable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code walnut cluster ...}. */
@Command(
        name = "cluster",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Show the state of the cluster, and change its members.")
public final class ClusterCommand implements Runnable {
    @Spec
    CommandSpec spec;

    public static CommandLine withSubcommands(Terminal terminal) {
        return new CommandLine(new ClusterCommand())
                .addSubcommand(new Status(terminal))
                .addSubcommand(new MemberCommand.Ls(terminal))
                .addSubcommand(new MemberCommand.Add(terminal))
                .addSubcommand(new MemberCommand.Remove(terminal))
                .addSubcommand(new MemberCommand.Replace(terminal))
                .addSubcommand(new MemberCommand.Promote(terminal))
                .addSubcommand(new MemberCommand.TransferLeader(terminal))
                .addSubcommand(new MemberCommand.Drain(terminal))
                .addSubcommand(new SnapshotCommand(terminal))
                .addSubcommand(new CloneCommand(terminal, Node::options))
                .addSubcommand(new HashCommand(terminal))
                .addSubcommand(new StorageCommand.Scrub(terminal))
                .addSubcommand(new StorageCommand.Clean(terminal))
                .addSubcommand(new StorageCommand.Damage(terminal))
                .addSubcommand(new StorageCommand.AcceptLoss(terminal))
                .addSubcommand(new StorageCommand.Folders(terminal))
                .addSubcommand(new StorageCommand.Claim(terminal));
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    /** Prints a row for each member, as the member itself sees it. */
    @Command(
            name = "status",
            mixinStandardHelpOptions = true,
            description = {
                "Ask each member for its role, its progress and the state of its disk, and show its alarms.",
                "Exit code 4: no member that answered is the leader."
            })
    static final class Status implements Callable<Integer>, PrintingCommand {

        private static final List<String> COLUMNS = List.of(
                "node",
                "address",
                "role",
                "term",
                "leader",
                "commit_index",
                "applied_index",
                "wal_start",
                "wal_durable",
                "snapshot_index",
                "storage",
                "version",
                "error");

        private final Terminal terminal;

        @Mixin
        ClientOptions client;

        Status(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            ClusterStatus seen;
            List<Map<String, @Nullable Object>> rows = new ArrayList<>();
            try (Walnut asking = client.connectForSurvey(terminal)) {
                MemberSurvey survey = MemberSurvey.of(asking, client.endpoints);
                seen = survey.anyAnswer().orElseGet(() -> client.awaitStatus(terminal));
                if (survey.anyAnswer().isEmpty()) {
                    // The first attempt may have spent its time on loading TLS, or the nodes have started since.
                    survey = MemberSurvey.of(asking, client.endpoints);
                }
                seen = survey.leaderOr(seen);
                survey.askMembersOf(seen);
                for (ClusterStatus.Member member : seen.members()) {
                    rows.add(row(survey, seen.clusterId(), member));
                }
            }
            if (client.output == Output.TABLE) {
                terminal.print("cluster " + seen.clusterId() + ", leader "
                        + (seen.leaderId().isEmpty() ? "unknown" : seen.leaderId()));
            }
            client.output.print(terminal, COLUMNS, rows);
            if (client.output == Output.TABLE) {
                printPlaces("machine", rows);
                printPlaces("zone", rows);
                printAlarms(seen);
            }
            List<String> failures = rows.stream()
                    .filter(row -> "unreachable".equals(row.get("role")))
                    .map(row -> String.valueOf(row.get("error")))
                    .toList();
            if (client.output == Output.TABLE && !failures.isEmpty()) {
                // A port that refuses, or a node that hangs, has an address that works here.
                boolean unusable = failures.stream()
                        .anyMatch(error -> !error.contains(" refused ") && !error.contains("no answer"));
                terminal.err()
                        .println("walnut: " + failures.size() + " of " + rows.size() + " members did not answer"
                                + (unusable
                                        ? "; if their addresses work only inside a container network, pass their"
                                                + " published ports with --endpoints"
                                        : ""));
            }
            return rows.stream().anyMatch(row -> "leader".equals(row.get("role"))) ? ExitCode.OK : ExitCode.UNAVAILABLE;
        }

        private void printPlaces(String field, List<Map<String, @Nullable Object>> rows) throws IOException {
            Map<String, String> nodes = new TreeMap<>();
            rows.stream()
                    .filter(row -> row.get(field) != null)
                    .forEach(row -> nodes.merge(
                            String.valueOf(row.get(field)), String.valueOf(row.get("node")), (a, b) -> a + ", " + b));
            if (!nodes.isEmpty()) {
                terminal.print(Printable.of(nodes.entrySet().stream()
                        .map(place -> place.getKey() + " (" + place.getValue() + ")")
                        .collect(Collectors.joining(", ", field + "s: ", ""))));
                terminal.flush();
            }
        }

        /** Below the table, so that its columns stay where scripts expect them. */
        private void printAlarms(ClusterStatus seen) throws IOException {
            List<String> alarms = seen.members().stream()
                    .flatMap(member -> member.alarms().stream().map(kind -> member.id() + " " + kind))
                    .toList();
            if (!alarms.isEmpty()) {
                terminal.print(Printable.of("alarms: " + String.join(", ", alarms)) + "; see 'walnut alarm ls'");
                terminal.flush();
            }
        }

        private static Map<String, @Nullable Object> row(
                MemberSurvey survey, String clusterId, ClusterStatus.Member member) {
            Map<String, @Nullable Object> row = new LinkedHashMap<>();
            // No column of the table: the line above it has the id.
            row.put("cluster", clusterId);
            COLUMNS.forEach(column -> row.put(column, null));
            row.put("alarms", member.alarms());
            row.put("machine", null);
            row.put("zone", null);
            row.put("node", member.id());
            row.put("address", member.clientAddress());
            ClusterStatus own = survey.answerOf(member);
            if (own == null) {
                row.put("role", "unreachable");
                row.put("error", survey.failureOf(member));
                return row;
            }
            row.put("role", own.role());
            row.put("term", own.term());
            row.put("leader", own.leaderId().isEmpty() ? null : own.leaderId());
            row.put("commit_index", own.commitIndex());
            row.put("applied_index", own.appliedIndex());
            row.put("wal_start", own.walStartLsn());
            row.put("wal_durable", own.walDurableLsn());
            row.put("snapshot_index", own.snapshotIndex());
            row.put(
                    "storage",
                    own.damagedPlaces() > 0
                            ? "damaged"
                            : own.storageFull() ? "full" : own.storageSlow() ? "slow" : "ok");
            row.put("version", own.version());
            row.put("machine", own.machine().isEmpty() ? null : own.machine());
            row.put("zone", own.zone().isEmpty() ? null : own.zone());
            row.put("error", own.notReady().isEmpty() ? null : own.notReady());
            return row;
        }
    }
}
