package io.walnut.node.raft;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Finds and damages a member's files. */
public final class Rot {
    private Rot() {}

    /** A byte of a file. */
    public record Spot(Path file, long position) {
        /** Flips a bit. A negative position counts from the end. */
        public void flip() throws IOException {
            try (RandomAccessFile bytes = new RandomAccessFile(file.toFile(), "rw")) {
                long at = Math.floorMod(position, bytes.length());
                bytes.seek(at);
                int old = bytes.read();
                bytes.seek(at);
                bytes.write(old ^ 1);
            }
        }
    }

    /** Returns where a text begins in the WAL of a group directory. */
    public static Spot find(Path group, String text) throws IOException {
        for (Path segment : files(group.resolve("wal"), ".seg")) {
            try {
                int at = Files.readString(segment, StandardCharsets.ISO_8859_1).indexOf(text);
                if (at >= 0) {
                    return new Spot(segment, at);
                }
            } catch (NoSuchFileException e) {
                // The member has dropped its prepared segment.
            }
        }
        throw new AssertionError(group + " does not have " + text);
    }

    public static List<Path> files(Path directory, String ending) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(file -> file.toString().endsWith(ending))
                    .sorted()
                    .toList();
        }
    }
}
