package io.walnut.wal.internal.engine;

import io.walnut.wal.Checkpoint;
import io.walnut.wal.LsnRange;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.Manifest;
import io.walnut.wal.internal.format.NewerVersionException;
import io.walnut.wal.internal.segment.FileNames;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.internal.segment.SmallFiles;
import io.walnut.wal.io.UnknownOutcomeException;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Links segment files out of the log (a checkpoint) and into it (an adoption). Called without the mutex. */
final class SegmentTransfers {
    private final EngineState state;
    private final SegmentFiles files;
    private final SegmentReplacement replacement;
    private final ExclusiveChanges changes;
    private final SegmentChanges segments;
    private final Checkpoints checkpoints;

    SegmentTransfers(
            EngineState state,
            SegmentFiles files,
            SegmentReplacement replacement,
            ExclusiveChanges changes,
            SegmentChanges segments,
            Checkpoints checkpoints) {
        this.state = state;
        this.files = files;
        this.replacement = replacement;
        this.changes = changes;
        this.segments = segments;
        this.checkpoints = checkpoints;
    }

    /**
     * Files inside an archive can be neither linked nor synced. Checked in advance, because a failure within a change poisons the
     * log.
     */
    private static void requireFile(Path path) {
        if (!path.getFileSystem().equals(FileSystems.getDefault())) {
            throw new IllegalArgumentException(
                    path + " lies in " + path.getFileSystem() + "; expected a path of the file system of this machine");
        }
    }

    // ---- out

    /** Rolls, and links every segment into a directory, except those with the names in {@code linked}. */
    Checkpoint checkpoint(Path targetDirectory, Set<String> linked) throws WalException {
        requireFile(targetDirectory);
        var begun = new ArrayList<Checkpoints.Linking>(1);
        try {
            changes.run("a checkpoint", () -> {
                segments.sealAndList();
                begun.add(checkpoints.begin(targetDirectory, linked));
            });
            return begun.getFirst().finish();
        } finally {
            begun.forEach(checkpoints::forget);
        }
    }

    // ---- in

    /** Replaces the log with sealed segments from elsewhere. */
    void adopt(List<Path> segmentFiles, long newEndLsn, boolean readFrames) throws WalException {
        List<Path> paths = List.copyOf(segmentFiles);
        paths.forEach(SegmentTransfers::requireFile);
        changes.run("an adoption", () -> {
            var adopted = new ArrayList<Segment>();
            var names = new ArrayList<String>();
            try {
                linkIn(paths, newEndLsn, readFrames, names, adopted);
                var kept = new ArrayList<Segment>(adopted);
                var dropped = new ArrayList<Segment>(state.segments.all());
                while (kept.getLast().baseLsn() >= newEndLsn) {
                    dropped.add(kept.removeLast());
                }
                segments.replaceAll(kept, dropped, kept.getFirst().baseLsn(), newEndLsn);
            } catch (UnknownOutcomeException e) {
                if (Collections.disjoint(
                        new HashSet<>(state.segments.all()), adopted)) { // otherwise the log releases them
                    adopted.forEach(Segment::release);
                }
                throw e;
            } catch (IOException e) {
                adopted.forEach(Segment::release);
                names.forEach(name -> SmallFiles.deleteIfThere(state.storage, name, e));
                throw e;
            }
            files.prepareAhead();
        });
    }

    private void linkIn(
            List<Path> segmentFiles, long newEndLsn, boolean readFrames, List<String> names, List<Segment> adopted)
            throws IOException {
        try {
            var entries = new ArrayList<Manifest.Entry>();
            for (Path path : segmentFiles) {
                long id = files.next().newId();
                String temporary = Segment.name(id) + FileNames.ADOPTED;
                state.storage.linkIn(path, temporary);
                names.add(temporary);
                entries.add(AdoptedSegments.verify(state.storage, id, path, readFrames));
            }
            AdoptedSegments.checkAdopted(entries, newEndLsn);
            for (int i = 0; i < entries.size(); i++) {
                String name = Segment.name(entries.get(i).segmentId());
                state.storage.rename(names.get(i), name);
                names.set(i, name);
                adopted.add(replacement.open(entries.get(i), false));
            }
            state.storage.syncDirectory();
        } catch (InvalidBytesException e) {
            throw new WalCorruptException(
                    "the segments to adopt are not good: " + e.getMessage() + "; the log is as it was",
                    new LsnRange(0, 0),
                    e);
        } catch (NewerVersionException e) {
            throw new UnsupportedVersionException(
                    "the segments to adopt are of a newer version: " + e.getMessage() + "; the log is as it was", e);
        }
    }
}
