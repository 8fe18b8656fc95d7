package io.walnut.cli.backup;

import io.walnut.node.files.DurableFiles;
import io.walnut.wal.logs.BackupMark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Determines, while a backup is being made, whether it continues the previous backup, and how far its entries can be replayed from there.
 * Thread-safe.
 */
final class ReplayPoints {
    private final Archive archive;
    private final @Nullable Backup earlier;
    private final long earlierIndex;
    private final long index;
    private final Path scratch;
    private final Map<String, BackupEntries.Whole> bySegment = new ConcurrentHashMap<>();

    /** @param index the last entry of the new backup */
    ReplayPoints(Archive archive, @Nullable Backup earlier, long index, Path scratch) {
        this.archive = archive;
        this.earlier = earlier;
        this.earlierIndex = earlier == null ? -1 : id(earlier).index();
        this.index = index;
        this.scratch = scratch;
    }

    private static BackupId id(Backup backup) {
        return BackupId.parse(backup.id()).orElseThrow();
    }

    /** Scans a file for replayable entries while the file is still on the local disk. */
    void add(Path file, long fromLsn, long toLsn) throws IOException {
        long from = Math.max(fromLsn, earlierIndex + 1);
        long to = Math.min(toLsn, index + 1);
        if (from < to) {
            Path directory = scratch.resolve("entries-" + file.getFileName());
            try (var entries = new BackupEntries(archive, directory)) {
                bySegment.put(String.valueOf(file.getFileName()), entries.wholeEntries(file, from, to));
            } finally {
                DurableFiles.deleteTree(directory);
            }
        }
    }

    Backup.Replay newLine(Backup backup) {
        return new Backup.Replay(backup.id(), index, index, 0, List.of());
    }

    /** @param marks the backup marks in the image of the new backup */
    Backup.Replay of(Backup backup, List<BackupMark> marks) throws IOException, InterruptedException {
        String line = backup.id();
        if (earlier != null && earlier.id().equals(backup.id()) && earlier.replay() != null) {
            return earlier.replay(); // the same backup again, whose description is replaced
        }
        if (earlier != null) {
            long fingerprint = earlier.fingerprint();
            // The earlier backup has no mark if it was made with an older state version or without a leader, or was
            // interrupted at its very end. In that case, compare the entries.
            if (marks.stream().noneMatch(mark -> mark.fingerprint() == fingerprint)
                    && !BackupOverlap.compare(archive, id(earlier), backup).proven()) {
                return newLine(backup);
            }
            Backup.Replay before = earlier.replay();
            line = before == null ? earlier.id() : before.line();
        }
        long next = earlierIndex + 1;
        long lastMs = 0;
        Set<String> deleted = new TreeSet<>();
        List<Backup.Stored> segments = backup.segments();
        for (int i = 0; i < segments.size() && next <= index; i++) {
            Backup.Stored segment = segments.get(i);
            // Where segments overlap, the later one counts.
            long end = Math.min(
                    segment.toLsn(),
                    i + 1 < segments.size() ? segments.get(i + 1).fromLsn() : index + 1);
            if (end > next) {
                BackupEntries.Whole whole =
                        segment.fromLsn() > next ? new BackupEntries.Whole(next, 0, Set.of()) : whole(segment);
                next = Math.min(end, whole.endLsn());
                lastMs = Math.max(lastMs, whole.lastMs());
                deleted.addAll(whole.deleted());
                if (next < end) {
                    break;
                }
            }
        }
        return new Backup.Replay(
                line,
                earlierIndex,
                next - 1,
                next > index ? Math.max(lastMs, backup.completeMs()) : lastMs,
                deleted.size() > Backup.Replay.MAX_DELETED ? null : List.copyOf(deleted));
    }

    /** The last segment of the earlier backup can have some later entries, and is not downloaded again. */
    private BackupEntries.Whole whole(Backup.Stored segment) throws IOException, InterruptedException {
        if (!bySegment.containsKey(segment.file().name())) {
            Path file =
                    archive.fetch(List.of(segment), scratch.resolve("known")).getFirst();
            add(file, segment.fromLsn(), segment.toLsn());
            Files.delete(file);
        }
        return Objects.requireNonNull(bySegment.get(segment.file().name()));
    }
}
