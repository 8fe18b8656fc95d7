package io.walnut.node.raft.vote;

import io.walnut.node.files.DurableFiles;
import io.walnut.wal.logs.archive.PackId;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file {@code confirmed-pack} in the directory of a standby's Raft group. It holds a pack id, written as a file name. The standby has
 * applied no later pack, so it still has the records of all later packs, and a takeover keeps those records.
 */
public final class ConfirmedPack {
    private static final Logger LOG = LoggerFactory.getLogger(ConfirmedPack.class);
    private static final String FILE_NAME = "confirmed-pack";

    private ConfirmedPack() {}

    /** Durable on return. */
    public static void write(Path groupDirectory, PackId id) throws IOException {
        DurableFiles.replace(groupDirectory.resolve(FILE_NAME), StandardCharsets.UTF_8.encode(id.fileName() + "\n"));
    }

    /** Returns nothing if the file is missing or unusable. */
    public static Optional<PackId> read(Path groupDirectory) {
        Path file = groupDirectory.resolve(FILE_NAME);
        try {
            return Files.exists(file) ? PackId.parse(Files.readString(file).strip()) : Optional.empty();
        } catch (IOException e) {
            LOG.warn("{} is not usable and is ignored: {}", file, e.getMessage());
            return Optional.empty();
        }
    }

    public static void delete(Path groupDirectory) throws IOException {
        Files.deleteIfExists(groupDirectory.resolve(FILE_NAME));
    }
}
