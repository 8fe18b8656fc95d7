package io.walnut.wal.tool;

import io.walnut.wal.WalCorruptException;
import io.walnut.wal.internal.format.CleanMarker;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.Manifest;
import io.walnut.wal.internal.format.NewerVersionException;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.format.SegmentTrailer;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.recovery.Hole;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;

/**
 * Statistics of a log, taken from its files without reading records. Works without the lock, so the log may be open; the
 * figures are then those of some moment during the call. Changes nothing.
 *
 * @param log UUID of the log
 * @param startLsn first LSN
 * @param sealedEndLsn LSN after the last one in sealed segments; files that are not sealed may contain more
 * @param closedInOrder whether the log was closed in an orderly way, so that all its records are in sealed segments
 * @param segments sealed segments, in order
 * @param unsealedFiles number of segment files that are not sealed: in use, prepared, or kept for reuse
 * @param unsealedBytes total length of those files
 * @param holes ranges of lost LSNs
 * @param quarantined names of the damaged files that were set aside
 */
public record DirectoryStats(
        UUID log,
        long startLsn,
        long sealedEndLsn,
        boolean closedInOrder,
        List<SealedSegment> segments,
        int unsealedFiles,
        long unsealedBytes,
        List<Hole> holes,
        List<String> quarantined) {
    private static final int ATTEMPTS = 10;

    public DirectoryStats {
        segments = List.copyOf(segments);
        holes = List.copyOf(holes);
        quarantined = List.copyOf(quarantined);
    }

    /**
     * A sealed segment.
     *
     * @param id id of the segment
     * @param baseLsn first LSN
     * @param endLsn LSN after the last one that belongs to the log
     * @param frames number of batches
     * @param gone number of LSNs whose records were removed by a compaction. If the segment was truncated later, this
     *     includes LSNs beyond its end
     * @param frameBytes length of the batches, including headers and padding
     * @param fileBytes length of the file
     * @param sealed time of the last write to the file
     */
    public record SealedSegment(
            long id,
            long baseLsn,
            long endLsn,
            long gone,
            long frames,
            long frameBytes,
            long fileBytes,
            Instant sealed) {
        /** Returns the number of records. If the segment was compacted and then truncated, there may be more. */
        public long records() {
            return Math.max(0, endLsn - baseLsn - gone);
        }
    }

    /** Returns the number of records in sealed segments. */
    public long records() {
        return segments.stream().mapToLong(SealedSegment::records).sum();
    }

    /** Returns the total length of all segment files. */
    public long bytes() {
        return segments.stream().mapToLong(SealedSegment::fileBytes).sum() + unsealedBytes;
    }

    /**
     * Reads the statistics of the log in a directory.
     *
     * @throws WalCorruptException if {@code MANIFEST} or the footer of a listed segment is damaged or missing
     * @throws IOException also if the directory contains no log
     */
    public static DirectoryStats of(Path directory) throws IOException {
        WalInspector.requireLog(directory);
        try (Storage storage = FileChannelStorage.existing(directory)) {
            for (int attempt = 1; ; attempt++) {
                try {
                    return read(directory, storage);
                } catch (NoSuchFileException e) { // perhaps trimmed after the manifest was read
                    if (!storage.exists(Manifest.NAME)) {
                        throw new WalCorruptException(directory + " has segments but no " + Manifest.NAME
                                + "; see docs/operate/operations.md for what to do");
                    }
                    if (attempt == ATTEMPTS) {
                        throw new WalCorruptException(e.getFile() + " is listed in " + Manifest.NAME + " but missing");
                    }
                }
            }
        }
    }

    private static DirectoryStats read(Path directory, Storage storage) throws IOException {
        Manifest manifest = manifest(storage);
        List<SealedSegment> segments = new ArrayList<>();
        List<Hole> holes = new ArrayList<>();
        long lsn = manifest.startLsn();
        for (Manifest.Entry entry : manifest.segments()) {
            segments.add(segment(directory, storage, entry));
            if (entry.baseLsn() > lsn) {
                holes.add(new Hole(lsn, entry.baseLsn()));
            }
            lsn = Math.max(lsn, entry.endLsn());
        }
        if (manifest.tailLsn() > lsn) {
            holes.add(new Hole(lsn, manifest.tailLsn()));
        }
        List<String> quarantined = new ArrayList<>();
        int unsealed = 0;
        long unsealedBytes = 0;
        List<String> names = storage.list().stream().sorted().toList();
        for (String name : names) {
            if (name.endsWith(".quarantined")) {
                quarantined.add(name);
            } else if (Segment.id(name) >= 0
                    && segments.stream().noneMatch(segment -> segment.id == Segment.id(name))) {
                unsealed++;
                unsealedBytes += Files.size(directory.resolve(name));
            }
        }
        return new DirectoryStats(
                manifest.log(),
                manifest.startLsn(),
                manifest.tailLsn(),
                closedInOrder(storage, manifest),
                segments,
                unsealed,
                unsealedBytes,
                holes,
                quarantined);
    }

    /** Returns whether an open would accept the clean marker. */
    private static boolean closedInOrder(Storage storage, Manifest manifest) throws IOException {
        if (!storage.exists(CleanMarker.NAME)) {
            return false;
        }
        try {
            return CleanMarker.read(bytes(storage, CleanMarker.NAME)).log().equals(manifest.log());
        } catch (InvalidBytesException | NewerVersionException | NoSuchFileException e) {
            return false; // an open has just deleted the marker, or would ignore or refuse it
        }
    }

    private static ByteBuffer bytes(Storage storage, String name) throws IOException {
        try (StorageFile file = storage.open(name, false)) {
            ByteBuffer bytes =
                    ByteBuffer.allocate(Math.toIntExact(file.length())).order(ByteOrder.LITTLE_ENDIAN);
            file.read(bytes, 0);
            return bytes.flip();
        }
    }

    private static SealedSegment segment(Path directory, Storage storage, Manifest.Entry entry) throws IOException {
        String name = Segment.name(entry.segmentId());
        try (StorageFile file = storage.open(name, false)) {
            long length = file.length();
            ByteBuffer footer = ByteBuffer.allocate(SegmentTrailer.FOOTER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
            file.read(footer, Math.max(0, length - SegmentTrailer.FOOTER_BYTES));
            if (footer.hasRemaining()) {
                throw new WalCorruptException(name + " has " + length + " bytes, too few for a sealed segment");
            }
            long table = SegmentTrailer.tablePosition(footer.flip(), length);
            return new SealedSegment(
                    entry.segmentId(),
                    entry.baseLsn(),
                    entry.endLsn(),
                    SegmentTrailer.gone(footer),
                    (length - SegmentTrailer.FOOTER_BYTES - table) / SegmentTrailer.ROW_BYTES,
                    table - SegmentHeader.BYTES,
                    length,
                    Files.getLastModifiedTime(directory.resolve(name)).toInstant());
        } catch (InvalidBytesException e) {
            throw new WalCorruptException(name + ": " + e.getMessage() + "; run 'verify' for details");
        }
    }

    private static Manifest manifest(Storage storage) throws IOException {
        try {
            return Manifest.read(bytes(storage, Manifest.NAME));
        } catch (InvalidBytesException e) {
            throw new WalCorruptException(
                    Manifest.NAME + ": " + e.getMessage() + "; see docs/operate/operations.md for what to do");
        } catch (NewerVersionException e) {
            throw new IOException(Manifest.NAME + ": " + e.getMessage() + "; run 'verify' for details", e);
        }
    }
}
