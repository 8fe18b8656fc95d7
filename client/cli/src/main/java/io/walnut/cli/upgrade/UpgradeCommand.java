package io.walnut.cli.upgrade;

import io.walnut.cli.explain.ExplainCommand;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.Terminal;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.explain.Answer;
import io.walnut.node.explain.ClusterView;
import io.walnut.node.explain.Plans;
import io.walnut.text.Secrets;
import io.walnut.wal.logs.StateVersion;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code walnut upgrade check}. */
@Command(
        name = "upgrade",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        subcommands = UpgradeCommand.Check.class,
        description = "Prepare the upgrade of a cluster to this version.")
public final class UpgradeCommand implements Runnable {
    @Spec
    CommandSpec spec;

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

        Check() {
            super(Terminal.system());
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
}
