package io.walnut.node.raft.snapshot;

import io.walnut.node.files.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Passes the links of a deleted snapshot on to the next one. Most segments are in both, and making and deleting a link each writes
 * the segment's inode, in the file system journal that the syncs of the WAL wait for. Checking a link writes nothing.
 */
final class ReusedLinks {
    private ReusedLinks() {}

    /**
     * Deletes a snapshot by turning its directory into that of the next one, unless that exists. Only links to segments of the
     * latest snapshot stay, so they keep no disk space of their own.
     */
    static void keep(Snapshot deleted, Snapshot latest, Path building) throws IOException {
        if (Files.exists(building)) {
            DurableFiles.deleteTree(deleted.directory());
            return;
        }
        Files.move(deleted.directory(), building, StandardCopyOption.ATOMIC_MOVE);
        Set<String> segments = new HashSet<>(latest.image().segments());
        for (Path link : list(building)) {
            // An installed snapshot has the leader's names, which other files can have here.
            if (!segments.contains(name(link))
                    || !isSameFile(link, latest.directory().resolve(name(link)))) {
                DurableFiles.deleteTree(link);
            }
        }
    }

    /** Deletes everything in {@code building} but the links to present files of the WAL, and returns the names of those. */
    static Set<String> take(Path building, Path wal) throws IOException {
        Set<String> names = new HashSet<>();
        for (Path link : list(building)) {
            if (isSameFile(link, wal.resolve(name(link)))) {
                names.add(name(link));
            } else {
                DurableFiles.deleteTree(link);
            }
        }
        return names;
    }

    private static boolean isSameFile(Path link, Path file) throws IOException {
        try {
            return Files.isSameFile(link, file);
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    private static String name(Path file) {
        return String.valueOf(file.getFileName());
    }

    private static List<Path> list(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.toList();
        }
    }
}
