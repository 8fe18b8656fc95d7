package io.walnut.node;

import io.walnut.node.security.OwnerOnly;
import io.walnut.wal.io.LockFile;
import io.walnut.wal.io.StorageLockedException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;

/** The node's data directory. While it is open, no other process can open it. */
public final class DataDirectory implements AutoCloseable {
    public static final String LOCK_FILE = "node.lock";
    private static final int MAX_OWNER_BYTES = 64;

    private final Path directory;
    private final LockFile lock;

    private DataDirectory(Path directory, LockFile lock) {
        this.directory = directory;
        this.lock = lock;
    }

    /** Locks the directory, and creates it if it is missing. */
    public static DataDirectory open(Path directory) throws StartException {
        Path absolute = directory.toAbsolutePath().normalize();
        try {
            Files.createDirectories(absolute, OwnerOnly.directory(absolute));
        } catch (IOException e) {
            Path file = nearestExisting(absolute);
            if (!Files.isDirectory(file)) {
                throw new StartException(
                        "data directory " + absolute + ": " + file + " is a file; set node.data-dir to a directory", e);
            }
            throw new StartException(
                    "data directory " + absolute + " cannot be created: " + e
                            + "; create it, or set node.data-dir to another directory",
                    e);
        }
        LockFile lock = null;
        try {
            lock = LockFile.take(absolute, LOCK_FILE);
            FileChannel file = lock.channel();
            file.truncate(0);
            file.write(ByteBuffer.wrap(thisProcess().getBytes(StandardCharsets.UTF_8)), 0);
            return new DataDirectory(absolute, lock);
        } catch (StorageLockedException e) {
            String owner = e.byThisProcess() ? thisProcess() : read(absolute.resolve(LOCK_FILE));
            throw new StartException(
                    "data directory " + absolute + " is in use by another process"
                            + (owner.isEmpty() ? "" : " (" + owner + ")")
                            + "; stop that process, or set node.data-dir to another directory",
                    e);
        } catch (IOException e) {
            close(lock, e);
            throw new StartException(
                    "data directory " + absolute + " cannot be written by user "
                            + System.getProperty("user.name") + ": " + e
                            + "; correct its owner and permissions, or how it is"
                            + " mounted, or set node.data-dir to another directory",
                    e);
        }
    }

    private static Path nearestExisting(Path path) {
        Path at = path;
        while (!Files.exists(at) && at.getParent() != null) {
            at = at.getParent();
        }
        return at;
    }

    private static String thisProcess() {
        return "pid " + ProcessHandle.current().pid();
    }

    /** Reads what the owner has written into the lock file. It keeps its lock although this process opens and closes the file. */
    private static String read(Path lockFile) {
        try (FileChannel file = FileChannel.open(lockFile, StandardOpenOption.READ)) {
            ByteBuffer owner = ByteBuffer.allocate(MAX_OWNER_BYTES);
            file.read(owner, 0);
            return StandardCharsets.UTF_8.decode(owner.flip()).toString();
        } catch (IOException e) {
            return ""; // the message then does not name the process
        }
    }

    private static void close(@Nullable LockFile file, IOException failure) {
        try {
            if (file != null) {
                file.close();
            }
        } catch (IOException e) {
            failure.addSuppressed(e);
        }
    }

    /** Returns the absolute path of the directory. */
    public Path path() {
        return directory;
    }

    /** Returns the directory in which the Raft group stores its log and snapshots. */
    public Path raft() {
        return raftIn(directory);
    }

    /** Returns the directory of the index of keys, which the node can rebuild. */
    public Path keys() {
        return directory.resolve("keys");
    }

    public static Path raftIn(Path dataDirectory) {
        return dataDirectory.resolve("raft");
    }

    @Override
    public void close() throws IOException {
        lock.close();
    }
}
