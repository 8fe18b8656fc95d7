package io.walnut.cli.backup;

import com.google.common.hash.Hashing;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.grpc.admin.BackupSource;
import io.walnut.node.grpc.admin.RemoteSnapshot;
import io.walnut.node.objects.ObjectLock;
import io.walnut.node.raft.members.HistoryId;
import io.walnut.node.raft.members.SkippedEntries;
import io.walnut.node.raft.snapshot.Parallel;
import io.walnut.node.raft.snapshot.SnapshotFile;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.protocol.admin.v1.MarkBackupRequest;
import io.walnut.wal.LsnRange;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackIds;
import io.walnut.wal.logs.archive.PackUsage;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Makes one backup. A file that no recent backup has is copied to a temporary directory, verified there, and then stored.
 *
 * <p>An interrupted run leaves no backup. The blocks and packs that it has stored are reused by the next backup, or removed by a prune once the
 * location has a complete backup.
 */
final class BackupRun implements AutoCloseable {
    /** How many backups are searched for known files. */
    private static final int RECENT = 8;

    private final Archive archive;
    private final ArchiveLock lock;
    private final boolean full;
    private final BackupPacks earlierPacks;
    private final Queue<Pack> lostPacks = new ConcurrentLinkedQueue<>();
    private final Map<String, Backup.Stored> byStamp = new HashMap<>();
    private final Map<PackId, Backup.StoredPack> knownPacks = new ConcurrentHashMap<>();
    private final PackIds wholePacks;
    private final Set<String> blocks = ConcurrentHashMap.newKeySet();
    private final AtomicLong copiedBytes = new AtomicLong();
    private @Nullable Backup last;
    private long lastIndex = -1;
    private boolean needsAllPoints;
    private boolean refusedGap;
    private boolean lacksKeptEntries;
    private boolean foreign;

    /** @param full whether to copy and store everything again, which replaces damaged blocks */
    BackupRun(Archive archive, boolean full) throws IOException {
        this.archive = archive;
        this.full = full;
        this.lock = new ArchiveLock(archive.location(), ArchiveLock.CREATE, archive.clock());
        try {
            var present = new PackIds();
            lock.list(PackObjects.FOLDER, name -> PackId.parse(name).ifPresent(present::add));
            this.earlierPacks = new BackupPacks(archive, present);
            this.wholePacks = full ? new PackIds() : present;
            if (!full) {
                lock.list(Archive.BLOCKS, blocks::add);
            }
            List<BackupId> ids = archive.ids();
            for (BackupId id : ids.subList(Math.max(0, ids.size() - RECENT), ids.size())) {
                learn(id);
            }
        } catch (IOException | RuntimeException e) {
            lock.close();
            throw e;
        }
    }

    private void learn(BackupId id) throws IOException {
        lastIndex = id.index();
        try {
            last = archive.read(id);
            last.files().stream()
                    .filter(stored -> blocks.containsAll(stored.blocks()))
                    .forEach(stored -> byStamp.put(stored.file().stamp(), stored));
            last.packs().stream()
                    .filter(stored -> blocks.containsAll(stored.blocks()))
                    .forEach(stored -> knownPacks.put(stored.id(), stored));
        } catch (DamagedBackupException e) {
            // All the more reason for a new backup. 'ls' and 'verify' report this one.
        }
    }

    /** Returns the node of the last backup, or an empty string. Another node has other files, which must all be copied. */
    String lastNode() {
        return last == null ? "" : last.node();
    }

    /** Returns the packs that the stored backup needs, but that neither the cluster nor an earlier backup had. */
    List<Pack> lostPacks() {
        return List.copyOf(lostPacks);
    }

    /** Returns the mark that says that a backup begins. */
    MarkBackupRequest mark(Duration keepEntries) {
        return MarkBackupRequest.newBuilder()
                .setLocation(Hashing.sha256()
                        .hashString(archive.location().toString(), StandardCharsets.UTF_8)
                        .asLong())
                .setKeepMs(keepEntries.toMillis())
                .build();
    }

