package io.walnut.node.objects;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * A directory or a part of a bucket that stores objects. Thread-safe. All methods block.
 *
 * <p>A name is a relative path such as {@code folder/name}. Its parts consist of letters, digits, '.', '_' and '-', and do not begin
 * with a dot. If {@link #put} or {@link #delete} fails, its outcome is unknown, and it may still take effect later.
 */
public interface ObjectStore extends AutoCloseable {
    /** Limits the memory that one read takes. */
    int MAX_BYTES = 256 << 20;

    /** Creates or replaces an object with the remaining bytes of a buffer, which is not changed. Atomic, and durable on return. */
    void put(String name, ByteBuffer content) throws IOException;

    default void put(String name, byte[] content) throws IOException {
        put(name, ByteBuffer.wrap(content));
    }

    /** Reads a whole object. Returns empty if it does not exist. */
    default Optional<byte[]> get(String name) throws IOException {
        try {
            return Optional.of(get(name, 0, MAX_BYTES));
        } catch (MissingObjectException e) {
            return Optional.empty();
        }
    }

    /**
     * Reads a part of an object. Returns fewer than {@code length} bytes only if the object ends earlier.
     *
     * @throws MissingObjectException if the object does not exist
     */
    byte[] get(String name, long offset, int length) throws IOException;

    /**
     * Passes the names of the objects directly in a folder to a consumer, without the folder and in any order. The folder need not
     * exist. Includes every object whose {@link #put} has returned. An unfinished put may appear as {@code NAME.DIGITS.tmp}.
     */
    void list(String folder, Consumer<String> names) throws IOException;

    default List<String> list(String folder) throws IOException {
        List<String> names = new ArrayList<>();
        list(folder, names::add);
        return names;
    }

    /** Returns when an object was stored, by the clock of the store. Empty if the object does not exist, or the store does not say. */
    default Optional<Instant> lastModified(String name) throws IOException {
        return Optional.empty();
    }

    /** Durably deletes an object, if it exists. */
    void delete(String name) throws IOException;

    /** Like {@link #delete}, but leaves neither an old version nor a delete marker in a versioned bucket, if the store allows that. */
    default void deleteWithoutTrace(String name) throws IOException {
        delete(name);
    }

    /** Locks an object at least as long and as strictly as requested. Fails if the store does not support Object Lock. */
    default void lock(String name, ObjectLock lock) throws IOException {
        throw new IOException(this + " does not support Object Lock; use an S3 bucket that has it enabled");
    }

    /** Fails if the location itself is missing, as after a typing error or when a volume is not mounted. */
    default void requireExists() throws IOException {}

    @Override
    default void close() {}
}
