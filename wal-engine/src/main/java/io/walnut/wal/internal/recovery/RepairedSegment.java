package io.walnut.wal.internal.recovery;

import io.walnut.wal.LsnRange;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.recovery.RecoveryWriter.Part;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.internal.segment.TailScan;
import io.walnut.wal.io.Storage;
import io.walnut.wal.recovery.SegmentFinding;
import io.walnut.wal.recovery.Verdict;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replacement for a damaged segment of an open log: its own good frames, and frames from copies for the rest. It consists of
 * pieces, each of which becomes a segment file. Valid until the arena that it was assembled in is closed.
 */
public final class RepairedSegment {
    private static final Logger LOG = LoggerFactory.getLogger(RepairedSegment.class);

    private final Storage storage;
    private final UUID log;
    private final Part.Damaged part;
    private final List<LsnRange> pieces;

    private RepairedSegment(Storage storage, UUID log, Part.Damaged part) {
        this.storage = storage;
        this.log = log;
        this.part = part;
        this.pieces = part.found().pieces().stream()
                .map(piece -> new LsnRange(piece.baseLsn(), piece.endLsn()))
                .toList();
    }

    /** Finds the good frames in the segment, which the caller has retained, and in the copies. Writes nothing. */
    public static RepairedSegment assemble(Segment segment, Storage storage, UUID log, Storage copies, Arena arena)
            throws IOException {
        long start = System.nanoTime();
        long from = segment.baseLsn();
        long to = segment.endLsn();
        long length = segment.fileBytes();
        Salvage.Found own;
        try {
            ByteBuffer bytes = TailScan.load(segment.fileToRead(), arena);
            own = Salvage.find(bytes, segment.salt(), from, to);
        } catch (IOException | InvalidBytesException e) {
            LOG.debug("{} cannot be read, all of it must come from a copy", Segment.name(segment.id()), e);
            own = new Salvage.Found(segment.salt(), List.of());
        }
        List<LsnRange> bad = own.missing(from, to);
        long firstBad = bad.isEmpty() ? to : bad.getFirst().from();
        SegmentFinding finding = new SegmentFinding(
                segment.id(),
                Verdict.SEALED_DAMAGED,
                from,
                firstBad,
                to,
                segment.endPosition(),
                length,
                System.nanoTime() - start,
                "repaired while the log was open; LSNs that were not good in it: " + bad);
        List<Part> parts = new ArrayList<>(List.of(new Part.Damaged(finding, own, to)));
        new RepairSource(copies, storage, log, arena).fill(parts, from, to);
        return new RepairedSegment(storage, log, (Part.Damaged) parts.getFirst());
    }

    /** Returns the LSNs of the segment, from {@code lsn} on, for which no good frame was found. */
    public List<LsnRange> missingFrom(long lsn) {
        return part.found().missing(Math.max(part.baseLsn(), lsn), part.endLsn());
    }

    /** Returns the LSNs of each piece, in order. */
    public List<LsnRange> pieces() {
        return pieces;
    }

    public int salt() {
        return part.found().salt();
    }

    /** Writes a piece to a new sealed file. Durable on return, except for the directory entry. */
    public void writePiece(int index, String name) throws IOException {
        Salvage.Piece piece = part.found().pieces().get(index);
        SegmentCopy.write(storage, name, log, part.finding().segmentId(), salt(), piece.bytes(), piece.run())
                .release();
    }

    /** Writes the description of the damage next to the damaged file. The directory entry is not durable on return. */
    public void writeReport() throws IOException {
        RecoveryWriter.report(storage, part);
    }
}
