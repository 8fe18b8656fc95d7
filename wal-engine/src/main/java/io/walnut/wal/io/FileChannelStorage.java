package io.walnut.wal.io;

import io.walnut.wal.internal.format.Blocks;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileStore;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A directory of the file system, accessed through {@link FileChannel}. Works on every platform of the JDK. */
public final class FileChannelStorage implements Storage {
    private static final Logger LOG = LoggerFactory.getLogger(FileChannelStorage.class);
    private static final String LOCK_FILE = "LOCK";

    private final Path directory;
    private final boolean inspecting; // creates no lock file
    private final boolean pastPageCache;
    private final String reason;
    private volatile BooleanSupplier bypassWanted = () -> false;

    /**
     * Opens a directory, and creates it and its missing parents durably. Writes go through the page cache.
     *
     * @throws IOException if the path is not a directory and no directory can be created there
     */
    public static FileChannelStorage at(Path directory) throws IOException {
        return at(directory, false);
    }

    /**
     * Opens a directory like {@link #at(Path)}.
     *
     * @param pastPageCache whether durable writes of whole blocks bypass the page cache if the file system supports that.
     *     Such writes are faster, but the first read of the data has to come from the disk
     */
    public static FileChannelStorage at(Path directory, boolean pastPageCache) throws IOException {
        return at(directory, pastPageCache, "the only backend of this storage");
    }

    /**
     * Opens a directory like {@link #at(Path, boolean)}.
     *
     * @param reason why this storage was chosen, for {@link #backend()}
     */
    public static FileChannelStorage at(Path directory, boolean pastPageCache, String reason) throws IOException {
        Path absolute = directory.toAbsolutePath().normalize();
        createDurably(absolute);
        return new FileChannelStorage(absolute, false, pastPageCache && supportsDirectBlocks(absolute), reason);
    }

    /**
     * Returns whether direct I/O is possible in units of {@link Blocks#BYTES}. The JDK requires multiples of the block size
     * that the file system reports, which can be a megabyte on a network file system. On btrfs, some kernels keep zeros
     * in the page cache if another process reads a file during a direct write.
     */
    static boolean supportsDirectBlocks(Path directory) {
        try {
            FileStore store = Files.getFileStore(directory);
            return store.getBlockSize() <= Blocks.BYTES && !store.type().equals("btrfs");
        } catch (IOException | UnsupportedOperationException e) { // for example if /proc is hidden
            LOG.debug("cannot determine the block size of {}; writing through the page cache", directory, e);
            return false;
        }
    }

    /**
     * Opens an existing directory for inspection. Creates nothing: if there is no lock file, as in a copy of a directory,
     * {@link #lock} does nothing.
     */
    public static FileChannelStorage existing(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            throw new IOException(directory + " is not a directory");
        }
        return new FileChannelStorage(directory.toAbsolutePath().normalize(), true, false, "opened for inspection");
    }

    private FileChannelStorage(Path directory, boolean inspecting, boolean pastPageCache, String reason) {
        this.directory = directory;
        this.inspecting = inspecting;
        this.pastPageCache = pastPageCache;
        this.reason = reason;
    }

    private static void createDurably(Path directory) throws IOException {
        if (Files.isDirectory(directory)) {
            return;
        }
        Path parent = directory.getParent();
        if (parent != null) {
            createDurably(parent);
        }
        try {
            Files.createDirectory(directory);
        } catch (FileAlreadyExistsException e) {
            if (!Files.isDirectory(directory)) {
                throw new IOException(directory + " exists and is not a directory", e);
            }
        }
        if (parent != null) {
            sync(parent);
        }
    }

    @Override
    public StorageFile create(String name) throws IOException {
        Path path = path(name);
        try {
            return new FileChannelFile(
                    path,
                    FileChannel.open(
                            path, StandardOpenOption.CREATE_NEW, StandardOpenOption.READ, StandardOpenOption.WRITE),
                    true,
                    pastPageCache,
                    pastPageCache ? null : new DirectPhase(() -> bypassWanted.getAsBoolean()));
        } catch (FileSystemException e) {
            throw IoErrors.typed(e, path);
        }
    }

    @Override
    public StorageFile open(String name, boolean writable) throws IOException {
        return FileChannelFile.open(path(name), writable, pastPageCache);
    }

    @Override
    public List<String> list() throws IOException {
        var names = new ArrayList<String>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
            for (Path file : files) {
                if (Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
                    names.add(String.valueOf(file.getFileName()));
                }
            }
        }
        return names;
    }

    @Override
    public boolean exists(String name) {
        return Files.exists(path(name));
    }

    @Override
    public boolean isShared(String name) throws IOException {
        try {
            return !Integer.valueOf(1).equals(Files.getAttribute(path(name), "unix:nlink"));
        } catch (UnsupportedOperationException e) {
            return true; // the file system does not report the number of links
        }
    }

    @Override
    public void delete(String name) throws IOException {
        Files.delete(path(name));
    }

    @Override
    public void deleteGradually(String name) throws IOException {
        GradualDeletion.delete(path(name));
    }

    @Override
    public void rename(String from, String to) throws IOException {
        try {
            Files.move(path(from), path(to), StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        } catch (FileSystemException e) {
            throw IoErrors.typed(e, path(to));
        }
    }

    @Override
    public void linkOut(String name, Path target) throws IOException {
        linkOrCopy(path(name), target);
    }

    @Override
    public void linkIn(Path source, String name) throws IOException {
        linkOrCopy(source, path(name));
    }

    private static void linkOrCopy(Path source, Path target) throws IOException {
        try {
            Files.createLink(target, Files.isSymbolicLink(source) ? source.toRealPath() : source);
        } catch (FileAlreadyExistsException e) {
            throw e;
        } catch (UnsupportedOperationException | FileSystemException e) {
            copy(source, target);
        }
    }

    private static void copy(Path source, Path target) throws IOException {
        try {
            Files.copy(source, target);
            try (FileChannel copied = FileChannel.open(target, StandardOpenOption.WRITE)) {
                copied.force(true);
            }
        } catch (FileAlreadyExistsException e) {
            throw e;
        } catch (IOException e) {
            Files.deleteIfExists(target);
            throw IoErrors.typed(e, target);
        }
    }

    @Override
    public void deleteOutside(Path target) throws IOException {
        Files.delete(target);
    }

    @Override
    public void syncDirectory() throws IOException {
        sync(directory);
    }

    @Override
    public void syncOutside(Path outside) throws IOException {
        sync(outside);
    }

    /**
     * Uses a channel that an interrupt does not close; otherwise an interrupt could leave the outcome of a change unknown.
     */
    private static void sync(Path directory) throws IOException {
        try (AsynchronousFileChannel channel = AsynchronousFileChannel.open(directory, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }

    @Override
    public Closeable lock() throws IOException {
        if (!inspecting) {
            return LockFile.take(directory, LOCK_FILE);
        }
        Optional<LockFile> held = LockFile.holdExisting(directory, LOCK_FILE);
        return held.isPresent() ? held.get() : () -> {};
    }

    @Override
    public void bypassPageCacheWhile(BooleanSupplier condition) {
        if (supportsDirectBlocks(directory)) {
            bypassWanted = condition;
        }
    }

    @Override
    public BackendInUse backend() {
        return new BackendInUse(Backend.PORTABLE, reason);
    }

    @Override
    public String describe() {
        return directory.toString();
    }

    @Override
    public void close() {}

    private Path path(String name) {
        return directory.resolve(name);
    }
}
