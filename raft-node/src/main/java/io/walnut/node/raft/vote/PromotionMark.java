package io.walnut.node.raft.vote;

import io.walnut.node.files.DurableFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;

/** The empty file {@code promoted-at-INDEX}, which names the last entry that a promoted or restored directory began with. */
public final class PromotionMark {
    private PromotionMark() {}

    /** Durable on return. */
    public static void write(Path groupDirectory, long index) throws IOException {
        DurableFiles.replace(file(groupDirectory, index), ByteBuffer.allocate(0));
    }

    public static boolean exists(Path groupDirectory, long index) {
        return Files.exists(file(groupDirectory, index));
    }

    private static Path file(Path groupDirectory, long index) {
        return groupDirectory.resolve("promoted-at-" + index);
    }
}
