package io.walnut.cli.backup;

import io.walnut.node.raft.vote.DurableFiles;
import io.walnut.node.security.OwnerOnly;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Stores each object as a file that only its owner can read. A crash may leave a file {@code NAME.*.tmp}. */
record DirectoryLocation(Path root) implements Location {
    @Override
    public void requireExists() throws IOException {
        if (!Files.isDirectory(root)) {
            throw new IOException(root + " does not exist; check the path, and that its volume is mounted");
        }
    }

    @Override
    public void put(String folder, String name, byte[] bytes) throws IOException {
        Path directory = root.resolve(folder);
        create(directory);
        Path fresh = Files.createTempFile(directory, name + ".", ".tmp");
        try {
            try (FileChannel file = FileChannel.open(fresh, StandardOpenOption.WRITE)) {
                for (ByteBuffer left = ByteBuffer.wrap(bytes); left.hasRemaining(); ) {
                    file.write(left);
                }
                file.force(true);
            }
            Files.move(fresh, directory.resolve(name), StandardCopyOption.ATOMIC_MOVE);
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

    @Override
    public Optional<byte[]> get(String folder, String name) throws IOException {
        try (InputStream in = Files.newInputStream(root.resolve(folder, name))) {
            return Optional.of(in.readNBytes(MAX_BYTES));
        } catch (NoSuchFileException e) {
            return Optional.empty();
        }
    }

    @Override
    public List<String> list(String folder) throws IOException {
        try (Stream<Path> files = Files.list(root.resolve(folder))) {
            return files.map(file -> file.getFileName().toString()).toList();
        } catch (NoSuchFileException e) {
            return List.of();
        }
    }

    @Override
    public void delete(String folder, String name) throws IOException {
        if (Files.deleteIfExists(root.resolve(folder, name))) {
            DurableFiles.syncDirectory(root.resolve(folder));
        }
    }

    @Override
    public String toString() {
        return root.toString();
    }
}
