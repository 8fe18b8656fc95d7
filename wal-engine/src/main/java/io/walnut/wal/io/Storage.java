package io.walnut.wal.io;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * A directory of files.
 *
 * <p>Names are plain file names. Changes to the directory itself (a file created, deleted, renamed or linked) are durable
 * only after {@link #syncDirectory()}. Implementations are safe for use by several threads.
 */
public interface Storage extends AutoCloseable {

    /** Creates an empty file and opens it for reading and writing. Fails if the file exists. */
    StorageFile create(String name) throws IOException;

    /** Opens an existing file, for reading only if {@code writable} is false. */
    StorageFile open(String name, boolean writable) throws IOException;

    /** Returns the names of the files in the directory, in no particular order. */
    List<String> list() throws IOException;

    boolean exists(String name) throws IOException;

    /**
     * Returns whether the file has other hard links, here or elsewhere, so that writing to it would change them too. Returns
     * true if that is unknown.
     */
    default boolean isShared(String name) throws IOException {
        return true;
    }

    /** Deletes a file. Readers that have it open can continue reading it. Fails if the file does not exist. */
    void delete(String name) throws IOException;

    /** Like {@link #delete}, but may free the space in the background, so that the syncs of other files need not wait for that. */
    default void deleteGradually(String name) throws IOException {
        delete(name);
    }

    /** Renames a file atomically, replacing the target if it exists. */
    void rename(String from, String to) throws IOException;

    /**
     * Creates {@code target}, outside this directory, with the content of a file of this directory: as a hard link if the
     * file system allows it, otherwise as a synced copy. The directory entry is durable after {@link #syncOutside(Path)}.
     * Fails if the target exists. A failed call leaves no partial file.
     */
    void linkOut(String name, Path target) throws IOException;

    /**
     * Adds a file from outside to this directory: as a hard link if the file system allows it, otherwise as a synced copy.
     * The directory entry is durable after {@link #syncDirectory()}. Fails if the name exists. A failed call leaves no
     * partial file.
     */
    void linkIn(Path source, String name) throws IOException;

    /** Deletes a file that {@link #linkOut} created. Fails if it does not exist. */
    void deleteOutside(Path target) throws IOException;

    /** Makes all changes to the entries of this directory durable. */
    void syncDirectory() throws IOException;

    /** Makes the entries of another directory durable, such as the one that contains the target of {@link #linkOut}. */
    void syncOutside(Path directory) throws IOException;

    /**
     * Locks the directory until the result is closed.
     *
     * @throws StorageLockedException if the directory is already locked, by this process or another one
     */
    Closeable lock() throws IOException;

    /**
     * Opens a queue through which one thread can have several durable writes in flight. The caller closes it before it closes
     * the storage. The queue of this default implementation performs each write inside {@link DurableWrites#submit}.
     *
     * @param depth maximum number of writes in flight, at least 1
     */
    default DurableWrites durableWrites(int depth) throws IOException {
        return new SequentialWrites(depth);
    }

    /** A hint, which the default implementation ignores. See {@link io.walnut.wal.Wal#bypassPageCacheWhile}. */
    default void bypassPageCacheWhile(BooleanSupplier condition) {}

    /** Returns how durable writes reach the disk, and why. */
    default BackendInUse backend() {
        return new BackendInUse(Backend.PORTABLE, "the only backend of this storage");
    }

    /** Returns the location for use in messages, such as {@code /data/wal}. */
    String describe();

    /** Releases the resources of the storage itself. Open files stay open. */
    @Override
    void close() throws IOException;
}
