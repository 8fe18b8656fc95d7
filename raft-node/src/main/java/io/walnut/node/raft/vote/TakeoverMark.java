package io.walnut.node.raft.vote;

import io.walnut.node.files.DurableFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file {@code taken-over} in the directory of a Raft group that a standby has started. It is one line with the components below,
 * separated by spaces. Readers ignore further fields. It serves messages and the repetition of the takeover; no vote depends on it.
 *
 * @param oldGroup the group that the standby followed
 * @param index the last entry that the standby had received
 * @param timeMs the time of the logs at that entry; 0 if no entry had a time
 * @param logs the number of named logs at that entry
 * @param packs the number of packs in which these logs have archived records
 * @param packBytes the size of these packs
 * @param folders the folders of these packs; release 0.3.0 does not write them
 */
public record TakeoverMark(
        UUID oldGroup, long index, long timeMs, int logs, int packs, long packBytes, List<String> folders) {
    private static final Logger LOG = LoggerFactory.getLogger(TakeoverMark.class);
    private static final String FILE_NAME = "taken-over";

    /** Durable on return. */
    public void write(Path groupDirectory) throws IOException {
        DurableFiles.replace(
                groupDirectory.resolve(FILE_NAME),
                StandardCharsets.UTF_8.encode(oldGroup + " " + index + " " + timeMs + " " + logs + " " + packs + " "
                        + packBytes + " " + String.join(",", folders) + "\n"));
    }

    /** Returns nothing if the file is missing or unusable. */
    public static Optional<TakeoverMark> read(Path groupDirectory) {
        Path file = groupDirectory.resolve(FILE_NAME);
        if (!Files.exists(file)) {
            return Optional.empty();
        }
        try {
            String[] fields = Files.readString(file).strip().split(" ", -1);
            if (fields.length < 6) {
                throw new IOException("found " + fields.length + " fields, expected 6");
            }
            return Optional.of(new TakeoverMark(
                    UUID.fromString(fields[0]),
                    Long.parseLong(fields[1]),
                    Long.parseLong(fields[2]),
                    Integer.parseInt(fields[3]),
                    Integer.parseInt(fields[4]),
                    Long.parseLong(fields[5]),
                    fields.length > 6 ? List.of(fields[6].split(",", -1)) : List.of()));
        } catch (IOException | IllegalArgumentException e) {
            LOG.warn("{} is not usable and is ignored: {}", file, e.getMessage());
            return Optional.empty();
        }
    }
}
