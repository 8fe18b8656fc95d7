package io.walnut.node.objects;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.security.OwnerOnly;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.Arrays;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;

/** Stores each object as a file that only its owner can read. A crash may leave a file {@code NAME.DIGITS.tmp}. */
public record DirectoryObjectStore(Path root) implements ObjectStore {
    /** A channel copies each heap buffer into a direct buffer of the same size, which the thread then keeps. */
    private static final int STEP_BYTES = 256 << 10;

    public DirectoryObjectStore {
        root = root.toAbsolutePath().normalize();
    }

    @Override
    public void requireExists() throws IOException {
        if (!Files.isDirectory(root)) {
            throw new IOException(root + " does not exist; check the path, and that its volume is mounted");
        }
    }

    @Override
    public void put(String name, ByteBuffer content) throws IOException {
        Path target = path(name);
        Path directory = Objects.requireNonNull(target.getParent());
        create(directory);
        Path fresh = Files.createTempFile(directory, target.getFileName() + ".", ".tmp");
        try {
            try (FileChannel file = FileChannel.open(fresh, StandardOpenOption.WRITE)) {
                for (int at = content.position(); at < content.limit(); ) {
                    at += file.write(content.slice(at, Math.min(STEP_BYTES, content.limit() - at)));
                }
                file.force(true);
            }
            Files.move(fresh, target, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            Files.deleteIfExists(fresh);
            throw new IOException("cannot write to " + directory + ": " + e.getMessage(), e);
        }
        DurableFiles.syncDirectory(directory);
    }

    private static void create(Path directory) throws IOException {
        Path parent = directory.getParent();
        if (parent != null && !Files.isDirectory(directory)) {
            create(parent);
            Files.createDirectories(directory, OwnerOnly.directory(directory));
            DurableFiles.syncDirectory(parent);
        }
    }

    /** Also returns empty if the directory is missing, as it is before the first backup. */
    @Override
    public Optional<byte[]> get(String name) throws IOException {
        return read(name, 0, MAX_BYTES);
    }

    @Override
    public byte[] get(String name, long offset, int length) throws IOException {
        ObjectArguments.checkRange(offset, length);
        Optional<byte[]> bytes = read(name, offset, length);
        if (bytes.isEmpty()) {
            requireExists(); // a volume that is not mounted is an outage, and says nothing about the object
        }
        return bytes.orElseThrow(() -> new MissingObjectException(this, name));
    }

    private Optional<byte[]> read(String name, long offset, int length) throws IOException {
        try (FileChannel file = FileChannel.open(path(name))) {
            byte[] bytes = new byte[Math.clamp(file.size() - offset, 0, length)];
            for (int at = 0; at < bytes.length; ) {
                int read = file.read(ByteBuffer.wrap(bytes, at, Math.min(STEP_BYTES, bytes.length - at)), offset + at);
                if (read < 0) {
                    return Optional.of(Arrays.copyOf(bytes, at));
                }
                at += read;
            }
            return Optional.of(bytes);
        } catch (NoSuchFileException e) {
            return Optional.empty();
        }
    }

    @Override
    public void list(String folder, Consumer<String> names) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(path(folder), file -> !Files.isDirectory(file))) {
            files.forEach(file -> names.accept(file.getFileName().toString()));
        } catch (DirectoryIteratorException e) {
            throw new IOException("cannot list " + path(folder) + ": " + e.getMessage(), e);
        } catch (NoSuchFileException e) {
            // A folder appears with its first object.
        }
    }

    @Override
    public Optional<Instant> lastModified(String name) throws IOException {
        try {
            return Optional.of(Files.getLastModifiedTime(path(name)).toInstant());
        } catch (NoSuchFileException e) {
            return Optional.empty();
        }
    }

    @Override
    public void delete(String name) throws IOException {
        Path file = path(name);
        if (Files.deleteIfExists(file)) {
            DurableFiles.syncDirectory(Objects.requireNonNull(file.getParent()));
        }
    }

    private Path path(String name) {
        return root.resolve(ObjectArguments.checkName(name));
    }

    @Override
    public String toString() {
        return root.toString();
    }
}
