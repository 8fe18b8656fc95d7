package io.walnut.node;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.cli.ExitCode;
import io.walnut.cli.Output;
import io.walnut.cli.OutputOption;
import io.walnut.client.Walnut;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.PeerConfig;
import io.walnut.node.raft.GroupDirectories;
import io.walnut.node.raft.Promotion;
import io.walnut.node.raft.vote.DurableFiles;
import io.walnut.node.raft.vote.GroupKind;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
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
final class PromoteCommand implements Callable<Integer> {
    @Parameters(paramLabel = "DIR", description = "Directory that the service has opened with EmbeddedWalnut.")
    Path directory;

    @Option(
            names = "--peers",
            required = true,
            paramLabel = "MEMBERS",
            description =
                    "All members, as ID=HOST:PEER_PORT:CLIENT_PORT,... DIR becomes the first of them. Members cannot be added later.")
    String peers;

    @Option(
            names = "--set",
            paramLabel = "KEY=VALUE",
            description = "A setting for all members, such as a limit that the service has raised. Can be repeated.")
    Map<String, String> settings = new LinkedHashMap<>();

    @Mixin
    OutputOption form;

    @Spec
    CommandSpec spec;

    @Override
    public Integer call() throws IOException {
        directory = directory.toAbsolutePath().normalize();
        NodeConfig embedded;
        NodeConfig first;
        try {
            Map<String, String> withoutPorts = new HashMap<>(settings);
            withoutPorts.keySet().removeIf(EmbeddedWalnut::guardsPorts);
            embedded = EmbeddedWalnut.config(directory, withoutPorts);
            first = firstMember();
        } catch (ConfigException | IllegalArgumentException e) {
            throw new ParameterException(
                    spec.commandLine(),
                    String.valueOf(e.getMessage())
                            .replace("--set cluster.peers: ", "")
                            .replace("cluster.peers", "--peers"),
                    e);
        }
        try {
            EmbeddedWalnut.refuseEngineDirectory(directory);
            if (group().equals(GroupKind.EMBEDDED_ID)) {
                // Recovers from a crash, and refuses whatever a node would refuse, while there is still a way back.
                Node.embed(embedded, Walnut.builder()).close();
            }
            try (DataDirectory data = DataDirectory.open(directory)) {
                for (Promotion.Step step :
                        Promotion.steps(group(), Node.options(first, data.raft()), () -> writeFiles(first))) {
                    step.run();
                }
            }
        } catch (StartException e) {
            throw EmbeddedWalnut.failure(e);
        }
        print(first);
        return ExitCode.OK;
    }

    private UUID group() throws IOException {
        List<UUID> groups = GroupDirectories.in(DataDirectory.raftIn(directory));
        if (groups.size() != 1) {
            throw new IOException(directory + (groups.isEmpty() ? " holds no logs" : " holds several groups")
                    + "; expected the directory that the service passes to EmbeddedWalnut.open");
        }
        return groups.getFirst();
    }

    /** Also checks the configuration of every other member, before anything is changed. */
    private NodeConfig firstMember() throws ConfigException {
        String clusterId = GroupKind.newPromotedId().toString();
        List<PeerConfig> members = NodeConfig.parsePeers(peers);
        List<NodeConfig> configs = new ArrayList<>();
        for (PeerConfig member : members) {
            if (member.id().equals(GroupKind.EMBEDDED_MEMBER)) {
                throw new IllegalArgumentException(
                        "--peers: the id 'embedded' is reserved; choose another, such as n1");
            }
            configs.add(NodeConfig.load(null, Map.of(), keys(clusterId, members, member)));
        }
        return configs.getFirst();
    }

    private Map<String, String> keys(String clusterId, List<PeerConfig> members, PeerConfig member) {
        Map<String, String> keys = new LinkedHashMap<>();
        keys.put("cluster.id", clusterId);
        keys.put("cluster.peers", peers);
        keys.put("node.id", member.id());
        keys.put("node.data-dir", directory + (member.equals(members.getFirst()) ? "" : "-" + member.id()));
        if (member.peer().host().matches("localhost|127(\\.\\d+){3}|::1")) {
            keys.put("node.bind-host", member.peer().host());
        }
        keys.put("client.port", Integer.toString(member.client().port()));
        keys.put(
                "http.port",
                Integer.toString(Math.max(member.peer().port(), member.client().port()) + 1));
        keys.putAll(settings);
        return keys;
    }

    private Path file(PeerConfig member) {
        return directory.resolve("walnut-" + member.id() + ".yaml");
    }

    private void writeFiles(NodeConfig first) throws IOException {
        for (PeerConfig member : first.peers()) {
            StringBuilder yaml =
                    new StringBuilder("# Keep cluster.id: it tells empty members to wait for the promoted records.\n");
            keys(first.clusterId(), first.peers(), member)
                    .forEach((key, value) -> yaml.append(key)
                            .append(": ")
                            .append(Output.json(value))
                            .append('\n'));
            DurableFiles.replace(file(member), UTF_8.encode(yaml.toString()));
        }
    }

    private void print(NodeConfig first) {
        PrintWriter out = spec.commandLine().getOut();
        String endpoints =
                first.peers().stream().map(member -> member.client().toString()).collect(Collectors.joining(","));
        List<String> files =
                first.peers().stream().map(member -> file(member).toString()).toList();
        if (form.output() != Output.TABLE) {
            out.println(Output.json(new TreeMap<>(Map.of(
                    "cluster", first.clusterId(), "node", first.nodeId(), "endpoints", endpoints, "files", files))));
            return;
        }
        out.println(directory + " is now member " + first.nodeId() + " of cluster " + first.clusterId() + ".");
        out.println("Start each member on its machine with its file, in any order:");
        files.forEach(file -> out.println("  walnut server --config " + file));
        out.println("In the service, replace EmbeddedWalnut.open(...) with:");
        out.println("  Walnut.connect(\"" + endpoints + "\")");
    }
}
