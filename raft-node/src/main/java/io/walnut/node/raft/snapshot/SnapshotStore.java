package io.walnut.node.raft.snapshot;

import io.walnut.node.raft.log.EntryBytes;
import io.walnut.node.raft.log.SnapshotSource;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.node.raft.vote.DurableFiles;
import io.walnut.wal.Checkpoint;
import io.walnut.wal.Wal;
import java.io.File;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.SnapshotRetentionPolicy;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores a member's snapshots in its group directory:
 *
 * <pre>
 *   snapshots/TERM-INDEX/image        the state ({@link SnapshotImage})
 *   snapshots/TERM-INDEX/*.seg        hard links to the WAL segments that the snapshot needs
 *   building/                         a snapshot being taken
 *   incoming/snapshot-REQUEST/...     a snapshot being received; Ratis writes here
 *   replaced/                         the old snapshots during an installation
 * </pre>
 *
 * <p>To install a snapshot, Ratis renames {@code incoming/snapshot-REQUEST} to {@code snapshots} and deletes the old directory,
 * all without a sync. {@link #beforeInstall} therefore first makes the received files durable and moves the old directory aside,
 * and {@link #installed} deletes it only after the WAL has adopted the new segments. A crash at any point leaves at least one
 * valid snapshot, which {@link #open} finds. See ADR 7.
 *
 * <p>Thread-safe. Taking, installing and cleaning up snapshots exclude each other.
 */
