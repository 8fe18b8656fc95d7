package io.walnut.cli.local;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code walnut down}: stops the cluster that {@code walnut up} has started. */
@Command(
        name = "down",
        mixinStandardHelpOptions = true,
        description = "Stop the cluster that 'up' has started. Its data is kept unless --delete is given.")
public final class DownCommand implements Callable<Integer> {
    @Option(
            names = "--dir",
            paramLabel = "DIRECTORY",
            defaultValue = UpCommand.DEFAULT_DIRECTORY,
            description = "Directory of the cluster (default: ${DEFAULT-VALUE}).")
    Path directory = Path.of(UpCommand.DEFAULT_DIRECTORY);

    @Option(
            names = "--delete",
            description = "Delete the cluster and all its data. Other files in its directory are kept.")
    boolean delete;

    @Spec
    CommandSpec spec;

    @Override
    public Integer call() throws Exception {
        PrintWriter out = spec.commandLine().getOut();
        try (LocalCluster cluster = LocalCluster.open(directory, LocalCluster.DEFAULT_HEAP)) {
            int running = cluster.countRunning();
            List<String> killed = cluster.stop();
            out.println(
                    running == 0
                            ? "no node was running"
                            : "stopped " + running + (running == 1 ? " node" : " nodes")
                                    + (killed.isEmpty() ? "" : "; had to kill " + String.join(", ", killed)));
            for (NodeLayout node : cluster.nodes()) {
                if (cluster.dataInUse(node.id())) {
                    out.flush();
                    throw new IOException(
                            "node " + node.id() + " is still running: a server that was not started by 'up' uses "
                                    + node.dataDirectory() + "; stop it where it was started");
                }
            }
            if (delete) {
                List<Path> left = cluster.delete();
                out.println(
                        left.isEmpty()
                                ? "deleted " + cluster.directory()
                                : "deleted the nodes in " + cluster.directory()
                                        + "; other files are left there: "
                                        + left.stream()
                                                .map(path -> path.getFileName().toString())
                                                .collect(Collectors.joining(", ")));
            }
        }
        return 0;
    }
}
