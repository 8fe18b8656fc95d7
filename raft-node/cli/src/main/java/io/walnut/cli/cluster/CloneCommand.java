package io.walnut.cli.cluster;

import io.walnut.cli.backup.GracefulStop;
import io.walnut.cli.backup.PackCopies;
import io.walnut.cli.backup.SnapshotSources;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.cli.local.ThrowawayCluster;
import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.grpc.admin.RemoteSnapshot;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.bootstrap.RestoredMember;
import io.walnut.node.raft.snapshot.Parallel;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.node.raft.vote.RaftGroupKind;
import io.walnut.node.security.OwnerOnly;
import io.walnut.text.BooleanText;
import io.walnut.text.ShellWord;
import io.walnut.wal.WalIoException;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut cluster clone}: a local cluster whose members all begin with hard links to the segments of a running node. */
@Command(
        name = "clone",
        mixinStandardHelpOptions = true,
        description = {
            "Copy a running cluster into a local one, for example to rehearse an upgrade.",
            "Run it on the machine of a node, as the node's user. The copy is made of hard links, and changes to it"
                    + " do not affect the original. Start it with 'walnut up --dir DIR'."
        })
public final class CloneCommand implements Callable<Integer> {
    /** Only the entry with the members is written, and preparing a segment of the usual size would take most of the time. */
    private static final int SMALL_BYTES = 64 << 10;

    private static final String TIER_LOCATION = "tier.location";
    private static final String UNFINISHED = "cloning";

    private final Terminal terminal;
    private final BiFunction<NodeConfig, Path, RaftOptions> options;

    @Parameters(paramLabel = "DIR", description = "A new directory on the file system of the node's data.")
    Path directory;

    @Option(
            names = "--nodes",
            paramLabel = "COUNT",
            defaultValue = "3",
            description = "Number of nodes, 1 to 9 (default: ${DEFAULT-VALUE}).")
    int nodes;

    @Option(
            names = "--port",
            paramLabel = "PORT",
            defaultValue = "0",
            description = "Client port of the first node, as for 'up' (default: free ports).")
    int port;

    @Option(
            names = "--set",
            paramLabel = "KEY=VALUE",
            description = "A setting for all nodes, such as a raised limit. Can be repeated.")
    Map<String, String> settings = new LinkedHashMap<>();

    @Mixin
    ClientOptions client;

    @Mixin
    SnapshotSources sources;

    @Spec
    CommandSpec spec;

    /** @param options gives the options with which a node starts its member in a directory */
    public CloneCommand(Terminal terminal, BiFunction<NodeConfig, Path, RaftOptions> options) {
        this.terminal = terminal;
        this.options = options;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        return GracefulStop.run(spec.commandLine().getErr(), this::run);
    }

