package io.walnut.cli.upgrade;

import io.walnut.cli.explain.ExplainCommand;
import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Admin;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.explain.Answer;
import io.walnut.node.explain.ClusterView;
import io.walnut.node.explain.Plans;
import io.walnut.protocol.admin.v1.FinalizeUpgradeRequest;
import io.walnut.protocol.admin.v1.GetUpgradeStatusRequest;
import io.walnut.protocol.admin.v1.PostponeUpgradeRequest;
import io.walnut.protocol.admin.v1.UpgradeServiceGrpc;
import io.walnut.protocol.admin.v1.UpgradeStatus;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.StatusRequest;
import io.walnut.protocol.v1.StatusResponse;
import io.walnut.text.Printable;
import io.walnut.text.Secrets;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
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
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code walnut upgrade ...}. */
@Command(
        name = "upgrade",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Prepare and finalize the upgrade of a cluster.")
public final class UpgradeCommand implements Runnable {
    @Spec
    CommandSpec spec;

    public static CommandLine withSubcommands(Terminal terminal) {
        return new CommandLine(new UpgradeCommand())
                .addSubcommand(new Check(terminal))
                .addSubcommand(new Status(terminal))
                .addSubcommand(new FutureTopics(terminal))
                .addSubcommand(new Finalize(terminal))
                .addSubcommand(new Postpone(terminal));
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    @Command(
            name = "check",
            mixinStandardHelpOptions = true,
            description = {
                "Say what would go wrong in a rolling upgrade. Run the new version against the old cluster.",
                "Exit code 0: nothing; 8: something would."
            })
    static final class Check extends ExplainCommand.Question {
        @Option(
                names = "--config",
                paramLabel = "FILE",
                description = "Also check that this version accepts a node's configuration file. Can be repeated.")
        List<Path> files = new ArrayList<>();

        Check(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected Answer answer(ClusterView first, Callable<ClusterView> later) throws Exception {
            Answer cluster = Plans.upgrade(first, later.call(), StateVersion.latest());
            List<String> problems = new ArrayList<>();
            for (Path file : files) {
                try {
                    NodeConfig _ = NodeConfig.load(file, System.getenv(), Map.of());
                } catch (ConfigException e) {
                    problems.add(Secrets.hide(String.valueOf(e.getMessage())));
                }
            }
            if (problems.isEmpty()) {
                return cluster;
            }
            problems.addAll(cluster.ok() ? List.of() : cluster.reasons());
            return new Answer(false, "no: this version would not start with that configuration", problems);
        }
    }

    /** Makes one call, and prints where the upgrade stands after it. */
    abstract static class StatusCall implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        ClientOptions client;

        StatusCall(Terminal terminal) {
            this.terminal = terminal;
        }

        abstract UpgradeStatus ask(Admin admin);

        void addFields(Admin admin, UpgradeStatus status, Map<String, @Nullable Object> fields) {}

        @Override
        public Integer call() throws IOException {
            try (Walnut walnut = client.connect(terminal)) {
                Optional<String> older = olderLeader(walnut.admin());
                if (older.isPresent()) {
                    terminal.err()
                            .println(
                                    Printable.of(
                                            "walnut: the leader " + older.get()
                                                    + " runs a release before 0.4.0, so no switch is scheduled, and you can still roll back to that release; see 'walnut upgrade check'"));
                    return ExitCode.UNAVAILABLE;
                }
                UpgradeStatus status = ask(walnut.admin());
                Map<String, @Nullable Object> fields = new LinkedHashMap<>();
                fields.put("finalized", status.getStateVersion() >= status.getLatestVersion());
                fields.put("state_version", status.getStateVersion());
                fields.put("latest_version", status.getLatestVersion());
                fields.put(
                        "needs", StateVersion.releases(Math.max(status.getStateVersion(), status.getNeededVersion())));
                fields.put("switch_at", time(status.getSwitchAtMs()));
                fields.put("postponed_until", time(status.getPostponedUntilMs()));
                fields.put("obstacle", status.getObstacle().isEmpty() ? null : status.getObstacle());
                addFields(walnut.admin(), status, fields);
                client.output().print(terminal, fields);
                if (status.getLatestVersion() < StateVersion.latest()) {
                    terminal.err()
                            .println(
                                    "walnut: the leader runs an older release than this command, and knows no version of the state after "
                                            + status.getLatestVersion()
                                            + "; an upgrade to this release is not finalized");
                }
                return ExitCode.OK;
            }
        }

        /** To the client, a leader that lacks these calls would look like no leader at all. */
        private static Optional<String> olderLeader(Admin admin) {
            StatusRequest request = StatusRequest.getDefaultInstance();
            StatusResponse any = admin.call(ClusterServiceGrpc.getStatusMethod(), request);
            try {
                return any.getMembersList().stream()
                        .filter(member -> member.getId().equals(any.getLeaderId()))
                        .map(leader ->
                                admin.callAt(leader.getClientAddress(), ClusterServiceGrpc.getStatusMethod(), request))
                        .filter(leader -> leader.getStateVersion() < StateVersion.OLDER_RELEASES_REFUSED)
                        .map(StatusResponse::getNodeId)
                        .findAny();
            } catch (WalnutException e) {
                return Optional.empty(); // the actual call will wait for the next leader
            }
        }

        private static @Nullable String time(long millis) {
            return millis == 0 ? null : Instant.ofEpochMilli(millis).toString();
        }
    }

    @Command(
            name = "status",
            mixinStandardHelpOptions = true,
            description = "Show the version of the state, and when it switches to the latest one.")
    static final class Status extends StatusCall implements PrintingCommand {
        Status(Terminal terminal) {
            super(terminal);
        }

        @Override
        void addFields(Admin admin, UpgradeStatus status, Map<String, @Nullable Object> fields) {
            if (status.getStateVersion() < StateVersion.STORED_TOPICS
                    && status.getLatestVersion() >= StateVersion.STORED_TOPICS) {
                FutureTopics.summarize(admin, fields);
            }
        }

        @Override
        UpgradeStatus ask(Admin admin) {
            return admin.call(
                    UpgradeServiceGrpc.getGetUpgradeStatusMethod(), GetUpgradeStatusRequest.getDefaultInstance());
        }
    }

    @Command(
            name = "finalize",
            mixinStandardHelpOptions = true,
            description = {
                "Switch the state to the latest version now.",
                "All members must be upgraded and running. Afterwards, no member can return to an older release."
            })
    static final class Finalize extends StatusCall {
        Finalize(Terminal terminal) {
            super(terminal);
        }

        @Override
        UpgradeStatus ask(Admin admin) {
            return admin.call(
                    UpgradeServiceGrpc.getFinalizeUpgradeMethod(), FinalizeUpgradeRequest.getDefaultInstance());
        }
    }

    @Command(
            name = "postpone",
            mixinStandardHelpOptions = true,
            description = "Delay the automatic switch of the state, so that a rollback stays possible.")
    static final class Postpone extends StatusCall {
        @Option(
                names = "--for",
                required = true,
                paramLabel = "TIME",
                converter = ClientOptions.TimeConverter.class,
                description = "Do not switch for this long from now, at most 365d. Replaces an earlier postponement.")
        Duration duration = Duration.ZERO;

        Postpone(Terminal terminal) {
            super(terminal);
        }

        @Override
        UpgradeStatus ask(Admin admin) {
            return admin.call(
                    UpgradeServiceGrpc.getPostponeUpgradeMethod(),
                    PostponeUpgradeRequest.newBuilder()
                            .setDurationMs(duration.toMillis())
                            .build());
        }
    }
}
