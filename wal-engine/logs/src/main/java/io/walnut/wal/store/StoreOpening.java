package io.walnut.wal.store;

import io.walnut.wal.Cursor;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.io.Storage;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.UnsupportedCommandException;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Opens a store: finds the newest image of the index and replays the commands after it. */
@SuppressWarnings("deprecation") // LogStore
final class StoreOpening {
    private static final Logger LOG = LoggerFactory.getLogger(StoreOpening.class);

    /** A long replay must not collect all its batches in the heap. */
    private static final int MAINTAIN_EVERY = 4096;

    private StoreOpening() {}

    /** {@link LogStore#open(Storage, LogStoreOptions)}. */
    static LogStore open(Storage storage, LogStoreOptions options) throws IOException {
        Wal wal = Wal.open(storage, options.wal());
        try {
            ImageFiles images = new ImageFiles(storage);
            Optional<ImageFiles.Loaded> image = images.newest();
            long imageLsn = image.map(ImageFiles.Loaded::nextLsn).orElse(0L);
            if (imageLsn < wal.startLsn() || imageLsn > wal.endLsn()) {
                throw new IndexLostException(explainLoss(wal, images, image, storage.describe()));
            }
            LogStateMachine state = image.map(ImageFiles.Loaded::state).orElseGet(LogStateMachine::new);
            StoreIndexMaintenance indexFiles = new StoreIndexMaintenance(state, storage, images, options);
            try {
                replay(wal, state, indexFiles, imageLsn, storage.describe());
                LogStore store = new LogStore(wal, images, options, state, indexFiles, wal.endLsn(), imageLsn);
                store.start();
                return store;
            } catch (IOException | RuntimeException | Error e) {
                try (indexFiles) {
                    throw e;
                }
            }
        } catch (IOException | RuntimeException | Error e) {
            try {
                wal.close();
            } catch (WalException suppressed) {
                e.addSuppressed(suppressed);
            }
            throw e;
        }
    }

    private static String explainLoss(Wal wal, ImageFiles images, Optional<ImageFiles.Loaded> image, String where)
            throws WalException {
        long start = wal.startLsn();
        long end = wal.endLsn();
        String found = image.map(newest -> "the newest good image of the named logs in " + where + " is at LSN "
                                + newest.nextLsn())
                        .orElse("there is no good image of the named logs in " + where)
                + ", and the WAL "
                + (start == end ? "is empty at LSN " + end : "holds LSNs " + start + " to " + (end - 1)) + "; ";
        if (image.isEmpty()) {
            return found + "restore the newest .index file, or the directory, from a copy; if the directory "
                    + "belongs to a plain WAL, open it as a Wal";
        }
        if (image.get().nextLsn() < start) {
            return found + "restore the newest .index file, or the directory, from a copy";
        }
        // A truncation on purpose looks the same as lost files. Acknowledged records may be gone, so the operator has
        // to decide.
        String truncated =
                found + "this happens after 'walnut wal repair --truncate-to' and when files of the WAL are lost. ";
        return start == 0 || images.existsBetween(start, end)
                ? truncated + "If the log was truncated on purpose, delete the .index files above LSN " + end
                        + "; the store then opens without the truncated records. If not, restore the directory from a copy"
                : truncated + "No image fits the rest of the WAL: restore the directory from a copy";
    }

    private static void replay(
            Wal wal, LogStateMachine state, StoreIndexMaintenance indexFiles, long fromLsn, String where)
            throws IOException {
        long start = System.nanoTime();
        try (Cursor cursor = wal.cursor(fromLsn)) {
            while (cursor.next()) {
                if (cursor.tag() != LogStore.COMMAND) { // not skipped, because upkeep would then trim it
                    throw new IOException("the log in " + where + " does not belong to a LogStore: LSN "
                            + cursor.lsn() + " has the tag " + cursor.tag() + ", expected " + LogStore.COMMAND
                            + "; nothing was changed. Open it as a Wal, or use another directory");
                }
                Result _ = state.apply(cursor.lsn(), cursor.record().payload());
                if ((cursor.lsn() + 1) % MAINTAIN_EVERY == 0) {
                    while (indexFiles.tryStep()) {}
                }
            }
        } catch (UnsupportedCommandException e) {
            throw new UnsupportedVersionException(where + ": " + e.getMessage());
        }
        LOG.info(
                "replayed fromLsn={} toLsn={} logs={} ms={}",
                fromLsn,
                wal.endLsn(),
                state.logs().size(),
                TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start));
    }
}
