package io.walnut.cli.backup;

import io.walnut.node.objects.EncryptionKeys;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.objects.ObjectStores;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a location either encrypted or unencrypted. A backup reuses blocks without reading them, so it must know that its key file can
 * decrypt all of them. The empty object {@code keys/ID} is therefore written before a backup stores anything with that key.
 */
final class ArchiveEncryption {
    private static final String KEYS = "keys";

    /** A key that is recorded only once the location accepts the cluster, because all later backups there need that key. */
    @FunctionalInterface
    interface NewKey {
        /** Writes {@code keys/ID}, unless the location had it or is not encrypted. */
        void record() throws IOException;
    }

    private ArchiveEncryption() {}

    /** Returns the archive through which a command must read and write. Fails if the keys do not fit the location. */
    static Archive open(ObjectStore store, @Nullable EncryptionKeys keys, boolean toCreate, InstantSource clock)
            throws IOException {
        List<String> used = store.list(KEYS).stream()
                .filter(name -> name.matches("\\d{1,10}"))
                .sorted()
                .toList();
        if (keys == null) {
            if (!used.isEmpty()) {
                throw new IOException(
                        store + " is encrypted with the keys " + used + "; name their file with --key-file");
            }
            if (hasEncryptedBackup(store)) {
                throw new IOException(store + " is encrypted; name the file of its keys with --key-file");
            }
            return new Archive(store, clock);
        }
        if (used.isEmpty() && hasPlaintext(store)) {
            throw new IOException(
                    store + " is not encrypted; leave out --key-file, or choose a new location for encrypted backups");
        }
        ObjectStore encrypted = ObjectStores.encrypted(store, keys);
        if (toCreate) {
            for (String id : used) {
                keys.require(id, store.toString());
            }
            NewKey primary = () -> store.put(KEYS + "/" + keys.primaryId(), new byte[0]);
            if (used.isEmpty()) {
                Optional<BackupId> newest = newestBackup(store);
                if (newest.isPresent()) { // only its keys/ is missing, and a wrong key file must not be recorded there
                    Backup _ = new Archive(encrypted, clock).read(newest.get());
                }
                primary.record(); // now, or a killed run could leave an encrypted lock in an unencrypted location
            } else if (!used.contains(keys.primaryId())) {
                return new Archive(encrypted, clock, primary);
            }
        }
        return new Archive(encrypted, clock);
    }

    /** Looks at a block, so that encrypted backups stay readable if the objects in {@code keys} were not copied with them. */
    private static boolean hasPlaintext(ObjectStore store) throws IOException {
        Optional<String> block = store.list(Archive.BLOCKS).stream()
                .filter(Archive.HASH.asMatchPredicate())
                .findAny();
        return block.isPresent() && !ObjectStores.isEncrypted(store, Archive.BLOCKS + "/" + block.get());
    }

    /** For the same case. Looks at a backup, because a plaintext block can begin with any bytes. */
    private static boolean hasEncryptedBackup(ObjectStore store) throws IOException {
        Optional<BackupId> newest = newestBackup(store);
        return newest.isPresent() && ObjectStores.isEncrypted(store, Archive.BACKUPS + "/" + newest.get());
    }

    private static Optional<BackupId> newestBackup(ObjectStore store) throws IOException {
        return store.list(Archive.BACKUPS).stream()
                .flatMap(name -> BackupId.parse(name).stream())
                .max(Comparator.naturalOrder());
    }
}
