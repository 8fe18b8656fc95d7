package io.walnut.cli.restore;

import io.walnut.cli.backup.DamagedBackupException;
import io.walnut.cli.backup.GracefulStop;
import io.walnut.cli.backup.PackCopies;
import io.walnut.cli.backup.Restore;
import io.walnut.cli.backup.RestorePoint;
import io.walnut.cli.options.NewCluster;
import io.walnut.cli.options.OutputOption;
import io.walnut.cli.output.ExitCode;
import io.walnut.node.DataDirectory;
import io.walnut.node.EmbeddedDirectory;
import io.walnut.node.Node;
import io.walnut.node.StartException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.vote.RaftGroupKind;
import io.walnut.node.security.OwnerOnly;
import io.walnut.node.task.CriticalSection;
import io.walnut.text.Printable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code walnut restore}: builds the first member of a new cluster from backups. */
@Command(
        name = "restore",
        mixinStandardHelpOptions = true,
        description = {
            "Create a new cluster of any size from a backup.",
            "DIR gets the data of the first member, and a configuration file for each member. The others start empty"
                    + " and copy the data. If the command is interrupted, run it again."
        })
public final class RestoreCommand implements Callable<Integer> {
    private static final String UNFINISHED = "restoring";

    /** Holds the new cluster's id, which names the folder of the packs that are already copied. It never exists beside a finished member. */
    private static final String ID_FILE = "restoring.id";

    @Mixin
    RestorePoint point;

    @Option(
            names = "--dir",
            required = true,
            paramLabel = "DIR",
            description = "New or empty data directory of the first member.")
    Path directory;

    @Option(
            names = "--allow-incomplete",
            description = "Restore everything but the packs that the backups lack, or that are damaged.")
    boolean allowIncomplete;

    @Mixin
    NewCluster cluster;

    @Mixin
    OutputOption form;

    @Spec
    CommandSpec spec;

    @Override
    public Integer call() throws IOException, InterruptedException {
        return GracefulStop.run(spec.commandLine().getErr(), this::run);
    }

    private int run() throws IOException, InterruptedException {
        directory = directory.toAbsolutePath().normalize();
        NodeConfig first = cluster.first(directory);
        requireEmpty();
        boolean existed = Files.exists(directory);
        long index;
        try (Restore restore = point.open();
                DataDirectory data = DataDirectory.open(directory)) {
            requireEmpty(); // again, now that the directory is locked
            if (Files.exists(directory.resolve(ID_FILE))) {
                first = cluster.first(directory, earlierId());
            }
            try {
                index = build(restore, first, data);
            } finally {
                cleanUp(existed);
            }
        } catch (StartException e) {
            throw EmbeddedDirectory.failure(e);
        } catch (DamagedBackupException e) {
            spec.commandLine()
                    .getErr()
                    .println(Printable.of("walnut: " + e.getMessage()
                            + "; nothing was restored. Find a good backup with 'walnut backup verify'"));
            return ExitCode.DAMAGED;
        }
        cluster.print(
                first,
                form,
                Map.of("index", index),
                "It has everything up to index " + index + ". Restart the clients with:");
        return ExitCode.OK;
    }

    /** A node finds the whole member or nothing, because the last step is a rename. */
    private long build(Restore restore, NodeConfig first, DataDirectory data) throws IOException, InterruptedException {
        Path scratch = directory.resolve(UNFINISHED);
        DurableFiles.deleteTree(scratch);
        Files.createDirectory(scratch, OwnerOnly.directory(scratch));
        Path raft = DataDirectory.raftIn(scratch);
        try (PackCopies packs = new PackCopies(
                first.tierStore(), first.groupId(), spec.commandLine().getErr())) {
            long index = buildResumably(restore, first, scratch, packs);
            OwnerOnly.restrictTree(raft);
            CriticalSection.run(() -> {
                cluster.writeFiles(first);
                Files.delete(directory.resolve(ID_FILE));
                DurableFiles.syncDirectory(directory);
                Files.move(raft, data.raft(), StandardCopyOption.ATOMIC_MOVE);
                DurableFiles.syncDirectory(directory);
            });
            return index;
        }
    }

    private long buildResumably(Restore restore, NodeConfig first, Path scratch, PackCopies packs)
            throws IOException, InterruptedException {
        Path idFile = directory.resolve(ID_FILE);
        boolean resumed = Files.exists(idFile);
        DurableFiles.replace(idFile, StandardCharsets.UTF_8.encode(first.clusterId()));
        packs.keep();
        if (resumed) {
            packs.resume();
        }
        try {
            return restore.into(Node.options(first, DataDirectory.raftIn(scratch)), scratch, packs, allowIncomplete);
        } catch (IOException | InterruptedException | RuntimeException e) {
            if (packs.writtenFolder().isPresent()) {
                spec.commandLine()
                        .getErr()
                        .println(Printable.of(
                                "walnut: the next restore with this --dir continues from the copied packs; to give up, delete "
                                        + directory + ", and "
                                        + packs.writtenFolder().get()));
            } else if (!resumed) {
                Files.delete(idFile);
            }
            throw e;
        }
    }

    private String earlierId() throws IOException {
        Path file = directory.resolve(ID_FILE);
        String id = Files.readString(file, StandardCharsets.ISO_8859_1);
        if (!id.matches("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
                || RaftGroupKind.of(UUID.fromString(id)) != RaftGroupKind.PROMOTED) {
            throw new IOException(
                    file + " does not hold the id of a restored cluster; delete it to start from nothing");
        }
        return id;
    }

    /** Deletes the temporary files. If that leaves the directory without data, also undoes its creation. */
    private void cleanUp(boolean keepDirectory) throws IOException {
        DurableFiles.deleteTree(directory.resolve(UNFINISHED));
        try (Stream<Path> files = Files.list(directory)) {
            if (!files.allMatch(file -> file.endsWith(DataDirectory.LOCK_FILE) || file.endsWith("lost+found"))) {
                return;
            }
        }
        Files.delete(directory.resolve(DataDirectory.LOCK_FILE));
        if (!keepDirectory) {
            Files.delete(directory);
        }
    }

    private void requireEmpty() throws IOException {
        if (!Files.isDirectory(directory)) {
            return;
        }
        String allowed = "node\\.lock|lost\\+found"
                + (Files.exists(directory.resolve("node.lock"))
                        ? "|" + UNFINISHED + "|(" + ID_FILE + "|walnut-.+\\.yaml)(\\.new)?"
                        : "");
        try (Stream<Path> files = Files.list(directory)) {
            if (!files.allMatch(file -> file.getFileName().toString().matches(allowed))) {
                throw new IOException(
                        directory + " is not empty, and a restore overwrites nothing; name a new directory");
            }
        }
    }
}
