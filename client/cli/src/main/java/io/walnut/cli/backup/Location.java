package io.walnut.cli.backup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** A directory or a part of a bucket, in which objects are stored by folder and name. Thread-safe. */
interface Location extends AutoCloseable {
    /** Limits the memory that reading an object takes. */
    int MAX_BYTES = 256 << 20;

    /** Throws an {@link IllegalArgumentException} if the text or the variables are wrong. */
    static Location of(String text, Map<String, String> variables) throws IOException {
        if (text.startsWith("s3://")) {
            return new S3Location(text, variables);
        }
        if (text.isBlank() || text.matches("\\w{2,}:/.*")) {
            throw new IllegalArgumentException(
                    "found the location '" + text + "', expected a directory or s3://BUCKET/PREFIX");
        }
        if (Files.isRegularFile(Path.of(text))) {
            throw new IllegalArgumentException(text + " is a file; name a directory");
        }
        return new DirectoryLocation(Path.of(text).toAbsolutePath().normalize());
    }

    /** Fails if the place itself is missing, as after a typing error or when a volume is not mounted. */
    default void requireExists() throws IOException {}

    /** Creates or replaces an object. Atomic, and durable on return. */
    void put(String folder, String name, byte[] bytes) throws IOException;

    Optional<byte[]> get(String folder, String name) throws IOException;

    /** Returns the names in a folder, which need not exist. Includes every object whose {@link #put} has returned. */
    List<String> list(String folder) throws IOException;

    /** Durably deletes an object, if it exists. */
    void delete(String folder, String name) throws IOException;

    @Override
    default void close() {}
}
