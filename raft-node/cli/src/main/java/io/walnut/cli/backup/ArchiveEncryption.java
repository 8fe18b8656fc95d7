package io.walnut.cli.backup;

import io.walnut.node.objects.EncryptionKeys;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.objects.ObjectStores;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a location either encrypted or unencrypted. A backup reuses blocks without reading them, so it must know that its key file can
 * decrypt all of them. The empty object {@code keys/ID} is therefore written before anything is encrypted with that key.
 */
final class ArchiveEncryption {
    private static final String KEYS = "keys";

    private ArchiveEncryption() {}

    /** Returns the store through which a command must read and write. Fails if the keys do not fit the location. */
    static ObjectStore apply(ObjectStore store, @Nullable EncryptionKeys keys, boolean toCreate) throws IOException {
        List<String> used = store.list(KEYS).stream()
                .filter(name -> name.matches("\\d{1,10}"))
                .sorted()
                .toList();
        if (keys == null) {
            if (!used.isEmpty()) {
                throw new IOException(
                        store + " is encrypted with the keys " + used + "; name their file with --key-file");
            }
            return store;
        }
        if (used.isEmpty() && hasPlaintext(store)) {
            throw new IOException(
                    store + " is not encrypted; leave out --key-file, or choose a new location for encrypted backups");
        }
        if (toCreate) {
            for (String id : used) {
                keys.require(id, store.toString());
            }
            if (!used.contains(keys.primaryId())) {
                store.put(KEYS + "/" + keys.primaryId(), new byte[0]);
            }
        }
        return ObjectStores.encrypted(store, keys);
    }

    /** Looks at a block, so that encrypted backups stay readable if the objects in {@code keys} were not copied with them. */
    private static boolean hasPlaintext(ObjectStore store) throws IOException {
        Optional<String> block = store.list(Archive.BLOCKS).stream()
                .filter(Archive.HASH.asMatchPredicate())
                .findAny();
        return block.isPresent() && !ObjectStores.isEncrypted(store, Archive.BLOCKS + "/" + block.get());
    }
}
