package io.walnut.cli.backup;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackIds;
import io.walnut.wal.logs.archive.PackUsage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The packs that backups of version 3 store whole, as {@code archived/FILE}. A backup's image already lists these packs with their
 * checksums, so the backup's description does not. After an interrupted backup, the packs already stored are found by name.
 */
record PackObjects(Archive archive) {
    static final String FOLDER = "archived";

    static String name(PackId id) {
        return FOLDER + "/" + id.fileName();
    }

    PackIds list() throws IOException {
        var present = new PackIds();
        archive.location().list(FOLDER, name -> PackId.parse(name).ifPresent(present::add));
        return present;
    }

    /** Returns the packs that a backup stores here, oldest first. Downloads its image. */
    Stream<Pack> of(Backup backup) throws IOException, InterruptedException {
        Backup.WholePacks whole = backup.wholePacks();
        if (whole == null) {
            return Stream.empty();
        }
        var elsewhere = new PackIds();
        whole.absent().forEach(name -> PackId.parse(name).ifPresent(elsewhere::add));
        backup.packs().forEach(inBlocks -> elsewhere.add(inBlocks.id()));
        Path scratch = Files.createTempDirectory("walnut-backup-");
        try {
            return SnapshotImage.packs(
                            archive.fetch(backup.files().subList(0, 1), scratch).getFirst())
                    .stream()
                    .map(PackUsage::pack)
                    .filter(pack -> !elsewhere.contains(pack.id()));
        } finally {
            DurableFiles.deleteTree(scratch);
        }
    }

    /** Reads and verifies a pack. */
    byte[] read(Pack pack) throws IOException {
        String name = name(pack.id());
        byte[] bytes = archive.get(name).orElseThrow(() -> new DamagedBackupException(name + " is missing"));
        if (!pack.hasContent(bytes)) {
            throw new DamagedBackupException(name + " does not match its checksum");
        }
        return bytes;
    }

    /** Returns the names of the objects that none of these backups needs. Fails if one of them lacks a pack. */
    Supplier<Stream<String>> unusedBy(List<BackupId> kept, ArchiveLock lock) throws IOException, InterruptedException {
        var present = new PackIds();
        List<String> unfinished = new ArrayList<>();
        lock.list(FOLDER, name -> {
            PackId.parse(name).ifPresent(present::add);
            if (name.matches("[0-9a-f-]+\\.pack\\.\\d+\\.tmp")) {
                unfinished.add(FOLDER + "/" + name);
            }
        });
        var needed = new PackIds();
        for (BackupId id : kept) {
            lock.keep();
            of(archive.read(id)).forEach(pack -> needed.add(pack.id()));
            if (!needed.stream().allMatch(present::contains)) {
                throw new DamagedBackupException("backup " + id + " lacks packs");
            }
        }
        return () -> Stream.concat(
                unfinished.stream(),
                present.stream().filter(id -> !needed.contains(id)).map(PackObjects::name));
    }
}