public final class SnapshotStore implements StateMachineStorage, SnapshotSource {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotStore.class);

    private record Snapshot(Path directory, SnapshotImage image, Info info) {
        static Snapshot of(Path directory, SnapshotImage image) {
            List<FileInfo> files = new ArrayList<>();
            files.add(new FileInfo(directory.resolve(SnapshotImage.FILE_NAME).toAbsolutePath(), null));
            image.segments()
                    .forEach(name ->
                            files.add(new FileInfo(directory.resolve(name).toAbsolutePath(), null)));
            // Without the state, which may be large and is read again when the member starts from it.
            SnapshotImage head = new SnapshotImage(
                    image.term(),
                    image.index(),
                    image.neededLsn(),
                    image.configuration(),
                    image.segments(),
                    ByteBuffer.allocate(0));
            return new Snapshot(
                    directory, head, new Info(TermIndex.valueOf(image.term(), image.index()), List.copyOf(files)));
        }

        long index() {
            return image.index();
        }
    }

    private record Info(TermIndex termIndex, List<FileInfo> files) implements SnapshotInfo {
        @Override
        public TermIndex getTermIndex() {
            return termIndex;
        }

        @Override
        public List<FileInfo> getFiles() {
            return files;
        }
    }

    private final Path group;
    private final Path snapshots;
    private final Path building;
    private final Path incoming;
    private final Path replaced;

    /** Valid snapshots, newest first. */
    private volatile List<Snapshot> valid = List.of();

    /** Damaged snapshots, which are deleted once there is a valid one. Guarded by this. */
    private List<Path> unusable = List.of();

    /** Completes when the log continues from the latest installed snapshot. */
    private volatile CompletableFuture<@Nullable Void> takenOver = CompletableFuture.completedFuture(null);

    /** Creates a store that must be opened before use. Ratis gets a reference to it earlier. */
    public SnapshotStore(Path group) {
        this.group = group;
        this.snapshots = group.resolve("snapshots");
        this.building = group.resolve("building");
        this.incoming = group.resolve("incoming");
        this.replaced = group.resolve("replaced");
    }

    /** Finds the valid snapshots, and deletes unfinished ones that a crash has left. */
    public synchronized void open() throws IOException {
        DurableFiles.deleteTree(building);
        DurableFiles.deleteTree(incoming);
        for (Path directory : subdirectories(group)) {
            // Ratis moves the old directory here during an installation, and a crash may keep it from deleting it.
            if (directory.getFileName().toString().startsWith("snapshots.")) {
                DurableFiles.deleteTree(directory);
            }
        }
        Files.createDirectories(snapshots);
        restoreReplaced();
        rescan();
    }

    /** Restores the old snapshots after a crash during an installation. They are still valid, and may be the only ones. */
    private void restoreReplaced() throws IOException {
        for (Path directory : subdirectories(replaced)) {
            Path back = snapshots.resolve(directory.getFileName());
            if (!Files.exists(back)) {
                Files.move(directory, back, StandardCopyOption.ATOMIC_MOVE);
            }
        }
        DurableFiles.deleteTree(replaced);
        DurableFiles.syncDirectory(snapshots);
        DurableFiles.syncDirectory(group);
    }

    private void rescan() throws IOException {
        List<Snapshot> found = new ArrayList<>();
        List<Path> damaged = new ArrayList<>();
        for (Path directory : subdirectories(snapshots)) {
            try {
                found.add(Snapshot.of(directory, SnapshotImage.read(directory.resolve(SnapshotImage.FILE_NAME))));
            } catch (IOException e) {
                LOG.warn("snapshot={} is not usable and is passed over", directory, e);
                damaged.add(directory);
            }
        }
        found.sort(Comparator.comparingLong(Snapshot::index).reversed());
        valid = List.copyOf(found);
        unusable = List.copyOf(damaged);
    }

    /**
     * Takes a snapshot of the state at {@code at}. The WAL must durably have everything up to there. On return, the snapshot is
     * durable and the latest one.
     *
     * @param configuration the serialized configuration entry in force, or empty if there is none
     */
    public synchronized void take(TermIndex at, ByteBuffer configuration, ReplicatedState state, Wal wal)
            throws IOException {
        // A newer one may have been installed while this call waited for the lock.
        if (latest().filter(latest -> latest.getIndex() >= at.getIndex()).isPresent()) {
            return;
        }
        try {
            build(at, configuration, state, wal);
        } finally {
            // After a failure, the links would keep the disk space of segments that the log may have deleted.
            DurableFiles.deleteTree(building);
        }
    }

    private void build(TermIndex at, ByteBuffer configuration, ReplicatedState state, Wal wal) throws IOException {
        Path target = snapshots.resolve(at.getTerm() + "-" + at.getIndex());
        DurableFiles.deleteTree(target);
        Files.createDirectories(building);
        Checkpoint checkpoint = wal.checkpoint(building);
        long floor = Math.min(at.getIndex(), state.neededLsn());
        List<String> segments = new ArrayList<>();
        for (Checkpoint.CheckpointSegment segment : checkpoint.segments()) {
            if (segment.baseLsn() <= at.getIndex() && segment.endLsn() > floor) {
                segments.add(segment.path().getFileName().toString());
            } else {
                // The link would keep the disk space of a segment that is about to be trimmed.
                Files.delete(segment.path());
            }
        }
        SnapshotImage head = new SnapshotImage(
                at.getTerm(), at.getIndex(), state.neededLsn(), configuration, segments, ByteBuffer.allocate(0));
        SnapshotImage.write(building.resolve(SnapshotImage.FILE_NAME), head, state);
        DurableFiles.syncDirectory(building);
        Files.createDirectories(snapshots);
        Files.move(building, target, StandardCopyOption.ATOMIC_MOVE);
        DurableFiles.syncDirectory(snapshots);
        DurableFiles.syncDirectory(group);
        List<Snapshot> fresh = new ArrayList<>(valid);
        fresh.addFirst(Snapshot.of(target, head));
        valid = List.copyOf(fresh);
        unusable =
                unusable.stream().filter(directory -> !directory.equals(target)).toList();
    }

    /** Reads the latest snapshot, including its state. */
    public synchronized Optional<SnapshotImage> readLatest() throws IOException {
        return valid.isEmpty()
                ? Optional.empty()
                : Optional.of(SnapshotImage.read(valid.getFirst().directory.resolve(SnapshotImage.FILE_NAME)));
    }

    /**
     * Makes a completely received snapshot durable and moves the old ones aside. To be called right before Ratis moves the new
     * one into place. If Ratis does not get that far, this is called again for the next attempt, and keeps the old snapshots,
     * which are then the only valid ones.
     */
    public synchronized void beforeInstall() throws IOException {
        if (Files.exists(incoming)) {
            DurableFiles.syncTree(incoming);
        }
        if (takenOver.isDone()) {
            takenOver = new CompletableFuture<>();
        }
        if (Files.exists(snapshots)) {
            DurableFiles.deleteTree(replaced);
            Files.move(snapshots, replaced, StandardCopyOption.ATOMIC_MOVE);
            unusable = List.of(); // the installed snapshot may have the same name as a damaged one
        }
        DurableFiles.syncDirectory(group);
    }

    @Override
    public synchronized void afterInstall() throws IOException {
        DurableFiles.syncTree(snapshots);
        DurableFiles.syncDirectory(group);
        rescan();
    }

    @Override
    public synchronized void adoptInto(Wal wal) throws IOException {
        Snapshot latest = valid.getFirst();
        DurableFiles.syncTree(snapshots);
        DurableFiles.syncDirectory(group);
        wal.adopt(
                latest.image.segments().stream().map(latest.directory::resolve).toList(), latest.index() + 1);
        LOG.info(
                "snapshot={}: the log has adopted its {} segments",
                latest.directory,
                latest.image.segments().size());
    }

    @Override
    public void installed(@Nullable Throwable failure) {
        if (failure != null) {
            takenOver.completeExceptionally(failure);
            return;
        }
        try {
            synchronized (this) {
                DurableFiles.deleteTree(replaced);
                DurableFiles.deleteTree(incoming);
            }
            takenOver.complete(null);
        } catch (IOException e) {
            takenOver.completeExceptionally(e);
        }
    }

    /**
     * Waits until the log continues from the installed snapshot, which it reports with {@link #installed}.
     *
     * @throws IOException if the log cannot continue from it
     */
    public void awaitInstalled() throws IOException {
        try {
            takenOver.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while the log was adopting the installed snapshot");
        } catch (ExecutionException e) {
            throw new IOException("the log could not adopt the installed snapshot", e.getCause());
        }
    }

    @Override
    public Optional<TermIndex> latest() {
        return valid.stream().findFirst().map(snapshot -> snapshot.info.termIndex);
    }

    @Override
    public Optional<LogEntryProto> configuration() throws IOException {
        ByteBuffer bytes = valid.isEmpty()
                ? ByteBuffer.allocate(0)
                : valid.getFirst().image.configuration();
        return bytes.hasRemaining() ? Optional.of(EntryBytes.decode(bytes)) : Optional.empty();
    }

    @Override
    public long trimFloor() {
        return valid.stream()
                .mapToLong(snapshot -> Math.min(snapshot.index(), snapshot.image.neededLsn()))
                .min()
                .orElse(0);
    }

    @Override
    public void init(RaftStorage storage) {
        // Nothing to do: the store is opened before Ratis starts.
    }

    @Override
    public void format() {
        // Ratis formats its own files. If the directory has a log of ours, VoteStore then refuses to start.
    }

    @Override
    public @Nullable SnapshotInfo getLatestSnapshot() {
        List<Snapshot> now = valid;
        return now.isEmpty() ? null : now.getFirst().info;
    }

    @Override
    public void cleanupOldSnapshots(SnapshotRetentionPolicy policy) throws IOException {
        keepNewest(Math.max(1, policy.getNumSnapshotsRetained()));
    }

    /** Deletes all snapshots except the latest. */
    public void keepLatest() throws IOException {
        keepNewest(1);
    }

    private synchronized void keepNewest(int keep) throws IOException {
        List<Snapshot> old = valid.stream().skip(keep).toList();
        valid = valid.stream().limit(keep).toList();
        for (Snapshot snapshot : old) {
            DurableFiles.deleteTree(snapshot.directory);
        }
        if (!valid.isEmpty()) {
            for (Path directory : unusable) {
                DurableFiles.deleteTree(directory);
            }
            unusable = List.of();
        }
    }

    @Override
    public File getSnapshotDir() {
        return snapshots.toFile();
    }

    @Override
    public File getTmpDir() {
        return incoming.toFile();
    }

    private static List<Path> subdirectories(Path directory) throws IOException {
        if (!Files.exists(directory)) {
            return List.of();
        }
        try (Stream<Path> paths = Files.list(directory)) {
            return paths.filter(Files::isDirectory).toList();
        }
    }
}
