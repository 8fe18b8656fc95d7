package io.walnut.node.raft.storage;

import io.walnut.node.files.DurableFiles;
import io.walnut.wal.Checkpoint;
import io.walnut.wal.LsnRange;
import io.walnut.wal.Wal;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Keeps the segments that leave the log although their entries may be committed: when a snapshot replaces the log, and when the log
 * is cut off at a damaged entry. The other members may turn out to have no good copy of such an entry. Each file is a hard link,
 * {@code dropped/FROM-TO-RANDOM.seg}, and stays until the log has these entries again.
 *
 * <p>One thread at a time may call {@link #keep}. Others may list and delete files meanwhile.
 */
public final class DroppedSegments {
    public static final String DIRECTORY = "dropped";

    private static final Pattern NAME = Pattern.compile("(\\d{1,18})-(\\d{1,18})-[0-9a-f-]+\\.seg");

    private final Path group;
    private final Path directory;
    private final Path staging;

    /** A kept file, and the entries of the log that it held. */
    public record Kept(Path path, LsnRange entries) {}

    public DroppedSegments(Path groupDirectory) {
        this.group = groupDirectory;
        this.directory = group.resolve(DIRECTORY);
        this.staging = group.resolve("dropping");
    }

    /** Keeps the segments that have entries from {@code index} on. Durable on return. */
    public void keep(Wal wal, long index) throws IOException {
        if (Math.max(index, wal.startLsn()) >= wal.endLsn()) {
            return;
        }
        deleteLeftovers();
        Files.createDirectories(directory);
        try {
            for (Checkpoint.CheckpointSegment segment :
                    wal.checkpoint(Files.createDirectory(staging)).segments()) {
                long from = Math.max(index, segment.baseLsn());
                if (from < segment.endLsn()) {
                    String name = from + "-" + segment.endLsn() + "-" + UUID.randomUUID() + ".seg";
                    Files.move(segment.path(), directory.resolve(name), StandardCopyOption.ATOMIC_MOVE);
                }
            }
        } finally {
            deleteLeftovers();
        }
        DurableFiles.syncDirectory(directory);
        DurableFiles.syncDirectory(group);
    }

    /** Keeps a segment of a snapshot for entries that the log has lost. Durable on return, and may be repeated. */
    public void keep(Path segment, LsnRange entries) throws IOException {
        Path link = Files.createDirectories(directory).resolve(entries.from() + "-" + entries.to() + "-0.seg");
        if (!Files.exists(link)) {
            DurableFiles.syncTree(DurableFiles.link(segment, link));
        }
        DurableFiles.syncDirectory(directory);
        DurableFiles.syncDirectory(group);
    }

    /** Deletes the files that a crash during {@link #keep} has left behind. The log had not been changed at that point. */
    public void deleteLeftovers() throws IOException {
        DurableFiles.deleteTree(staging);
    }

    public List<Kept> list() throws IOException {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        List<Kept> kept = new ArrayList<>();
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.toList()) {
                Matcher name = NAME.matcher(file.getFileName().toString());
                if (name.matches()) {
                    kept.add(
                            new Kept(file, new LsnRange(Long.parseLong(name.group(1)), Long.parseLong(name.group(2)))));
                }
            }
        }
        return Collections.unmodifiableList(kept);
    }
}