    /** Returns the mark of a stored backup. */
    MarkBackupRequest mark(Duration keepEntries, Backup backup) {
        return mark(keepEntries).toBuilder()
                .setIndex(BackupId.parse(backup.id()).orElseThrow().index())
                .setFingerprint(backup.fingerprint())
                .build();
    }

    /** Returns whether a stored backup does not continue the earlier ones. */
    boolean beginsNewLine(Backup backup) {
        Backup.Replay replay = backup.replay();
        return lastIndex >= 0 && replay != null && replay.line().equals(backup.id());
    }

    long copiedBytes() {
        return copiedBytes.get();
    }

    /**
     * Stores the snapshot. After a failure, this can be called again with the snapshot of another node.
     *
     * @param others see {@link BackupSource#downloadIfIntact}
     * @throws WalCorruptException if the node's files are damaged
     */
    Backup store(BackupSource snapshot, List<String> others) throws IOException, InterruptedException {
        lostPacks.clear();
        List<SnapshotFile> files = snapshot.files();
        Path scratch = Files.createTempDirectory("walnut-backup-");
        try {
            List<Backup.Stored> stored = new ArrayList<>(List.of(storeImage(snapshot, files.getFirst(), scratch)));
            Path imageFile = archive.fetch(stored, scratch).getFirst();
            SnapshotImage image = SnapshotImage.readHeader(imageFile);
            String history = HistoryId.in(image.configuration());
            ReplayPoints points = SnapshotImage.stateVersion(imageFile) >= StateVersion.BACKUP_MARKS
                    ? new ReplayPoints(archive, last, snapshot.index(), scratch)
                    : null;
            stored.addAll(Parallel.map(
                    IntStream.range(1, files.size()).boxed().toList(),
                    number -> store(snapshot, number, files.get(number), scratch, points)));
            Set<String> needed = Set.copyOf(image.segments());
            image.requireCoveredBy(stored.stream()
                    .filter(one -> needed.contains(one.file().name()))
                    .map(one -> new LsnRange(one.fromLsn(), one.toLsn()))
                    .toList());
            if (!files.stream()
                    .map(SnapshotFile::name)
                    .collect(Collectors.toSet())
                    .containsAll(image.indexFiles())) {
                throw new WalCorruptException("the snapshot at index " + image.index() + " lacks an index file");
            }
            var packs = new StoredPacks(
                    snapshot, others, SnapshotImage.stateVersion(imageFile) >= StateVersion.WHOLE_PACKS);
            PackTransfers.forEach(
                    SnapshotImage.packs(imageFile).stream().filter(usage -> !packs.addIfStored(usage.pack())),
                    usage -> usage.pack().bytes(),
                    packs::copy);
            Backup backup = new Backup(
                    new BackupId(snapshot.time(), snapshot.index(), lostPacks.isEmpty()).toString(),
                    snapshot.cluster(),
                    history,
                    snapshot.node(),
                    snapshot.completeMs(),
                    stored,
                    List.copyOf(packs.inBlocks.values()),
                    packs.whole(),
                    null,
                    SkippedEntries.in(image.configuration()).ranges());
            if (points != null) {
                // If the previous backup's description is damaged, nothing can prove that the new backup continues it.
                boolean followsDamaged = lastIndex
                        != (last == null
                                ? -1
                                : BackupId.parse(last.id()).orElseThrow().index());
                backup = backup.with(
                        followsDamaged
                                ? points.newLine(backup)
                                : points.of(backup, SnapshotImage.backupMarks(imageFile)));
                requireKeptEntries(backup, snapshot, SnapshotImage.backupMarks(imageFile));
            }
            lock.keep();
            archive.location().put(Archive.BACKUPS + "/" + backup.id(), backup.encode());
            return backup;
        } catch (WalCorruptException e) {
            snapshot.markDamaged();
            throw e;
        } catch (DamagedBackupException e) {
            throw new IOException(e.getMessage() + "; run the command again with --full", e);
        } finally {
            DurableFiles.deleteTree(scratch);
        }
    }

    /** Sets whether {@link #store} refuses the first snapshot that lacks entries which the members were asked to keep. Another node may have them. */
    void needsAllPoints(boolean needed) {
        needsAllPoints = needed;
    }

