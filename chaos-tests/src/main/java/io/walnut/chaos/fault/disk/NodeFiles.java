package io.walnut.chaos.fault.disk;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Finds the files of a node's data directory by their purpose. */
enum NodeFiles {
    /**
     * Segments of the log without the two newest. One of those may be an empty one, prepared ahead. In the other, damage at the
     * end looks like a torn write, which a node is documented to cut off without an error.
     */
    SEALED_SEGMENTS("wal/[^/]+\\.seg", 2),
    SEGMENTS("wal/[^/]+\\.seg", 0),
    VOTES("(.*/)?(votes|raft-meta)", 0),
    SNAPSHOTS("(.*/)?image", 0),
    /** Index files and their copies. The links in snapshots lead to the same files. */
    INDEX("index/[^/]+\\.(batches|logs)(\\.copy)?", 0),
    MANIFEST("wal/MANIFEST", 0),
    EVIDENCE("(damaged-.*|wal/.*\\.quarantined)", 0),
    ALL(".*", 0);

    private static final int ATTEMPTS = 20;
    private static final int FOOTER_BYTES = 64;

    private final String pattern;
    private final int spared;

    NodeFiles(String pattern, int spared) {
        this.pattern = pattern;
        this.spared = spared;
    }

    /** Returns these files, sorted by name. The node may run: if it deletes a file meanwhile, this starts again. */
    List<Path> in(Path directory) throws IOException {
        for (int i = 1; ; i++) {
            try {
                return list(directory);
            } catch (UncheckedIOException e) {
                if (i == ATTEMPTS) {
                    throw e.getCause();
                }
            }
        }
    }

    private List<Path> list(Path directory) throws IOException {
        try (Stream<Path> walk = Files.walk(directory)) {
            List<Path> found = walk.filter(Files::isRegularFile)
                    .filter(path -> ("/" + directory.relativize(path)).matches("(.*/)?" + pattern))
                    .sorted()
                    .toList();
            return found.subList(0, Math.max(0, found.size() - spared)).stream()
                    .filter(file -> this != SEALED_SEGMENTS || isSealed(file))
                    .toList();
        }
    }

    /** After a repair or a cleaning, the active segment is not among the newest files. */
    static boolean isSealed(Path segment) {
        try (FileChannel file = FileChannel.open(segment)) {
            ByteBuffer magic = ByteBuffer.allocate(Long.BYTES);
            file.read(magic, Math.max(0, file.size() - FOOTER_BYTES));
            return magic.flip().equals(StandardCharsets.US_ASCII.encode("WALNUTFT"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
