package io.walnut.cli.alarm;

import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Alarms;
import io.walnut.client.ClusterStatus;
import io.walnut.client.Walnut;
import io.walnut.node.explain.MemberSurvey;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut alarm ...}. */
@Command(
        name = "alarm",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "List and clear the alarms of the cluster.")
public final class AlarmCommand implements Runnable {
    @Spec
    CommandSpec spec;

    public static CommandLine withSubcommands(Terminal terminal) {
        return new CommandLine(new AlarmCommand())
                .addSubcommand(new Ls(terminal))
                .addSubcommand(new Clear(terminal));
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    @Command(
            name = "ls",
            mixinStandardHelpOptions = true,
            description = {
                "List the alarms of all members, with what to do.",
                "Exit code 8: an alarm is active, or there is no leader."
            })
    static final class Ls implements Callable<Integer>, PrintingCommand {
        private final Terminal terminal;

        @Mixin
        ClientOptions client;

        Ls(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            try (Walnut walnut = client.connect(terminal)) {
                ClusterStatus first = walnut.status();
                Optional<String> leader = first.leaderId().isEmpty() ? leaderAddress(walnut) : Optional.empty();
                Alarms known = new Alarms(walnut.admin());
                List<Alarms.Alarm> alarms = leader.map(known::listAt).orElseGet(known::list);
                List<Map<String, @Nullable Object>> rows = new ArrayList<>();
                for (Alarms.Alarm alarm : alarms) {
                    Map<String, @Nullable Object> row = new LinkedHashMap<>();
                    row.put("node", alarm.node());
                    row.put("alarm", alarm.kind());
                    row.put("state", alarm.cleared() ? "cleared" : "active");
                    row.put("since", alarm.since().toString());
                    row.put("advice", alarm.advice());
                    rows.add(row);
                }
                client.output().print(terminal, List.of("node", "alarm", "state", "since", "advice"), rows);
                if (first.leaderId().isEmpty() && leader.isEmpty()) {
                    terminal.err()
                            .println(
                                    "walnut: this node knows no leader, so the list may be out of date; run 'walnut explain why-not-leader'");
                    return ExitCode.NOT_OK;
                }
                return alarms.stream().allMatch(Alarms.Alarm::cleared) ? ExitCode.OK : ExitCode.NOT_OK;
            }
        }

        /** Finds a leader of which the first node does not know, for example because that node was removed. */
        private Optional<String> leaderAddress(Walnut walnut) {
            ClusterStatus status = MemberSurvey.currentStatus(walnut, client.endpoints);
            return status.members().stream()
                    .filter(member -> member.id().equals(status.leaderId()))
                    .map(ClusterStatus.Member::clientAddress)
                    .findFirst();
        }
    }

    @Command(
            name = "clear",
            mixinStandardHelpOptions = true,
            description = {"Silence an alarm for as long as its cause lasts.", "Exit code 6: there is no such alarm."})
    static final class Clear implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        ClientOptions client;

        @Parameters(index = "0", paramLabel = "NODE", description = "Id of the member.")
        String node;

        @Parameters(index = "1", paramLabel = "ALARM", description = "Kind of the alarm, such as unreachable.")
        String kind;

        Clear(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() {
            try (Walnut walnut = client.connect(terminal)) {
                if (new Alarms(walnut.admin()).clear(node, kind)) {
                    return ExitCode.OK;
                }
            }
            terminal.err().println("walnut: that member has no alarm " + kind + "; 'walnut alarm ls' lists the alarms");
            return ExitCode.CONFLICT;
        }
    }
}
