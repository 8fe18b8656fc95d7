package io.walnut.cli.backup;

import com.google.common.hash.Hashing;
import io.walnut.node.objects.CorruptObjectException;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.raft.snapshot.Parallel;
import io.walnut.wal.logs.archive.PackIds;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The backups of one cluster at a location. They share their blocks.
 *
 * <pre>
 *   backups/ID       a {@link Backup}; written after its blocks, and deleted before them
 *   blocks/SHA256    up to 4 MiB of a file
 *   archived/FILE    see {@link PackObjects}
 *   locks/           see {@link ArchiveLock}
 *   keys/            see {@link ArchiveEncryption}
 * </pre>
 */
record Archive(ObjectStore location, InstantSource clock, ArchiveEncryption.NewKey newKey) implements AutoCloseable {
    static final String BACKUPS = "backups";
    static final String BLOCKS = "blocks";
    static final int BLOCK_BYTES = 4 << 20;
    static final Pattern HASH = Pattern.compile("[0-9a-f]{64}");

    /** A prune deletes nothing else, in case the location has other files. */
    private static final Pattern OWN_BLOCK = Pattern.compile(HASH.pattern() + "(\\.\\d+\\.tmp)?");

    Archive(ObjectStore location, InstantSource clock) {
        this(location, clock, () -> {});
    }

    static String hash(byte[] bytes) {
        return Hashing.sha256().hashBytes(bytes).toString();
    }

    /** Returns all backups, oldest first. */
    List<BackupId> ids() throws IOException {
        return location.list(BACKUPS).stream()
                .flatMap(name -> BackupId.parse(name).stream())
                .sorted()
                .toList();
    }

    /** Returns the backup with this id, or all if it is null. Fails if there is none. */
    List<BackupId> find(@Nullable String id) throws IOException {
        location.requireExists();
        List<BackupId> found = ids().stream()
                .filter(one -> id == null || one.toString().equals(id))
                .toList();
        if (found.isEmpty()) {
            throw new IOException(location
                    + (id == null
                            ? " has no backups; make one with 'walnut backup create'"
                            : " has no backup '" + id + "'; see 'walnut backup ls'"));
        }
        return found;
    }

    Backup read(BackupId id) throws IOException {
        return Backup.decode(
                id,
                get(BACKUPS + "/" + id)
                        .orElseThrow(
                                () -> new IOException("backup " + id + " was just pruned; run the command again")));
    }

    /** Reads and verifies a block. */
    byte[] block(String hash) throws IOException, InterruptedException {
        if (Thread.interrupted()) { // reading a file ignores interrupts
            throw new InterruptedException();
        }
        byte[] bytes = get(BLOCKS + "/" + hash)
                .orElseThrow(() -> new DamagedBackupException(BLOCKS + "/" + hash + " is missing"));
        if (!hash(bytes).equals(hash)) {
            throw new DamagedBackupException(BLOCKS + "/" + hash + " does not match its hash");
        }
        return bytes;
    }

    Optional<byte[]> get(String name) throws IOException {
        try {
            return location.get(name);
        } catch (CorruptObjectException e) {
            throw new DamagedBackupException(name + " cannot be decrypted, because it was damaged or replaced");
        }
    }

    /** Writes files into a directory, and returns their paths. They are not durable yet. */
    List<Path> fetch(List<Backup.Stored> files, Path directory) throws IOException, InterruptedException {
        Files.createDirectories(directory);
        return Parallel.map(files, stored -> {
            Path path = directory.resolve(stored.file().name());
            try (OutputStream out = Files.newOutputStream(path, StandardOpenOption.CREATE_NEW)) {
                for (String hash : stored.blocks()) {
                    out.write(block(hash));
                }
            }
            return path;
        });
    }

