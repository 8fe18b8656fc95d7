package io.walnut.cli.options;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.cli.output.Output;
import io.walnut.node.EmbeddedDirectory;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.PeerConfig;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.vote.RaftGroupKind;
import io.walnut.text.Secrets;
import io.walnut.text.ShellWord;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The cluster that {@code promote} or {@code restore} creates, and the configuration files of its members. A mixin. */
public final class NewCluster {
    private static final String LOOPBACK = "localhost";

    @Option(
            names = "--peers",
            required = true,
            paramLabel = "MEMBERS",
            description = "All members, as ID=HOST:PEER_PORT:CLIENT_PORT,... DIR becomes the first of them.")
    String peers;

    @Option(
            names = "--set",
            paramLabel = "KEY=VALUE",
            description = "A setting for all members, such as a raised limit. Can be repeated.")
    Map<String, String> settings = new LinkedHashMap<>();

    @Spec(Spec.Target.MIXEE)
    CommandSpec spec;

    /** Returns the configuration of the member that has the data. */
    public NodeConfig first(Path directory) {
        return first(directory, RaftGroupKind.newPromotedId().toString());
    }

    /** Returns the configuration of the member that has the data, with a given cluster id, such as one from an unfinished attempt. */
    public NodeConfig first(Path directory, String clusterId) {
        try {
            NodeConfig _ = embedded(directory); // refuses keys about identity and ports
            return firstMember(directory, clusterId);
        } catch (ConfigException | IllegalArgumentException e) {
            throw new ParameterException(
                    spec.commandLine(),
                    Secrets.hide(String.valueOf(e.getMessage()))
                            .replace("--set cluster.peers: ", "")
                            .replace("cluster.peers", "--peers"),
                    e);
        }
    }

    /** Returns the same settings for a node without ports. */
    public NodeConfig embedded(Path directory) throws ConfigException {
        Map<String, String> withoutPorts = new HashMap<>(settings);
        withoutPorts.keySet().removeIf(EmbeddedDirectory::guardsPorts);
        return EmbeddedDirectory.config(directory, withoutPorts);
    }

    /** Also checks the configuration of every other member, before anything is changed. */
    private NodeConfig firstMember(Path directory, String clusterId) throws ConfigException {
        List<PeerConfig> members = NodeConfig.parsePeers(peers);
        List<NodeConfig> configs = new ArrayList<>();
        for (PeerConfig member : members) {
            if (member.id().equals(RaftGroupKind.EMBEDDED_MEMBER)) {
                throw new IllegalArgumentException(
                        "--peers: the id 'embedded' is reserved; choose another, such as n1");
            }
            configs.add(NodeConfig.load(null, Map.of(), keys(directory, clusterId, members, member)));
        }
        return configs.getFirst();
    }

    private Map<String, String> keys(Path directory, String clusterId, List<PeerConfig> members, PeerConfig member) {
        Map<String, String> keys = new LinkedHashMap<>();
        keys.put("config.version", "2");
        keys.put("cluster.id", clusterId);
        keys.put("cluster.peers", peers);
        keys.put("node.id", member.id());
        boolean firstOnItsMachine = members.stream()
                .takeWhile(other -> !other.equals(member))
                .noneMatch(other -> machine(other).equals(machine(member)));
        keys.put("node.data-dir", directory + (firstOnItsMachine ? "" : "-" + member.id()));
        if (machine(member).equals(LOOPBACK)) {
            keys.put("node.bind-host", member.peer().host());
        } else if (!usesTls()) {
            keys.put("tls.allow-plaintext", "true");
        }
        keys.put("client.port", Integer.toString(member.client().port()));
        keys.put(
                "http.port",
                Integer.toString(Math.max(member.peer().port(), member.client().port()) + 1));
        keys.putAll(settings);
        // The files must also work in another working directory.
        for (String key : List.of("tier.location", "tier.encryption.key-file")) {
            keys.computeIfPresent(
                    key,
                    (_, path) -> path.matches("|none|~.*|.*:.*")
                            ? path
                            : Path.of(path).toAbsolutePath().toString());
        }
        return keys;
    }

    private boolean usesTls() {
        return Stream.of("tls.dir", "tls.ca", "tls.cert", "tls.key")
                .anyMatch(key -> !settings.getOrDefault(key, "none").equals("none"));
    }

    private static String machine(PeerConfig member) {
        String host = member.peer().host();
        return host.matches("127(\\.\\d+){3}|::1") ? LOOPBACK : host;
    }

    private static Path file(NodeConfig first, PeerConfig member) {
        return first.dataDir().resolve("walnut-" + member.id() + ".yaml");
    }

    public void writeFiles(NodeConfig first) throws IOException {
        for (PeerConfig member : first.peers()) {
            StringBuilder yaml = new StringBuilder(
                    "# Keep cluster.id: it tells empty members to wait for the first one's records.\n");
            keys(first.dataDir(), first.clusterId(), first.peers(), member)
                    .forEach((key, value) -> yaml.append(key)
                            .append(": ")
                            .append(Output.json(value))
                            .append('\n'));
            yaml.append("# The Kafka port is off. To serve Kafka clients, set a free port on every member:\n")
                    .append("# kafka.port: 7423\n");
            DurableFiles.replace(file(first, member), UTF_8.encode(yaml.toString()));
        }
    }

    /** Prints how to start and reach the cluster. {@code lead} introduces the call that connects to it. */
    public void print(NodeConfig first, OutputOption form, Map<String, Object> further, String lead) {
        PrintWriter out = spec.commandLine().getOut();
        String endpoints =
                first.peers().stream().map(member -> member.client().toString()).collect(Collectors.joining(","));
        List<String> files = first.peers().stream()
                .map(member -> file(first, member).toString())
                .toList();
        if (first.security().tls().isPresent() && first.security().accessFile().isEmpty()) {
            spec.commandLine()
                    .getErr()
                    .println(
                            "walnut: access.file is not set, so every client of the CA may do everything with logs, unless there are ACLs, and no client is revoked; add it to each file to restrict them");
        }
        if (first.security().exposed()) {
            spec.commandLine()
                    .getErr()
                    .println(
                            "walnut: the files set tls.allow-plaintext, so anyone who reaches a port can read, change or"
                                    + " delete any log; replace it with tls.dir to use TLS");
        }
        if (form.output() != Output.TABLE) {
            Map<String, Object> fields = new TreeMap<>(further);
            fields.putAll(Map.of(
                    "cluster", first.clusterId(), "node", first.nodeId(), "endpoints", endpoints, "files", files));
            out.println(Output.json(fields));
            return;
        }
        out.println(first.dataDir() + " is now member " + first.nodeId() + " of cluster " + first.clusterId() + ".");
        out.println("Start each member on its machine with its file, in any order:");
        files.forEach(file -> out.println("  walnut server --config " + ShellWord.of(file)));
        out.println(
                "For lasting use, move each file out of the data directory, for example to /etc/walnut/walnut.yaml.");
        out.println(lead);
        out.println(
                first.security().tls().isPresent()
                        ? "  Walnut.builder().endpoints(\"" + endpoints
                                + "\").tls(Tls.fromDirectory(certificates)).build()"
                        : "  Walnut.connect(\"" + endpoints + "\")");
    }
}
