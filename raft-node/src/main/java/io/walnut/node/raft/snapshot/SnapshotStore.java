package io.walnut.node.raft.snapshot;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.node.raft.storage.DroppedSegments;
import io.walnut.node.raft.storage.SnapshotSource;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.Storage;
import io.walnut.wal.logs.machine.IndexMaintenance;
import io.walnut.wal.tool.SegmentFile;
import java.io.File;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.SnapshotRetentionPolicy;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores a member's snapshots in its Raft group directory:
 *
 * <pre>
 *   snapshots/TERM-INDEX/image        the state ({@link SnapshotImage})
 *   snapshots/TERM-INDEX/*.seg        hard links to the WAL segments that the snapshot needs
 *   snapshots/TERM-INDEX/*.batches    hard links to the index files that the state names; also *.logs
 *   building/                         a snapshot being taken; in between, links for the next one ({@link ReusedLinks})
 *   incoming/snapshot-REQUEST/...     a snapshot being received; Ratis writes here
 *   received/                         its files while they arrive ({@link SnapshotReceiver})
 *   replaced/                         the old snapshots during an installation
 *   discarded/                        what an installation has made useless, until it is deleted
 *   sending/REQUEST/                  a snapshot being sent ({@link SnapshotSend})
 *   held/                             snapshots that backups read ({@link HeldSnapshots})
 * </pre>
 *
 * <p>To install a snapshot, Ratis renames {@code incoming/snapshot-REQUEST} to {@code snapshots} and deletes the old directory,
 * all without a sync. {@link #beforeInstall} therefore first makes the received files durable and moves the old directory aside,
 * and {@link #installed} discards it only after the WAL has adopted the new segments. A crash at any point leaves at least one
 * valid snapshot, which {@link #open} finds. See ADR 7.
 *
 * <p>Thread-safe. Taking, installing and cleaning up snapshots exclude each other.
 */
