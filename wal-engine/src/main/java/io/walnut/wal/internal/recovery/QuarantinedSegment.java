package io.walnut.wal.internal.recovery;

import io.walnut.wal.LsnRange;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.NewerVersionException;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.format.SegmentTrailer;
import io.walnut.wal.internal.segment.FileNames;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.internal.segment.TailScan;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A damaged segment that was quarantined earlier. Copies of it may have the records that the log has lost.
 *
 * @param salt of its frames
 * @param belowLsn LSNs from here on were assigned again after a truncation or a reset, so this segment's records do not count. It is
 *     the first LSN of a segment that was begun later. For the output of a compaction it is not known when it was begun
 * @param held its LSNs, as far as they are known. Files that were set aside earlier have outdated records for them
 */
record QuarantinedSegment(int salt, long belowLsn, LsnRange held) {

    /** A segment as it was begun, not a copy of one. */
    private record Begun(long id, long baseLsn) {}

    /** Returns one entry per salt, the newest first. */
    static List<QuarantinedSegment> in(Storage storage, Arena arena) throws IOException {
        List<String> names = storage.list();
        List<Begun> begun = new ArrayList<>();
        for (String name : names) {
            long id = id(name);
            Optional<SegmentHeader> header = id < 0 ? Optional.empty() : header(storage, name);
            if (header.isPresent()
                    && header.get().segmentId() == id
                    && header.get().madeBytes() > 0) {
                begun.add(new Begun(id, header.get().baseLsn()));
            }
        }
        Map<Integer, QuarantinedSegment> bySalt = new LinkedHashMap<>();
        for (String name : names.stream()
                .filter(name -> name.endsWith(FileNames.QUARANTINED) && id(name) >= 0)
                .sorted(Comparator.reverseOrder())
                .toList()) {
            long below = begun.stream()
                    .filter(later -> later.id > id(name))
                    .mapToLong(Begun::baseLsn)
                    .min()
                    .orElse(Long.MAX_VALUE);
            of(storage, name, below, arena).ifPresent(one -> bySalt.merge(one.salt, one, QuarantinedSegment::with));
        }
        return List.copyOf(bySalt.values());
    }

    /** Combines this with an older file of the same salt, from which it was copied. */
    QuarantinedSegment with(QuarantinedSegment older) {
        long below = Math.min(belowLsn, older.belowLsn); // a copy does not show where the original ended
        long from = Math.min(held.from(), older.held.from());
        long to = Math.min(below, Math.max(held.to(), older.held.to()));
        return new QuarantinedSegment(salt, below, new LsnRange(from, Math.max(from, to)));
    }

    static long id(String name) {
        return Segment.id(name.replace(FileNames.QUARANTINED, ""));
    }

    /** Returns the header of a segment file, or nothing if it is damaged or of a newer version. */
    static Optional<SegmentHeader> header(Storage storage, String name) throws IOException {
        try (StorageFile file = storage.open(name, false)) {
            return Optional.of(SealedSegments.header(file));
        } catch (InvalidBytesException | NewerVersionException e) {
            return Optional.empty();
        }
    }

    /** Reads the LSNs from header and footer, or from the good frames if those are lost. */
    private static Optional<QuarantinedSegment> of(Storage storage, String name, long belowLsn, Arena arena)
            throws IOException {
        Optional<SegmentHeader> header = header(storage, name);
        Optional<SegmentTrailer.Footer> footer = footer(storage, name);
        if (header.isPresent() && isOf(footer, header.get().salt())) {
            LsnRange held = new LsnRange(header.get().baseLsn(), footer.get().endLsn());
            return Optional.of(new QuarantinedSegment(header.get().salt(), belowLsn, held));
        }
        try (StorageFile file = storage.open(name, false)) {
            ByteBuffer bytes = TailScan.load(file, arena);
            if (bytes.limit() < SegmentHeader.BYTES) {
                return Optional.empty();
            }
            @Nullable
            Integer known = header.isPresent() ? Integer.valueOf(header.get().salt()) : null;
            Salvage.Found found = Salvage.find(
                    bytes, known, header.map(SegmentHeader::baseLsn).orElse(0L), Long.MAX_VALUE);
            int salt = found.salt();
            if (isOf(footer, salt)) {
                LsnRange held =
                        new LsnRange(footer.get().baseLsn(), footer.get().endLsn());
                return Optional.of(new QuarantinedSegment(salt, belowLsn, held));
            }
            long from = header.map(SegmentHeader::baseLsn)
                    .orElseGet(() -> found.pieces().isEmpty()
                            ? 0
                            : found.pieces().getFirst().baseLsn());
            return Optional.of(new QuarantinedSegment(salt, belowLsn, new LsnRange(from, found.endLsn(from))));
        } catch (IOException e) {
            if (header.isEmpty()) {
                throw e;
            }
            LsnRange unknown = new LsnRange(header.get().baseLsn(), header.get().baseLsn());
            return Optional.of(new QuarantinedSegment(header.get().salt(), belowLsn, unknown));
        }
    }

    /** Whether the footer belongs to the segment, and not to the previous contents of a recycled file. */
    private static boolean isOf(Optional<SegmentTrailer.Footer> footer, int salt) {
        return footer.isPresent() && footer.get().salt() == salt;
    }

    private static Optional<SegmentTrailer.Footer> footer(Storage storage, String name) throws IOException {
        try (StorageFile file = storage.open(name, false)) {
            return Optional.of(SegmentTrailer.check(SealedSegments.trailer(file, file.length())));
        } catch (IOException | InvalidBytesException | NewerVersionException e) { // expected in a damaged file
            return Optional.empty();
        }
    }
}
