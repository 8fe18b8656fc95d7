package io.walnut.wal.store;

import io.walnut.wal.WalCorruptException;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.Storage;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/** Verifies the index files of a {@link LogStore} that is not open. */
public final class StoreIndexCheck {
    private StoreIndexCheck() {}

    /**
     * Reads the index files that the newest good image names, and their copies. Changes nothing.
     *
     * @return their number, which is 0 for a directory that does not belong to a store
     * @throws WalCorruptException if one is damaged or missing; the message says what to do
     */
    public static int verify(Path directory) throws IOException {
        try (Storage storage = FileChannelStorage.existing(directory)) {
            Optional<ImageFiles.Loaded> image = new ImageFiles(storage).newest();
            if (image.isEmpty()) {
                return 0;
            }
            Optional<String> damage = IndexMaintenance.findDamage(image.get().state(), storage);
            if (damage.isPresent()) {
                throw new WalCorruptException(damage.get());
            }
            return image.get().state().batches().fileCount();
        }
    }
}
