package io.walnut.wal.change;

import io.walnut.wal.Checkpoint;
import io.walnut.wal.LsnRange;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.files.FileNames;
import io.walnut.wal.files.Replacement;
import io.walnut.wal.files.SegmentFiles;
import io.walnut.wal.files.SmallFiles;
import io.walnut.wal.format.InvalidBytesException;
import io.walnut.wal.format.Manifest;
import io.walnut.wal.format.NewerVersionException;
import io.walnut.wal.io.UnknownOutcomeException;
import io.walnut.wal.segment.Segment;
import io.walnut.wal.state.EngineState;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** Links segment files out of the log (a checkpoint) and into it (an adoption). Called without the mutex. */
public final class Transfers {
    private final EngineState state;
    private final SegmentFiles files;
    private final Replacement replacement;
    private final ExclusiveChanges changes;
    private final SegmentChanges segments;

    public Transfers(
            EngineState state,
            SegmentFiles files,
            Replacement replacement,
            ExclusiveChanges changes,
            SegmentChanges segments) {
        this.state = state;
        this.files = files;
        this.replacement = replacement;
        this.changes = changes;
        this.segments = segments;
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

    /** {@link Wal#checkpoint}. */
    public Checkpoint checkpoint(Path targetDirectory) throws WalException {
        requireFile(targetDirectory);
        var linked = new ArrayList<Checkpoint.CheckpointSegment>();
        long[] ends = new long[2];
        changes.run("a checkpoint", () -> {
            segments.sealAndList();
            try {
                for (Segment segment : state.segments.all()) {
                    String name = Segment.name(segment.id());
                    Path target = targetDirectory.resolve(name);
                    long bytes = segment.file().length();
                    state.storage.linkOut(name, target);
                    linked.add(new Checkpoint.CheckpointSegment(target, segment.baseLsn(), segment.endLsn(), bytes));
                }
                state.storage.syncOutside(targetDirectory);
            } catch (IOException | RuntimeException e) {
                linked.forEach(link -> takeBack(link.path(), e));
                throw e;
            }
            ends[0] = state.segments.startLsn();
            ends[1] = state.tail.endLsn();
        });
        return new Checkpoint(ends[0], ends[1], linked);
    }

    private void takeBack(Path link, Exception reason) {
        try {
            state.storage.deleteOutside(link);
        } catch (IOException e) {
            reason.addSuppressed(e);
        }
    }

    // ---- in

    /** {@link Wal#adopt}. */
    public void adopt(List<Path> segmentFiles, long newEndLsn, boolean readFrames) throws WalException {
        List<Path> paths = List.copyOf(segmentFiles);
        paths.forEach(Transfers::requireFile);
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
                if (Collections.disjoint(state.segments.all(), adopted)) { // otherwise the log releases them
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
            for (Path path : segmentFiles) {
                long id = files.next().newId();
                String temporary = Segment.name(id) + FileNames.ADOPTED;
                state.storage.linkIn(path, temporary);
                names.add(temporary);
                adopted.add(AdoptedSegments.open(state.storage, id, path, readFrames));
            }
            AdoptedSegments.checkAdopted(adopted, newEndLsn);
            for (int i = 0; i < adopted.size(); i++) {
                name(i, names, adopted);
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

    /** Gives a file, which is durable, its final name, and opens it by that. */
    private void name(int i, List<String> names, List<Segment> adopted) throws IOException {
        Segment segment = adopted.get(i);
        String name = Segment.name(segment.id());
        state.storage.rename(names.get(i), name);
        names.set(i, name);
        adopted.set(
                i,
                replacement.open(
                        new Manifest.Entry(segment.id(), segment.baseLsn(), segment.endLsn(), segment.salt())));
        segment.release();
    }
}
