package io.walnut.node.raft.repair;

import io.walnut.node.files.DurableFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The files in a Raft group's directory that hold entries, and are neither segments of its WAL nor links to them. */
record ReplacedSegments(Path group) {
    private static final Logger LOG = LoggerFactory.getLogger(ReplacedSegments.class);

    /**
     * Deletes the quarantined segments, but keeps their reports. Call this only if the member lacks no entry, because a repair takes copies
     * from these files.
     */
    void deleteQuarantined() throws IOException {
        Path wal = group.resolve("wal");
        try (DirectoryStream<Path> files = Files.newDirectoryStream(wal, "*.seg*.quarantined")) {
            for (Path file : files) {
                LOG.info("deleting {}, because it was repaired and storage.erase-within is set", file);
                Files.delete(file);
                DurableFiles.syncDirectory(wal);
            }
        }
    }

    /** Throws {@link NoSuchFileException} if the files change during the search. */
    Optional<Path> findAny() throws IOException {
        Path wal = group.resolve("wal");
        Set<Object> own = SnapshotFiles.segments(wal);
        try (Stream<Path> found = Files.find(
                group,
                Integer.MAX_VALUE,
                (file, attributes) -> attributes.isRegularFile()
                        && holdsEntries(file)
                        && !wal.equals(file.getParent())
                        && !own.contains(attributes.fileKey()))) {
            return found.findAny();
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private boolean holdsEntries(Path file) {
        return file.startsWith(group.resolve("received"))
                || String.valueOf(file.getFileName()).matches(".*\\.seg\\b(?!.*\\.report).*");
    }
}
