package io.walnut.wal.internal.engine;

import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.Manifest;
import io.walnut.wal.internal.format.NewerVersionException;
import io.walnut.wal.internal.recovery.SealedSegments;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.internal.segment.SmallFiles;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.io.UnknownOutcomeException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Replaces sealed segments by finished files. The files are written while appends and reads continue, under temporary names, because
 * a file with an id would prove that those below it were prepared in full. Only renaming and listing them is a change of the
 * segments. After a crash, either the old segments are listed or the new ones.
 */
final class SegmentReplacement {
    private final EngineState state;
    private final SegmentFiles files;

    SegmentReplacement(EngineState state, SegmentFiles files) {
        this.state = state;
        this.files = files;
    }

    /**
     * A sealed and durable file with a temporary name.
     *
     * @param entry the segment that it will be
     */
    record Finished(String name, Manifest.Entry entry) {}

    /**
     * Lists files in place of the segments from {@code at} to {@code end} (exclusive), which the caller then owns. Part of a
     * change. A failure leaves the log as it was and deletes the files, unless it is an {@link UnknownOutcomeException}.
     */
    List<Segment> run(int at, int end, List<Finished> finished) throws IOException {
        var made = new ArrayList<Segment>();
        var all = new ArrayList<Segment>(state.segments.all());
        boolean done = false;
        try {
            for (Finished file : finished) {
                state.storage.rename(file.name, Segment.name(file.entry.segmentId()));
            }
            for (Finished file : finished) {
                made.add(open(file.entry, true));
            }
            state.storage.syncDirectory();
            all.subList(at, end).clear();
            all.addAll(at, made);
            files.replaceManifest(files.manifest(all, state.segments.startLsn(), state.tail.endLsn()));
            done = true;
        } catch (UnknownOutcomeException e) {
            throw e;
        } catch (IOException e) {
            finished.forEach(file -> SmallFiles.deleteIfThere(state.storage, Segment.name(file.entry.segmentId()), e));
            throw e;
        } finally {
            if (!done) {
                made.forEach(Segment::release);
            }
        }
        state.segments.replace(state.segments.startLsn(), all);
        return made;
    }

    /**
     * Opens a file under its final name, by which it is opened again later.
     *
     * @param verifyTable false if the offset table has just been verified
     */
    Segment open(Manifest.Entry entry, boolean verifyTable) throws IOException {
        StorageFile file = state.storage.open(Segment.name(entry.segmentId()), true);
        try {
            Segment segment = SealedSegments.sealed(entry, file, SealedSegments.length(file), verifyTable);
            segment.openOnDemand(state.openSegments);
            return segment;
        } catch (InvalidBytesException | NewerVersionException e) {
            throw new IOException("what was just written is not good: " + e.getMessage(), e);
        }
    }
}