    /**
     * Returns what is wrong with a backup, if anything.
     *
     * @param good blocks that need not be read again; a thread-safe set, to which this adds
     * @param goodPacks the same for packs
     */
    Optional<String> verify(BackupId id, Set<String> good, PackIds goodPacks) throws IOException, InterruptedException {
        try {
            var _ = Parallel.map(
                    read(id).blocks().stream()
                            .filter(hash -> !good.contains(hash))
                            .toList(),
                    hash -> {
                        byte[] _ = block(hash);
                        return good.add(hash);
                    });
            var packs = new PackObjects(this);
            PackTransfers.forEach(packs.of(read(id)).filter(pack -> !goodPacks.contains(pack.id())), pack -> {
                byte[] _ = packs.read(pack);
                goodPacks.add(pack.id());
            });
            return Optional.empty();
        } catch (DamagedBackupException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    record Pruned(List<BackupId> removed, int kept, int blocks) {}

    /**
     * Removes the backups from before a time, and then all blocks that no backup needs. The newest {@code keep} complete
     * backups stay, and so do all later ones, each of which may have records that were lost afterwards.
     */
    Pruned prune(int keep, Instant before, boolean dryRun) throws IOException, InterruptedException {
        var _ = find(null); // a mistyped location must not get a lock
        try (ArchiveLock lock = new ArchiveLock(location, ArchiveLock.PRUNE, clock)) {
            List<BackupId> kept = new ArrayList<>(find(null));
            List<BackupId> complete = kept.stream().filter(BackupId::complete).toList();
            List<BackupId> removed = kept.stream()
                    .limit(complete.size() < keep ? 0 : kept.indexOf(complete.get(complete.size() - keep)))
                    .filter(id -> id.time().isBefore(before))
                    .toList();
            kept.removeAll(removed);
            List<String> unused = unusedBy(kept);
            Supplier<Stream<String>> unusedPacks = new PackObjects(this).unusedBy(kept, lock);
            if (!dryRun) {
                if (!removed.isEmpty()) {
                    requireReplaces(complete.getLast(), removed, lock);
                }
                for (BackupId id : removed) {
                    lock.keep();
                    location.delete(BACKUPS + "/" + id);
                }
                var _ = Parallel.map(unused, name -> {
                    lock.keep();
                    location.delete(BLOCKS + "/" + name);
                    return name;
                });
                PackTransfers.forEach(unusedPacks.get(), _ -> 0, name -> {
                    lock.keep();
                    location.delete(name);
                });
            }
            return new Pruned(
                    removed,
                    kept.size(),
                    unused.size() + (int) unusedPacks.get().count());
        }
    }

    /**
     * Verifies the newest backup before older ones are removed. Skips the blocks and packs that it shares with all the removed backups,
     * because damage there would make those backups unusable too.
     */
    private void requireReplaces(BackupId newest, List<BackupId> removed, ArchiveLock lock)
            throws IOException, InterruptedException {
        List<String> blocks = read(newest).blocks();
        Set<String> shared = new HashSet<>(blocks);
        var packs = new PackObjects(this);
        List<PackIds> earlier = new ArrayList<>();
        for (BackupId id : removed) {
            lock.keep();
            try {
                shared.retainAll(Set.copyOf(read(id).blocks()));
                var ids = new PackIds();
                packs.of(read(id)).forEach(pack -> ids.add(pack.id()));
                earlier.add(ids);
            } catch (DamagedBackupException e) {
                // This backup is already unusable, so removing it loses nothing.
            }
        }
        if (earlier.isEmpty()) {
            shared.clear();
            earlier.add(new PackIds());
        }
        var _ = Parallel.map(
                blocks.stream().filter(hash -> !shared.contains(hash)).toList(), hash -> {
                    lock.keep();
                    return block(hash).length;
                });
        PackTransfers.forEach(
                packs.of(read(newest)).filter(pack -> !earlier.stream().allMatch(ids -> ids.contains(pack.id()))),
                pack -> {
                    lock.keep();
                    byte[] _ = packs.read(pack);
                });
    }

    /** Fails if one of the backups lacks blocks, because an older one may then be the last good one. */
    private List<String> unusedBy(List<BackupId> kept) throws IOException {
        Set<String> present = Set.copyOf(location.list(BLOCKS));
        Set<String> needed = new HashSet<>();
        for (BackupId id : kept) {
            List<String> blocks = read(id).blocks();
            if (!present.containsAll(blocks)) {
                throw new DamagedBackupException("backup " + id + " lacks blocks");
            }
            needed.addAll(blocks);
        }
        return present.stream()
                .filter(name -> !needed.contains(name))
                .filter(OWN_BLOCK.asMatchPredicate())
                .toList();
    }

    @Override
    public void close() {
        location.close();
    }
}
