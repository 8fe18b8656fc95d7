package io.walnut.wal.tool;

import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.Manifest;
import io.walnut.wal.internal.format.NewerVersionException;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.format.SegmentTrailer;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.internal.segment.TailScan;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.recovery.RecoveryReport;
import io.walnut.wal.recovery.SegmentFinding;
import io.walnut.wal.recovery.Verdict;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Writes a lost manifest again, from the headers and footers of the segments. It cannot notice that the first or the last file is
 * missing, and it undoes a truncation after which nothing was appended. It is therefore for logs that have replicas.
 */
public final class ManifestRebuild {
    private ManifestRebuild() {}

    /** @param endLsn -1 unless the file is sealed */
    private record Found(long id, SegmentHeader header, long endLsn) {}

    /** Whether a segment gives LSNs again and the manifest does not know it. A quarantine would mix records of both histories. */
    public static boolean isOutdated(Path directory, RecoveryReport report) throws IOException {
        try (Storage storage = FileChannelStorage.existing(directory)) {
            for (SegmentFinding finding : report.segments()) {
                if (finding.verdict() == Verdict.CORRUPT || finding.verdict() == Verdict.COPY) {
                    try {
                        Found file = read(storage, finding.segmentId());
                        if (file != null && file.header.madeBytes() > 0 && file.header.baseLsn() < finding.baseLsn()) {
                            return true;
                        }
                    } catch (WalCorruptException e) {
                        // A damaged header says nothing about the manifest.
                    }
                }
            }
            return false;
        }
    }

    /**
     * Replaces the manifest, and keeps the old one for inspection. Durable on return.
     *
     * @throws WalCorruptException unless the files form exactly one log; nothing has changed then
     */
    public static void run(Path directory) throws IOException {
        try (Storage storage = FileChannelStorage.existing(directory);
                Closeable _ = storage.lock()) {
            List<Found> files = new ArrayList<>();
            long freeId = 0;
            for (String name : storage.list()) {
                require(!name.endsWith(".adopted"), storage, "an adoption was interrupted");
                long id = Segment.id(name);
                if (id >= 0) {
                    Optional.ofNullable(read(storage, id)).ifPresent(files::add);
                    freeId = Math.max(freeId, id + 1);
                }
            }
            require(!files.isEmpty(), storage, "there are no segments");
            files.sort(Comparator.comparingLong(file -> file.header.baseLsn()));
            write(storage, manifest(storage, files, freeId));
        }
    }

    private static Manifest manifest(Storage storage, List<Found> files, long freeId) throws WalCorruptException {
        List<Manifest.Entry> sealed = new ArrayList<>();
        Found last = files.getLast();
        long start = files.getFirst().header.baseLsn();
        for (int i = 0; i < files.size(); i++) {
            Found file = files.get(i);
            long base = file.header.baseLsn();
            if (file.endLsn < 0) {
                // The next open classifies the tail. It would delete a file that is out of order or has another's
                // header.
                for (int k = i; k < files.size(); k++) {
                    Found tail = files.get(k);
                    require(
                            tail.header.segmentId() == tail.id
                                    && tail.header.log().equals(last.header.log())
                                    && (k == i || tail.id > files.get(k - 1).id),
                            storage,
                            Segment.name(file.id) + " is not sealed");
                }
                return new Manifest(last.header.log(), start, file.id, base, sealed);
            }
            long end = file.endLsn;
            if (i + 1 < files.size()) {
                Found next = files.get(i + 1);
                end = next.header.baseLsn();
                boolean truncated = base < end && end < file.endLsn && next.id > file.id;
                require(
                        end == file.endLsn || truncated,
                        storage,
                        Segment.name(next.id) + " does not follow " + Segment.name(file.id));
            }
            sealed.add(new Manifest.Entry(file.id, base, end, file.header.salt()));
        }
        return new Manifest(last.header.log(), start, freeId, last.endLsn, sealed);
    }

    private static void write(Storage storage, Manifest manifest) throws IOException {
        if (storage.exists(Manifest.TEMPORARY_NAME)) {
            storage.delete(Manifest.TEMPORARY_NAME);
        }
        try (StorageFile file = storage.create(Manifest.TEMPORARY_NAME)) {
            file.write(manifest.encode(), 0);
            file.sync();
        }
        if (storage.exists(Manifest.NAME)) {
            storage.rename(Manifest.NAME, Manifest.NAME + ".quarantined");
        }
        storage.rename(Manifest.TEMPORARY_NAME, Manifest.NAME);
        storage.syncDirectory();
    }

    /** Returns null for a file that was only prepared. */
    private static @Nullable Found read(Storage storage, long id) throws IOException {
        try (Arena arena = Arena.ofConfined();
                StorageFile file = storage.open(Segment.name(id), false)) {
            ByteBuffer bytes = TailScan.load(file, arena);
            if (TailScan.isZero(bytes)) {
                return null;
            }
            SegmentHeader header = SegmentHeader.read(bytes.slice(0, Math.min(bytes.limit(), SegmentHeader.BYTES)));
            return new Found(id, header, sealedEnd(bytes, header));
        } catch (InvalidBytesException e) {
            throw refusal(storage, Segment.name(id) + ": " + e.getMessage());
        } catch (NewerVersionException e) {
            throw new UnsupportedVersionException(
                    storage.describe() + ": " + Segment.name(id) + ": " + e.getMessage(), e);
        }
    }

    private static long sealedEnd(ByteBuffer bytes, SegmentHeader header) throws NewerVersionException {
        try {
            int table = (int) SegmentTrailer.tablePosition(
                    bytes.slice(bytes.limit() - SegmentTrailer.FOOTER_BYTES, SegmentTrailer.FOOTER_BYTES),
                    bytes.limit());
            SegmentTrailer.Footer footer = SegmentTrailer.check(bytes.slice(table, bytes.limit() - table));
            return footer.salt() == header.salt() ? footer.endLsn() : -1;
        } catch (InvalidBytesException e) {
            return -1;
        }
    }

    private static void require(boolean condition, Storage storage, String otherwise) throws WalCorruptException {
        if (!condition) {
            throw refusal(storage, otherwise);
        }
    }

    private static WalCorruptException refusal(Storage storage, String why) {
        return new WalCorruptException("cannot rebuild the manifest of " + storage.describe() + ": " + why);
    }
}