    /** Returns whether {@link #store} has failed because the location belongs to another cluster. */
    boolean isForeign() {
        return foreign;
    }

    /** Returns whether the stored backup lacks entries that the members were asked to keep for it. */
    boolean lacksKeptEntries() {
        return lacksKeptEntries;
    }

    boolean hasRefusedGap() {
        return refusedGap;
    }

    private void requireKeptEntries(Backup backup, BackupSource snapshot, List<BackupMark> marks) throws IOException {
        Backup earlier = last;
        Backup.Replay replay = backup.replay();
        lacksKeptEntries = earlier != null
                && replay != null
                && replay.toIndex() < snapshot.index()
                && marks.stream()
                        .anyMatch(mark -> mark.fingerprint() == earlier.fingerprint()
                                && mark.keepUntilMs() > snapshot.time().toEpochMilli());
        // A node that still has files of the last backup has given the entries up for space or for an erasure, as the
        // others will have.
        if (lacksKeptEntries
                && needsAllPoints
                && backup.segments().stream()
                        .noneMatch(segment -> byStamp.containsKey(segment.file().stamp()))) {
            refusedGap = true;
            needsAllPoints = false; // each node costs a whole copy
            throw new BackupEntries.MissingEntryException(
                    "it lacks entries that the points since the last backup need");
        }
    }

    /** Locks the blocks of a backup, including those that earlier backups have stored, and then its description. */
    void lock(Backup backup, ObjectLock retention) throws IOException, InterruptedException {
        try {
            var _ = Parallel.map(backup.blocks(), hash -> {
                lock.keep();
                archive.location().lock(Archive.BLOCKS + "/" + hash, retention);
                return hash;
            });
            PackTransfers.forEach(new PackObjects(archive).of(backup), _ -> 0, pack -> {
                lock.keep();
                archive.location().lock(PackObjects.name(pack.id()), retention);
            });
            archive.location().lock(Archive.BACKUPS + "/" + backup.id(), retention);
        } catch (IOException e) {
            throw new IOException("backup " + backup.id() + " is stored, but not locked: " + e.getMessage(), e);
        }
    }

    /** The image says which cluster this is, so nothing is stored before it has been read. */
    private Backup.Stored storeImage(BackupSource snapshot, SnapshotFile file, Path scratch)
            throws IOException, InterruptedException {
        Path copy = scratch.resolve(file.name());
        Backup.Stored known = byStamp.get(file.stamp());
        if (known == null) {
            snapshot.download(0, copy);
            copiedBytes.addAndGet(file.bytes());
        } else {
            List<Path> _ = archive.fetch(List.of(new Backup.Stored(file, 0, 0, known.blocks())), scratch);
        }
        requireSameHistory(snapshot, HistoryId.in(SnapshotImage.readHeader(copy).configuration()));
        archive.newKey().record();
        return storeCopy(file, new LsnRange(0, 0), copy);
    }

    private void requireSameHistory(BackupSource snapshot, String history) throws IOException {
        if (last != null && !last.cluster().equals(snapshot.cluster())) {
            foreign = true;
            throw new IOException(archive.location() + " has backups of cluster " + last.cluster() + ", not of "
                    + snapshot.cluster() + "; give each cluster a location of its own");
        }
        if (last != null && !last.precedes(history)) {
            foreign = true;
            throw new IOException(archive.location() + " has backups of another cluster with the id " + last.cluster()
                    + "; give each cluster a location of its own");
        }
        if (snapshot.index() < lastIndex) {
            throw new IOException("node " + snapshot.node() + " is at index " + snapshot.index() + ", but "
                    + archive.location() + " has a backup at " + lastIndex
                    + "; if the cluster was created anew or has gone back to older volumes, choose another location");
        }
    }

    private Backup.Stored store(
            BackupSource snapshot, int number, SnapshotFile file, Path scratch, @Nullable ReplayPoints points)
            throws IOException, InterruptedException {

        Backup.Stored known = byStamp.get(file.stamp());
        if (known != null) {
            return new Backup.Stored(file, known.fromLsn(), known.toLsn(), known.blocks());
        }
        Path copy = scratch.resolve(file.name());
        snapshot.download(number, copy);
        copiedBytes.addAndGet(file.bytes());
        LsnRange range = file.verify(copy);
        if (points != null) {
            points.add(copy, range.from(), range.to());
        }
        return storeCopy(file, range, copy);
    }

