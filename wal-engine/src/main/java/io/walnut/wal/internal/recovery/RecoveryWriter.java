package io.walnut.wal.internal.recovery;

import io.walnut.wal.internal.format.CleanMarker;
import io.walnut.wal.internal.format.Manifest;
import io.walnut.wal.internal.segment.FileNames;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.internal.segment.SmallFiles;
import io.walnut.wal.internal.segment.TailScan;
import io.walnut.wal.io.Storage;
import io.walnut.wal.recovery.SegmentFinding;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * The second half of a recovery, after everything was classified. It seals the tail, copies the good parts of damaged files, lists
 * the segments, and only then deletes what does not belong to the log. A crash leaves the directory as it was found, or repaired.
 */
final class RecoveryWriter {
    private static final Set<String> TEMPORARY_NAMES =
            Set.of(Manifest.TEMPORARY_NAME, CleanMarker.TEMPORARY_NAME, FileNames.COMPACTED);

    private final Storage storage;
    private final Manifest manifest;
    private final List<Segment> segments = new ArrayList<>();
    private long nextId;

    RecoveryWriter(Storage storage, Manifest manifest, long firstFreeId) {
        this.storage = storage;
        this.manifest = manifest;
        this.nextId = firstFreeId;
    }

    /** A part of the log, in the order of LSNs. */
    sealed interface Part {
        long baseLsn();

        /** A listed segment. */
        record Sealed(Segment segment) implements Part {
            @Override
            public long baseLsn() {
                return segment.baseLsn();
            }
        }

        /** A segment of the tail. */
        record Unsealed(TailFile file, TailFile.Classification classification, long baseLsn) implements Part {}

        /** A segment with wrong durable bytes, and what replaces it. */
        record Damaged(SegmentFinding finding, Salvage.Found found, long endLsn) implements Part {
            @Override
            public long baseLsn() {
                return finding.baseLsn();
            }
        }

        /** Records for an old hole, from a copy. */
        record Restored(Salvage.Found found, long baseLsn, long endLsn) implements Part {}
    }

    /** Segments of the repaired log, as far as they are ready. To be released if the recovery fails. */
    List<Segment> segments() {
        return segments;
    }

    /** One past the last id that was used. */
    long nextId() {
        return nextId;
    }

    /**
     * @param emptyTailFiles files of the tail without valid records. On a full disk, copies need their space
     * @param endLsn where the log is to end
     */
    void run(List<Part> parts, List<String> emptyTailFiles, long endLsn) throws IOException {
        if (storage.exists(CleanMarker.NAME)) {
            storage.delete(CleanMarker.NAME);
            storage.syncDirectory();
        }
        long firstNewId = nextId;
        boolean reported = false;
        for (Part part : parts) {
            switch (part) {
                case Part.Sealed sealed -> segments.add(sealed.segment);
                case Part.Unsealed unsealed -> seal(unsealed, emptyTailFiles);
                case Part.Damaged damaged -> {
                    deleteDurably(emptyTailFiles);
                    copy(damaged.found, Math.min(damaged.endLsn, endLsn));
                    report(storage, damaged);
                    reported = true;
                }
                case Part.Restored restored -> {
                    deleteDurably(emptyTailFiles);
                    copy(restored.found, Math.min(restored.endLsn, endLsn));
                }
            }
        }
        for (Segment segment : segments) {
            segment.cut(endLsn);
        }
        if (nextId > firstNewId || reported) {
            // Listed files must exist, and the reports must exist that keep damaged files from being deleted.
            storage.syncDirectory();
        }
        list(endLsn);
        cleanUp();
    }

    /**
     * Seals the frames that are known to be on the disk where they are. On a full disk this frees the space for the copy of the
     * rest.
     */
    private void seal(Part.Unsealed unsealed, List<String> emptyTailFiles) throws IOException {
        TailFile.Classification classification = unsealed.classification;
        TailScan scan = classification.scan();
        if (classification.durableLsn() > unsealed.baseLsn) {
            segments.add(unsealed.file.seal(storage, classification));
        }
        if (classification.durableLsn() < scan.endLsn()) {
            deleteDurably(emptyTailFiles);
            segments.add(unsealed.file.copy(storage, nextId++, scan, classification.durableLsn()));
        }
    }

    /** To be called before a file with a higher id is created, which proves that those below it were prepared in full. */
    private void deleteDurably(List<String> emptyTailFiles) throws IOException {
        if (emptyTailFiles.isEmpty()) {
            return;
        }
        for (String name : emptyTailFiles) {
            storage.delete(name);
        }
        emptyTailFiles.clear();
        storage.syncDirectory();
    }

    private void copy(Salvage.Found found, long endLsn) throws IOException {
        for (Salvage.Piece piece : found.pieces()) {
            if (piece.baseLsn() < endLsn) {
                Segment copy =
                        SegmentCopy.write(storage, manifest.log(), nextId++, found.salt(), piece.bytes(), piece.run());
                segments.add(copy);
                copy.cut(endLsn);
            }
        }
    }

    /**
     * Writes a report of the damage next to a damaged file. A file with a report is quarantined instead of deleted once it is
     * no longer listed. The directory entry is not durable on return.
     */
    static void report(Storage storage, Part.Damaged damaged) throws IOException {
        var text = new StringBuilder(damaged.finding.print()).append('\n');
        for (Salvage.Piece piece : damaged.found.pieces()) {
            text.append("in the log: LSNs ")
                    .append(piece.baseLsn())
                    .append("..")
                    .append(piece.endLsn())
                    .append(" (exclusive)\n");
        }
        ByteBuffer bytes = ByteBuffer.wrap(text.toString().getBytes(StandardCharsets.UTF_8));
        SmallFiles.write(storage, Segment.name(damaged.finding.segmentId()) + FileNames.REPORT, bytes);
    }

    private void list(long endLsn) throws IOException {
        Manifest updated = new Manifest(
                manifest.log(),
                manifest.startLsn(),
                nextId,
                endLsn,
                segments.stream()
                        .map(segment ->
                                new Manifest.Entry(segment.id(), segment.baseLsn(), segment.endLsn(), segment.salt()))
                        .toList());
        if (!updated.equals(manifest)) {
            SmallFiles.replace(storage, Manifest.TEMPORARY_NAME, Manifest.NAME, updated.encode());
        }
    }

    /** Deletes files that are not listed, or sets them aside if there is a report. */
    private void cleanUp() throws IOException {
        Set<String> listed = new HashSet<>();
        segments.forEach(segment -> listed.add(Segment.name(segment.id())));
        List<String> names = storage.list();
        boolean changed = false;
        for (String name : names) {
            if (Segment.id(name) >= 0 && !listed.contains(name)) {
                if (names.contains(name + FileNames.REPORT)) {
                    storage.rename(name, name + FileNames.QUARANTINED);
                } else {
                    storage.delete(name);
                }
                changed = true;
            } else if (TEMPORARY_NAMES.contains(name)
                    || name.endsWith(FileNames.REPAIR)
                    || name.endsWith(FileNames.ADOPTED)) {
                storage.delete(name);
                changed = true;
            }
        }
        if (changed) {
            storage.syncDirectory();
        }
    }
}
