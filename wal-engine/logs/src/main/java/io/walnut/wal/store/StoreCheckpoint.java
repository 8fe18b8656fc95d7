package io.walnut.wal.store;

import io.walnut.wal.Checkpoint;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.Storage;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies an open store to a new directory of the file system. The copy consists of a WAL that has adopted links to the
 * segments, an image of the index, and links to its files.
 *
 * <pre>
 *  TARGET.making/links/    the segments, until the copy has adopted them
 *  TARGET.making/store/    the copy; renamed to TARGET when it is durable
 * </pre>
 */
final class StoreCheckpoint {
    private static final Logger LOG = LoggerFactory.getLogger(StoreCheckpoint.class);

    private StoreCheckpoint() {}

    /**
     * Creates the copy.
     *
     * @param applier has the index; the caller ensures that no records are trimmed meanwhile
     * @param target appears only when the whole copy is durable
     */
    static void make(Wal wal, StoreApplier applier, Path target) throws IOException {
        Path absolute = target.toAbsolutePath();
        Path making = absolute.resolveSibling(absolute.getFileName() + ".making");
        if (Files.exists(absolute)) {
            throw new FileAlreadyExistsException(target.toString());
        }
        Files.createDirectory(making);
        try {
            Path links = Files.createDirectory(making.resolve("links"));
            Path store = Files.createDirectory(making.resolve("store"));
            fill(store, links, wal, applier);
            Files.move(store, absolute, StandardCopyOption.ATOMIC_MOVE);
            try (Storage beside = FileChannelStorage.existing(absolute)) {
                beside.syncOutside(absolute.resolveSibling("."));
            }
        } finally {
            deleteTree(making);
        }
    }

    private static void fill(Path directory, Path links, Wal wal, StoreApplier applier) throws IOException {
        Storage storage = FileChannelStorage.at(directory);
        // Not the options of the store, whose observer must not be notified of the copy. Small sizes, because nothing
        // is appended.
        WalOptions options = WalOptions.defaults().withSizes(1 << 20, 1 << 16, 1 << 20);
        try (Wal copy = Wal.open(storage, options)) {
            // The image comes first, so that the segments have all its commands. Nothing opens the copy in between.
            long _ = new ImageFiles(storage).write(applier, (_, image) -> {
                image.linkFilesInto(directory);
                storage.syncDirectory();
            });
            Checkpoint checkpoint = wal.checkpoint(links);
            if (checkpoint.segments().isEmpty()) {
                copy.reset(checkpoint.endLsn());
            } else {
                List<Path> segments = checkpoint.segments().stream()
                        .map(Checkpoint.CheckpointSegment::path)
                        .toList();
                copy.adopt(segments, checkpoint.endLsn());
                copy.trimBefore(checkpoint.startLsn());
            }
        }
    }

    private static void deleteTree(Path root) {
        try (Stream<Path> paths = Files.walk(root)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        } catch (IOException | UncheckedIOException e) {
            LOG.warn("cannot delete the temporary directory {}; delete it by hand", root, e);
        }
    }
}
