package io.walnut.node.raft.repair;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.node.raft.state.LogsState;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks the files of the snapshots. While there is only one snapshot, keeps a copy of its image in {@code spare/}: without an
 * image, a member would have to give up its whole log. Not thread-safe.
 */
final class SnapshotFiles {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotFiles.class);
    private static final String IMAGE = "image";

    private final Path snapshots;
    private final Path spare;
    private final Path wal;
    private final Path index;

    /** The modification time of the image when it was last compared with its copy. */
    private @Nullable FileTime copied;

    SnapshotFiles(Path group) {
        this.snapshots = group.resolve("snapshots");
        this.spare = group.resolve("spare");
        this.wal = group.resolve("wal");
        this.index = group.resolve(LogsState.DIRECTORY);
    }

    /** Whether a snapshot links to a segment or an index file that has been replaced. */
    boolean haveOldLinks() throws IOException {
        for (Path snapshot : list(snapshots)) {
            Set<Object> linked = segments(snapshot);
            if ((!segments(wal).containsAll(linked) || hasOldIndexFile(snapshot)) && Files.exists(snapshot)) {
                return true;
            }
        }
        return false;
    }

    /** A repair keeps the name of an index file. A file that has been merged into another does not call for a new snapshot. */
    private boolean hasOldIndexFile(Path snapshot) throws IOException {
        for (Path link : list(snapshot)) {
            try {
                if (IndexMaintenance.isFileName(String.valueOf(link.getFileName()))
                        && !Files.isSameFile(link, index.resolve(link.getFileName()))) {
                    return true;
                }
            } catch (NoSuchFileException e) {
                // Merged or deleted.
            }
        }
        return false;
    }

    /** Verifies the images, and that their segments and index files are there. */
    boolean areGood() throws IOException {
        copied = null;
        for (Path snapshot : list(snapshots)) {
            try {
                for (String segment :
                        SnapshotImage.readHeader(snapshot.resolve(IMAGE)).files()) {
                    long _ = Files.size(snapshot.resolve(segment));
                }
            } catch (IOException e) {
                LOG.info("snapshot={} is replaced: {}", snapshot, e.toString());
                return false;
            }
        }
        return true;
    }

    /** Brings the copy up to date. Returns false if the image is damaged. */
    boolean keepSpare() throws IOException {
        List<Path> all = list(snapshots);
        if (all.size() != 1) {
            if (Files.exists(spare) && (all.isEmpty() || !areGood())) {
                return all.isEmpty(); // keep the spare, which may be the last good image
            }
            DurableFiles.deleteTree(spare);
            copied = null;
            return true;
        }
        Path image = all.getFirst().resolve(IMAGE);
        Path copy = spare.resolve(all.getFirst().getFileName());
        FileTime written = Files.getLastModifiedTime(image);
        if (!written.equals(copied) && (!Files.exists(copy) || Files.mismatch(image, copy) >= 0)) {
            if (!areGood()) {
                return false;
            }
            DurableFiles.deleteTree(spare);
            Files.createDirectory(spare);
            Files.copy(image, copy);
            DurableFiles.syncTree(spare);
        }
        copied = written;
        return true;
    }

    /** Replaces the image with its copy, unless that is damaged too. Returns whether it did. */
    boolean restoreSpare() throws IOException {
        for (Path copy : list(spare)) {
            Path image = snapshots.resolve(copy.getFileName()).resolve(IMAGE);
            try {
                var _ = SnapshotImage.readHeader(copy);
                DurableFiles.replaceWithCopy(image, copy);
                LOG.warn("{} was restored from {}", image, copy);
                return true;
            } catch (IOException e) {
                LOG.warn("cannot restore {}: {}", image, e.toString());
            }
        }
        return false;
    }

    /** Returns the keys of the segment files in a directory. */
    static Set<Object> segments(Path directory) throws IOException {
        Set<Object> keys = new HashSet<>();
        for (Path file : list(directory)) {
            try {
                if (file.toString().endsWith(".seg")) {
                    keys.add(Files.readAttributes(file, BasicFileAttributes.class)
                            .fileKey());
                }
            } catch (NoSuchFileException e) {
                // Trimmed meanwhile.
            }
        }
        return keys;
    }

    private static List<Path> list(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.toList();
        } catch (NoSuchFileException | NotDirectoryException e) {
            return List.of();
        }
    }
}
