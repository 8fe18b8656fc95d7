package io.walnut.cli.local;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.stream.Stream;

/**
 * A lock on the directory of a cluster, so that two runs of {@code walnut up} do not create or start the same cluster at once.
 */
final class UpLock implements AutoCloseable {
    static final String FILE = "up.lock";

    private final Path directory;
    private final FileChannel file;

    private UpLock(Path directory, FileChannel file) {
        this.directory = directory;
        this.file = file;
    }

    /**
     * Takes the lock, and creates the directory if it does not exist.
     *
     * @throws IOException also if another process holds the lock
     */
    static UpLock take(Path directory, String command) throws IOException {
        Path absolute = ClusterFiles.requireDirectory(directory);
        Files.createDirectories(absolute);
        FileChannel file =
                FileChannel.open(absolute.resolve(FILE), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        FileLock lock = file.tryLock();
        if (lock == null) {
            file.close();
            throw new IOException("another 'walnut " + command + "' is running in " + absolute
                    + "; wait until it has ended, and run this command again if necessary");
        }
        return new UpLock(absolute, file);
    }

    /** Releases the lock, and deletes the directory if there is nothing else in it. */
    @Override
    public void close() throws IOException {
        try (file) {
            if (Files.isDirectory(directory) && isEmpty()) {
                Files.deleteIfExists(directory.resolve(FILE));
                Files.delete(directory);
            }
        }
    }

    private boolean isEmpty() throws IOException {
        try (Stream<Path> children = Files.list(directory)) {
            return children.allMatch(child -> child.endsWith(FILE));
        }
    }
}
