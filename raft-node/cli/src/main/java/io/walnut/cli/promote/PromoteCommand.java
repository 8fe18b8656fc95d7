package io.walnut.cli.promote;

import io.walnut.cli.options.NewCluster;
import io.walnut.cli.options.OutputOption;
import io.walnut.cli.output.ExitCode;
import io.walnut.node.DataDirectory;
import io.walnut.node.EmbeddedDirectory;
import io.walnut.node.EmbeddedWalnut;
import io.walnut.node.Node;
import io.walnut.node.StartException;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.raft.RaftDirectories;
import io.walnut.node.raft.bootstrap.Promotion;
import io.walnut.node.raft.vote.RaftGroupKind;
import io.walnut.node.security.OwnerOnly;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut promote}: makes the directory of an {@link EmbeddedWalnut} the first member of a cluster. */
@Command(
        name = "promote",
        mixinStandardHelpOptions = true,
        description = {
            "Make a directory of embedded logs the first member of a cluster.",
            "Stop the service first. The records stay where they are, and the directory can no longer be opened embedded."
                    + " Writes a configuration file for each member into DIR. If the command is interrupted, run it again."
        })
public final class PromoteCommand implements Callable<Integer> {
    @Parameters(paramLabel = "DIR", description = "Directory that the service has opened with EmbeddedWalnut.")
    Path directory;

    @Mixin
    NewCluster cluster;

    @Mixin
    OutputOption form;

    @Spec
    CommandSpec spec;

    @Override
    public Integer call() throws IOException, ConfigException {
        directory = directory.toAbsolutePath().normalize();
        NodeConfig first = cluster.first(directory);
        try {
            EmbeddedDirectory.refuseEngineDirectory(directory);
            if (group().equals(RaftGroupKind.EMBEDDED_ID)) {
                // Now, while there is still a way back.
                EmbeddedDirectory.recover(cluster.embedded(directory));
            }
            try (DataDirectory data = DataDirectory.open(directory)) {
                Promotion.Step announce = () -> {
                    OwnerOnly.restrictTree(data.raft());
                    cluster.writeFiles(first);
                };
                for (Promotion.Step step : Promotion.steps(group(), Node.options(first, data.raft()), announce)) {
                    step.run();
                }
            }
        } catch (StartException e) {
            throw EmbeddedDirectory.failure(e);
        }
        cluster.print(first, form, Map.of(), "In the service, replace EmbeddedWalnut.open(...) with:");
        if (first.tierStore().isPresent()) {
            spec.commandLine()
                    .getErr()
                    .println(
                            "walnut: the cluster copies archived records to a new folder packs/HISTORY/, and never deletes the old one."
                                    + " Keep that for as long as 'walnut cluster archive' lists it as inherited; the members' logs name both");
        }
        return ExitCode.OK;
    }

    private UUID group() throws IOException {
        List<UUID> groups = RaftDirectories.in(DataDirectory.raftIn(directory));
        if (groups.size() != 1) {
            throw new IOException(directory + (groups.isEmpty() ? " holds no logs" : " holds several groups")
                    + "; expected the directory that the service passes to EmbeddedWalnut.open");
        }
        return groups.getFirst();
    }
}
