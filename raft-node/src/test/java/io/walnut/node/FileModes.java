package io.walnut.node;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Reads and sets the permissions of files. */
final class FileModes {
    private FileModes() {}

    /** Creates a directory that everyone can read, like a mounted volume. */
    static Path createShared(Path directory) throws IOException {
        return Files.setPosixFilePermissions(
                Files.createDirectory(directory), PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    static boolean isPrivate(Path path) throws IOException {
        return PosixFilePermissions.toString(Files.getPosixFilePermissions(path))
                .endsWith("------");
    }

    /** Returns the paths below a directory that grant anything to the group or to others. The lock file holds only a process id. */
    static List<Path> sharedBelow(Path root) throws IOException {
        List<Path> shared = new ArrayList<>();
        try (Stream<Path> paths = Files.walk(root)) {
            for (Path path : paths.skip(1).toList()) {
                if (!isPrivate(path) && !path.endsWith("node.lock")) {
                    shared.add(root.relativize(path));
                }
            }
        }
        return shared;
    }
}
