package io.walnut.node.files;

import io.walnut.node.security.OwnerOnly;
import io.walnut.wal.io.GradualDeletion;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Operations on files and directories that must survive a power cut. */
public final class DurableFiles {
    private DurableFiles() {}

    /** Replaces the content of {@code file}. Durable on return; a crash leaves either the old content or the new. */
    public static void replace(Path file, ByteBuffer content) throws IOException {
        Path fresh = file.resolveSibling(file.getFileName() + ".new");
        try (FileChannel channel = FileChannel.open(
                fresh,
                Set.of(StandardOpenOption.WRITE, StandardOpenOption.CREATE, StandardOpenOption.TRUNCATE_EXISTING),
                OwnerOnly.file(fresh))) {
            while (content.hasRemaining()) {
                channel.write(content);
            }
            channel.force(true);
        }
        Files.move(fresh, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        syncDirectory(parent(file));
    }

    /** Like {@link #replace}, with the content of another file, which may be too large for the heap. */
    public static void replaceWithCopy(Path file, Path source) throws IOException {
        Path fresh = file.resolveSibling(file.getFileName() + ".new");
        Files.copy(source, fresh, StandardCopyOption.REPLACE_EXISTING);
        syncTree(fresh);
        Files.move(fresh, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        syncDirectory(parent(file));
    }

    /** Makes the directory's entries durable. Ratis never does this, and a power cut can undo a rename without it. */
    public static void syncDirectory(Path directory) throws IOException {
        try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }

    /** Makes {@code root} and everything below it durable, children first. */
    public static void syncTree(Path root) throws IOException {
        for (Path path : bottomUp(root)) {
            try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
                channel.force(true);
            }
        }
    }

    /** Links a file, or copies it if the file system has no hard links, as the WAL does. Not durable on return. */
    public static Path link(Path file, Path link) throws IOException {
        try {
            return Files.createLink(link, file);
        } catch (UnsupportedOperationException | FileSystemException e) {
            return Files.copy(file, link, StandardCopyOption.COPY_ATTRIBUTES);
        }
    }

    /** Deletes {@code root} and everything below it, if it exists. The deletion is not durable on return. */
    public static void deleteTree(Path root) throws IOException {
        if (Files.exists(root)) {
            for (Path path : bottomUp(root)) {
                try {
                    GradualDeletion.delete(path); // the file may be the last link to a segment
                } catch (NoSuchFileException e) {
                    // Another thread has deleted it.
                }
            }
        }
    }

    private static List<Path> bottomUp(Path root) throws IOException {
        try (Stream<Path> paths = Files.walk(root)) {
            return paths.sorted(Comparator.reverseOrder()).toList();
        }
    }

    private static Path parent(Path file) {
        Path parent = file.toAbsolutePath().getParent();
        if (parent == null) {
            throw new IllegalArgumentException(file + " has no directory");
        }
        return parent;
    }
}
