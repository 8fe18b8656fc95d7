package io.walnut.cli.backup;

import com.google.common.collect.Collections2;
import io.walnut.cli.config.ConfigCommand;
import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.grpc.admin.RemoteSnapshot;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.objects.ObjectStores;
import io.walnut.node.objects.ThrottleWait;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.text.Secrets;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;

/** {@code walnut backup restore-packs}. */
@Command(
        name = "restore-packs",
        mixinStandardHelpOptions = true,
        description = {
            "Put lost or damaged packs of a running cluster back from backups.",
            "Run it as the node's user, with a node's configuration. Exits with 7 if no backup has such a pack."
        })
final class RestorePacksCommand extends BackupCommand.OnArchive {
    @Parameters(
            index = "1..*",
            paramLabel = "PACK",
            description = "The packs to check, as 'walnut cluster damage' names them (default: all).")
    List<String> names = new ArrayList<>();

    @Mixin
    ConfigCommand.Sources config;

    @Mixin
    ClientOptions client;

    @Mixin
    SnapshotSources sources;

    @Override
    int run(Archive archive, Terminal terminal) throws IOException, InterruptedException {
        NodeConfig own = nodeConfig();
        ObjectStoreConfig location = own.tierStore()
                .orElseThrow(() -> new ParameterException(
                        spec.commandLine(), "tier.location is not set; pass a node's file with --config"));
        var _ = archive.find(null);
        BackupPacks copies = new BackupPacks(archive, List.of());
        List<Map<String, @Nullable Object>> rows = new ArrayList<>();
        try (Walnut walnut = client.connect(terminal);
                ObjectStore store = ObjectStores.open(location, ThrottleWait.TEN_MINUTES)) {
            store.requireExists();
            int code = sources.withSnapshot(walnut, client.endpoints, "", false, node -> {
                if (!node.cluster().equals(own.clusterId())) {
                    throw new IOException(
                            "the configuration is for the cluster '" + own.clusterId() + "', but node " + node.node()
                                    + " belongs to '" + node.cluster() + "'; pass that node's file with --config");
                }
                if (node.nodeEncryptsArchive() != location.keyFile().isPresent()) {
                    throw new IOException("only one of node " + node.node()
                            + " and this command has a tier.encryption.key-file; pass the node's file with --config");
                }
                boolean complete = true;
                for (Pack pack : chosenPacks(node)) {
                    if (isDamaged(pack, node)) {
                        boolean restored = putBack(pack, copies, store, node);
                        rows.add(new TreeMap<>(Map.of("pack", pack.name(), "state", restored ? "restored" : "lost")));
                        complete &= restored;
                    }
                }
                return complete ? ExitCode.OK : ExitCode.DAMAGED;
            });
            client.output().print(terminal, List.of("pack", "state"), rows);
            return code;
        }
    }

    private NodeConfig nodeConfig() {
        try {
            return config.load().config();
        } catch (ConfigException e) {
            throw new ParameterException(spec.commandLine(), Secrets.hide(String.valueOf(e.getMessage())), e);
        }
    }

    /** The running cluster says which packs it needs, because a backup also has packs that were deleted on purpose. */
    private Collection<Pack> chosenPacks(RemoteSnapshot node) throws IOException, InterruptedException {
        Path image = Files.createTempFile("walnut-backup-", null);
        try {
            node.download(0, image);
            Collection<Pack> needed = Collections2.transform(
                    Collections2.filter(SnapshotImage.packs(image), usage -> !usage.isUnused()), PackUsage::pack);
            return names.isEmpty()
                    ? needed
                    : names.stream().map(name -> named(name, needed)).toList();
        } finally {
            Files.delete(image);
        }
    }

    private Pack named(String name, Collection<Pack> needed) {
        Optional<PackId> id = PackId.parse(name.substring(name.lastIndexOf('/') + 1));
        return needed.stream()
                .filter(pack -> id.equals(Optional.of(pack.id())))
                .findAny()
                .orElseThrow(() -> new ParameterException(
                        spec.commandLine(), "the cluster needs no pack '" + name + "'; see 'walnut cluster damage'"));
    }

    private static boolean isDamaged(Pack pack, RemoteSnapshot node) throws IOException {
        try {
            return node.downloadIfIntact(pack, List.of()).isEmpty();
        } catch (RemoteSnapshot.PackReleasedException e) {
            return false;
        }
    }

    private static boolean putBack(Pack pack, BackupPacks copies, ObjectStore store, RemoteSnapshot node)
            throws IOException, InterruptedException {
        Optional<byte[]> content = copies.readIfIntact(pack);
        if (content.isPresent()) {
            store.put(pack.name(), content.get());
            if (isDamaged(pack, node)) {
                throw new IOException("wrote " + pack.name() + " to " + store + ", but node " + node.node()
                        + " still cannot read it; check that both have the same tier.location");
            }
        }
        return content.isPresent();
    }
}