public final class SnapshotStore implements StateMachineStorage, SnapshotSource {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotStore.class);

    private final Path group;
    private final Path snapshots;
    private final Path building;
    private final Path incoming;
    private final Path replaced;
    private final Path discarded;
    private final SnapshotReceiver receiver;
    private final HeldSnapshots held;
    private final DroppedSegments dropped;
    private final AtomicBoolean outdated = new AtomicBoolean();
    private final AtomicReference<@Nullable String> suspectedIndexFile = new AtomicReference<>();
    private volatile Consumer<OptionalLong> onSuspect = _ -> {};
    private volatile LongSupplier keptForBackups = () -> Long.MAX_VALUE;

    /** Whether the receiver has verified the snapshot that was installed last. Guarded by this. */
    private boolean verified;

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
        this.discarded = group.resolve("discarded");
        this.receiver = new SnapshotReceiver(group.resolve("received"), incoming, System::nanoTime);
        this.dropped = new DroppedSegments(group);
        this.held = new HeldSnapshots(group.resolve("held"), System::nanoTime);
    }

    public SnapshotReceiver receiver() {
        return receiver;
    }

    public HeldSnapshots held() {
        return held;
    }

    /** Notes that snapshots link to files which are damaged, or which the WAL has replaced. The next one replaces them all. */
    public void outdate() {
        outdated.set(true);
    }

    /** Notes that a copy of a snapshot was damaged. The cause may be in the snapshot, or in the WAL as well. */
    public void suspect() {
        suspect(OptionalLong.empty());
    }

    /** Like {@link #suspect()}, for a known file of a snapshot. */
    public void suspectFile(Path file) {
        String name = String.valueOf(file.getFileName());
        if (IndexMaintenance.isFileName(name)) {
            suspectedIndexFile.set(name);
        }
        try {
            suspect(OptionalLong.of(SegmentFile.range(file).from()));
        } catch (IOException e) {
            suspect(); // it is the image or an index file, or its header or trailer is damaged
        }
    }

    /** Returns the name of the index file that {@link #suspectFile} was last given, once. */
    public Optional<String> takeSuspectedIndexFile() {
        return Optional.ofNullable(suspectedIndexFile.getAndSet(null));
    }

    private void suspect(OptionalLong entry) {
        outdate();
        onSuspect.accept(entry);
    }

    /** Sets what checks the WAL after {@link #suspect()}. It is given an entry of the damaged segment, if that is known. */
    public void onSuspect(Consumer<OptionalLong> check) {
        onSuspect = check;
    }

    @Override
    public synchronized boolean isCurrent(SnapshotInfo snapshot) {
        return !isOutdated() && snapshot.equals(getLatestSnapshot());
    }

    public boolean isOutdated() {
        return outdated.get();
    }

    /**
     * Like {@link #isOutdated}, but first waits for a snapshot that is being taken. While a replacement is being written, that method
     * already returns false, although the outdated snapshots still exist.
     */
    public synchronized boolean remainsOutdated() {
        return isOutdated();
    }

    /** Finds the valid snapshots, and deletes unfinished ones that a crash has left. */
    public synchronized void open() throws IOException {
        DurableFiles.deleteTree(building);
        DurableFiles.deleteTree(incoming);
        DurableFiles.deleteTree(discarded);
        DurableFiles.deleteTree(group.resolve(SnapshotSend.LINKS));
        held.deleteLeftovers();
        dropped.deleteLeftovers();
        for (Path directory : subdirectories(group)) {
            // Ratis moves the old directory here during an installation, and a crash may keep it from deleting it.
            if (directory.getFileName().toString().startsWith("snapshots.")) {
                DurableFiles.deleteTree(directory);
            }
        }
        Files.createDirectories(snapshots);
        restoreReplaced();
        rescan(true);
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

    private void rescan(boolean checkFiles) throws IOException {
        List<Snapshot> found = new ArrayList<>();
        List<Path> damaged = new ArrayList<>();
        for (Path directory : subdirectories(snapshots)) {
            try {
                SnapshotImage image = SnapshotImage.readHeader(directory.resolve(SnapshotImage.FILE_NAME));
                if (checkFiles) {
                    requireLoadable(directory, image);
                }
                found.add(Snapshot.of(directory, image));
            } catch (UnsupportedVersionException e) {
                throw e;
            } catch (IOException e) {
                LOG.warn("snapshot={} is not usable and is passed over", directory, e);
                damaged.add(directory);
            }
        }
        found.sort(Comparator.comparingLong(Snapshot::index).reversed());
        valid = List.copyOf(found);
        unusable = List.copyOf(damaged);
    }

    /** The state reads its files in its own directory, and takes from the snapshot only those that it lacks. */
    private void requireLoadable(Path snapshot, SnapshotImage image) throws IOException {
        Path index = group.resolve(LogsState.DIRECTORY);
        for (String name : image.files()) {
            if (IndexMaintenance.isLoadedWithImage(name)
                    && !isLoadable(name, index)
                    && (Files.exists(index.resolve(name)) || !isLoadable(name, snapshot))) {
                throw new WalCorruptException("the index file " + name + " is damaged or missing, and so is its copy");
            }
        }
    }

    private static boolean isLoadable(String name, Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return false;
        }
        try (Storage storage = FileChannelStorage.existing(directory)) {
            return IndexMaintenance.isLoadable(name, storage);
        }
    }

    /**
     * Takes a snapshot of the state at {@code at}. The WAL must durably have everything up to there. On return, the snapshot is
     * durable and the latest one.
     *
     * @param configuration the serialized configuration entry in force, or empty if there is none
     */
    public void take(TermIndex at, ByteBuffer configuration, ReplicatedState state, Wal wal) throws IOException {
        try (ReplicatedState.Capture capture = state.capture()) {
            take(at, configuration, capture, wal);
        }
    }

    /** The same for a state that was captured at {@code at}, and may have changed since. */
    public synchronized void take(TermIndex at, ByteBuffer configuration, ReplicatedState.Capture state, Wal wal)
            throws IOException {
        // A newer one may have been installed while this call waited for the lock.
        long latest = latest().map(TermIndex::getIndex).orElse(-1L);
        if (latest > at.getIndex()) {
            return;
        }
        if (latest == at.getIndex()) {
            // After a trim, the state needs a moment to find out how much of the log it has freed.
            if (Math.min(latest, state.neededLsn()) > valid.getFirst().floor()) {
                outdate();
            } else if (!isOutdated()) {
                return;
            }
        }
        boolean replacing = outdated.getAndSet(false);
        try {
            build(at, configuration, state, wal);
            if (replacing) {
                keepLatest();
            }
        } catch (IOException | RuntimeException | Error e) {
            outdated.compareAndSet(false, replacing);
            try {
                DurableFiles.deleteTree(building); // the links would keep the space of segments that the log deletes
            } catch (IOException suppressed) {
                e.addSuppressed(suppressed);
            }
            throw e;
        }
    }

    private void build(TermIndex at, ByteBuffer configuration, ReplicatedState.Capture state, Wal wal)
            throws IOException {
        String name = at.getTerm() + "-" + at.getIndex();
        // An outdated snapshot at the same index must stay until this one is durable.
        boolean taken = !valid.isEmpty() && valid.getFirst().directory().endsWith(name);
        Path target = snapshots.resolve(taken ? name + "-again" : name);
        valid = valid.stream().filter(old -> !old.directory().equals(target)).toList();
        DurableFiles.deleteTree(target);
        Files.createDirectories(building);
        Set<String> linked = ReusedLinks.take(building, group.resolve("wal"));
        SnapshotImage head = Snapshot.write(building, linked, at, configuration, state, wal);
        Files.createDirectories(snapshots);
        Files.move(building, target, StandardCopyOption.ATOMIC_MOVE);
        DurableFiles.syncDirectory(snapshots);
        DurableFiles.syncDirectory(group);
        Snapshot fresh = Snapshot.of(target, head);
        valid = Stream.concat(Stream.of(fresh), valid.stream()).toList();
        unusable =
                unusable.stream().filter(directory -> !directory.equals(target)).toList();
    }

    /** Links the latest snapshot into {@code target}, as {@link Snapshot#linkInto} does. */
    synchronized HeldSnapshots.Held linkLatest(Path target, Wal wal) throws IOException {
        if (valid.isEmpty() || !takenOver.isDone()) {
            throw new IOException("this node has not caught up with its cluster; ask another one");
        }
        return valid.getFirst().linkInto(target, wal);
    }

    /** Streams the state of the latest snapshot into {@code state}, and returns its header. Empty if there is no snapshot. */
    public Optional<SnapshotImage> loadLatest(ReplicatedState state) throws IOException {
        Path file;
        FileChannel channel;
        synchronized (
                this) { // only to open the file: loading can take long, and Ratis waits here with the server's lock
            if (valid.isEmpty()) {
                return Optional.empty();
            }
            file = valid.getFirst().imageFile();
            channel = FileChannel.open(file);
        }
        try (channel) {
            return Optional.of(SnapshotImage.load(file, channel, state));
        }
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
        verified = Files.deleteIfExists(snapshots.resolve(SnapshotReceiver.VERIFIED));
        DurableFiles.syncDirectory(snapshots); // beforeInstall has synced the files
        DurableFiles.syncDirectory(group);
        rescan(!verified);
    }

    @Override
    public synchronized void adoptInto(Wal wal) throws IOException {
        Snapshot latest = valid.getFirst();
        dropped.keep(wal, latest.floor());
        if (verified) { // reading the segments again would keep the server's lock for long
            wal.adoptVerified(latest.segments(), latest.index() + 1);
        } else {
            DurableFiles.syncTree(snapshots);
            DurableFiles.syncDirectory(group);
            wal.adopt(latest.segments(), latest.index() + 1);
        }
        LOG.info("snapshot={}: the log has adopted its segments", latest.directory());
    }

    @Override
    public void installed(@Nullable Throwable failure) {
        if (failure != null) {
            takenOver.completeExceptionally(failure);
            return;
        }
        try {
            synchronized (this) {
                discard(replaced);
                discard(incoming);
                discard(building);
            }
            takenOver.complete(null);
        } catch (IOException e) {
            takenOver.completeExceptionally(e);
        }
    }

    /** Only renames, because the server's lock is held, and deleting large files takes long. */
    private void discard(Path directory) throws IOException {
        if (Files.exists(directory)) {
            Files.createDirectories(discarded);
            Files.move(directory, discarded.resolve(UUID.randomUUID().toString()));
        }
    }

    /** Deletes what installations and backups no longer need. One thread calls this about every second. */
    public void sweep(long appliedIndex) throws IOException {
        held.dropAbandoned();
        receiver.dropUseless(appliedIndex);
        for (Path directory : subdirectories(discarded)) {
            DurableFiles.deleteTree(directory);
        }
    }

    /** Waits until the log continues from the installed snapshot, or fails as {@link #installed} has reported. */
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

    /** Returns about how many bytes the next snapshot will write, judging by the latest one. */
    public long costBytes() {
        List<Snapshot> now = valid;
        return now.isEmpty() ? 0 : now.getFirst().costBytes();
    }

    @Override
    public Optional<TermIndex> latest() {
        return valid.stream().findFirst().map(snapshot -> snapshot.info().getTermIndex());
    }

    @Override
    public Optional<LogEntryProto> configuration() throws IOException {
        return valid.isEmpty() ? Optional.empty() : valid.getFirst().configuration();
    }

    /** Returns the index of the oldest snapshot that a start could load, or -1. */
    public long oldestIndex() {
        return valid.stream().mapToLong(Snapshot::index).min().orElse(-1);
    }

    @Override
    public long trimFloor() {
        return valid.stream().mapToLong(Snapshot::floor).min().orElse(0);
    }

    public void keepForBackups(LongSupplier firstEntry) {
        keptForBackups = firstEntry;
    }

    @Override
    public long keptForBackups() {
        return keptForBackups.getAsLong();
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
        return now.isEmpty() ? null : now.getFirst().info();
    }

    @Override
    public void cleanupOldSnapshots(SnapshotRetentionPolicy policy) throws IOException {
        keepNewest(Math.max(1, policy.getNumSnapshotsRetained()));
    }

    /** Deletes all snapshots except the latest. Durable on return. */
    public synchronized void keepLatest() throws IOException {
        keepNewest(1);
        if (Files.exists(snapshots)) {
            DurableFiles.syncDirectory(snapshots);
        }
    }

    private synchronized void keepNewest(int keep) throws IOException {
        List<Snapshot> old = valid.stream().skip(keep).toList();
        valid = valid.stream().limit(keep).toList();
        for (Snapshot snapshot : old) {
            ReusedLinks.keep(snapshot, valid.getFirst(), building);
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