    /** Stores the blocks that the location lacks, and deletes the copy. */
    private Backup.Stored storeCopy(SnapshotFile file, LsnRange range, Path copy) throws IOException {
        List<String> hashes;
        try (InputStream in = Files.newInputStream(copy)) {
            hashes = storeBlocks(in, file.bytes());
        }
        Files.delete(copy);
        return new Backup.Stored(file, range.from(), range.to(), hashes);
    }

    /** The packs of one snapshot. Thread-safe. */
    private final class StoredPacks {
        private final BackupSource snapshot;
        private final List<String> others;
        private final boolean storesWhole;
        private final NavigableMap<PackId, Backup.StoredPack> inBlocks = new ConcurrentSkipListMap<>();
        private final Queue<String> absent = new ConcurrentLinkedQueue<>();
        private final AtomicLong wholeBytes = new AtomicLong();

        StoredPacks(BackupSource snapshot, List<String> others, boolean storesWhole) {
            this.snapshot = snapshot;
            this.others = others;
            this.storesWhole = storesWhole;
        }

        /** Adds a pack to the backup if the location has it, and returns whether it does. */
        boolean addIfStored(Pack pack) {
            if (wholePacks.contains(pack.id())) {
                wholeBytes.addAndGet(pack.bytes());
                return true;
            }
            Backup.StoredPack known = knownPacks.get(pack.id());
            if (known != null && known.matches(pack)) {
                inBlocks.put(pack.id(), known);
                return true;
            }
            return false;
        }

        /** An unused pack is stored if it can be read, because a restore to an earlier point may need it. */
        void copy(PackUsage usage) throws IOException, InterruptedException {
            Pack pack = usage.pack();
            byte[] bytes = download(usage).orElse(null);
            if (bytes == null) {
                absent.add(pack.id().fileName());
                if (!usage.isUnused()) {
                    lostPacks.add(pack);
                }
                return;
            }
            copiedBytes.addAndGet(bytes.length);
            if (storesWhole) {
                lock.keep();
                archive.location().put(PackObjects.name(pack.id()), bytes);
                wholePacks.add(pack.id());
            }
            if (!storesWhole || (full && earlierPacks.hasBlocks(pack))) {
                knownPacks.put(
                        pack.id(),
                        new Backup.StoredPack(
                                pack.id().term(),
                                pack.id().number(),
                                pack.bytes(),
                                pack.crc32c(),
                                storeBlocks(new ByteArrayInputStream(bytes), bytes.length)));
            }
            boolean _ = addIfStored(pack);
        }

        private Optional<byte[]> download(PackUsage usage) throws IOException, InterruptedException {
            try {
                Optional<byte[]> content = snapshot.downloadIfIntact(usage.pack(), others);
                return content.isPresent() ? content : earlierPacks.readIfIntact(usage.pack());
            } catch (RemoteSnapshot.PackReleasedException e) {
                if (usage.isUnused()) {
                    return Optional.empty();
                }
                throw e;
            }
        }

        Backup.@Nullable WholePacks whole() {
            return wholeBytes.get() == 0
                    ? null
                    : new Backup.WholePacks(
                            wholeBytes.get(), absent.stream().sorted().toList());
        }
    }

    private List<String> storeBlocks(InputStream in, long length) throws IOException {
        List<String> hashes = new ArrayList<>();
        for (long at = 0; at < length; at += Archive.BLOCK_BYTES) {
            byte[] block = in.readNBytes(Archive.BLOCK_BYTES);
            String hash = Archive.hash(block);
            lock.keep();
            if (!blocks.contains(hash)) {
                archive.location().put(Archive.BLOCKS + "/" + hash, block);
                blocks.add(hash);
            }
            hashes.add(hash);
        }
        return hashes;
    }

    @Override
    public void close() throws IOException {
        lock.close();
    }
}