    private int run() throws IOException, InterruptedException {
        directory = directory.toAbsolutePath().normalize();
        LocalCluster.Settings cluster = cluster();
        if (Files.exists(directory, LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException(directory + " exists; name a new directory");
        }
        Map<String, @Nullable Object> result;
        try (Walnut walnut = client.connect(terminal)) {
            result = sources.withSnapshot(walnut, client.endpoints, "", false, snapshot -> create(snapshot, cluster));
        }
        client.output().print(terminal, result);
        return ExitCode.OK;
    }

    private LocalCluster.Settings cluster() {
        ThrowawayCluster.checkPort(spec, port);
        try {
            var cluster = LocalCluster.Settings.ofNodes(nodes)
                    .firstPort(port)
                    .kafka()
                    .with("cluster.id", RaftGroupKind.newPromotedId().toString());
            for (Map.Entry<String, String> setting : settings.entrySet()) {
                if (setting.getKey().matches("(node|cluster|client|peer|http|kafka\\.(port|address|external))\\b.*")) {
                    throw new IllegalArgumentException(setting.getKey()
                            + " cannot be set: a clone has its own identity, and --port sets its ports");
                }
                cluster = cluster.with(setting.getKey(), setting.getValue());
            }
            return cluster;
        } catch (IllegalArgumentException e) {
            throw new ParameterException(spec.commandLine(), String.valueOf(e.getMessage()), e);
        }
    }

    private Map<String, @Nullable Object> create(RemoteSnapshot snapshot, LocalCluster.Settings wanted)
            throws IOException, InterruptedException {
        long begin = System.nanoTime();
        Files.createDirectories(directory.getParent());
        Files.createDirectory(directory, OwnerOnly.directory(directory));
        try {
            // Without TLS, every user of this machine could read what the original protects.
            LocalCluster.Settings chosen = snapshot.nodeUsesTls() ? wanted.tls(directory) : wanted;
            Path tier = directory.resolve("tier");
            boolean localTier = snapshot.nodeIsTiered() && !settings.containsKey(TIER_LOCATION);
            if (localTier) {
                chosen = chosen.with(TIER_LOCATION, tier.toString());
            }
            List<NodeLayout> cluster = LocalCluster.write(directory, chosen);
            if (localTier) {
                Files.createDirectory(tier);
            }
            requireLinkable(snapshot);
            List<Pack> packs = Parallel.map(cluster, node -> fill(node, snapshot.directory()))
                    .getFirst();
            if (!sharesPacks()) {
                NodeConfig first = config(cluster.getFirst());
                try (PackCopies copies = new PackCopies(
                        first.tierStore(), first.groupId(), spec.commandLine().getErr())) {
                    copies.copy(packs, snapshot::download);
                    copies.keep();
                }
            }
            for (NodeLayout node : cluster) {
                Files.move(
                        node.dataDirectory().resolve(UNFINISHED),
                        node.dataDirectory().resolve("raft"),
                        StandardCopyOption.ATOMIC_MOVE);
                DurableFiles.syncDirectory(node.dataDirectory());
            }
            Map<String, @Nullable Object> result = new LinkedHashMap<>();
            result.put("node", snapshot.node());
            result.put("index", snapshot.index());
            result.put("took_ms", (System.nanoTime() - begin) / 1_000_000);
            result.put("endpoints", cluster.stream().map(NodeLayout::endpoint).collect(Collectors.joining(",")));
            result.put("start", "walnut up --dir " + ShellWord.of(directory));
            return result;
        } catch (IOException | InterruptedException | RuntimeException | Error e) {
            DurableFiles.deleteTree(directory);
            throw e;
        }
    }

    /** The WAL would silently copy what it cannot link. */
    private void requireLinkable(RemoteSnapshot snapshot) throws IOException {
        try {
            Files.delete(Files.createLink(
                    directory.resolve("probe"), snapshot.directory().resolve(SnapshotImage.FILE_NAME)));
        } catch (FileSystemException e) {
            throw new WalIoException(
                    "cannot link the files of node " + snapshot.node() + " (" + e.getMessage()
                            + "); run this on its machine and file system as its user, or use 'walnut backup'",
                    e);
        }
    }

    /** Returns whether the user wants the clone to read the packs of the original in place. */
    private boolean sharesPacks() {
        return settings.containsKey(TIER_LOCATION)
                && !BooleanText.parse(settings.getOrDefault("tier.copy-inherited", ""))
                        .orElse(true);
    }

    private NodeConfig config(NodeLayout node) {
        try {
            return NodeConfig.load(node.directory().resolve("walnut.yaml"), Map.of(), Map.of());
        } catch (ConfigException e) {
            throw new ParameterException(spec.commandLine(), String.valueOf(e.getMessage()), e);
        }
    }

    /** Builds a member where its node does not find it yet, and returns the packs that it needs. */
    private List<Pack> fill(NodeLayout node, Path snapshot) throws IOException {
        try (RestoredMember member = new RestoredMember(
                options.apply(config(node), node.dataDirectory().resolve(UNFINISHED))
                        .withMaxEntryBytes(SMALL_BYTES)
                        .withSegmentBytes(SMALL_BYTES))) {
            member.load(snapshot);
            List<Pack> packs = member.neededPacks();
            if (!sharesPacks()) {
                member.adoptPacks();
            }
            member.finish();
            return packs;
        }
    }
}
