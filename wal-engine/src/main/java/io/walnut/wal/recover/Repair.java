package io.walnut.wal.recover;

import io.walnut.wal.LsnRange;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalStorageFullException;
import io.walnut.wal.change.ExclusiveChanges;
import io.walnut.wal.change.SegmentChanges;
import io.walnut.wal.files.FileNames;
import io.walnut.wal.files.Replacement;
import io.walnut.wal.files.SegmentFiles;
import io.walnut.wal.files.SmallFiles;
import io.walnut.wal.format.InvalidBytesException;
import io.walnut.wal.format.Manifest;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFullException;
import io.walnut.wal.recover.Mending.Part;
import io.walnut.wal.recovery.SegmentFinding;
import io.walnut.wal.recovery.Verdict;
import io.walnut.wal.segment.Segment;
import io.walnut.wal.segment.TailScan;
import io.walnut.wal.state.EngineState;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces a damaged segment while the log is open, by the rules of a recovery: its good frames and those of a copy are written
 * to a new file, and the damaged file is set aside as evidence.
 *
 * <p>Appends and reads go on meanwhile ({@link Replacement}). Only one repair runs at a time.
 */
public final class Repair {
    private static final Logger LOG = LoggerFactory.getLogger(Repair.class);

    private final EngineState state;
    private final SegmentFiles files;
    private final ExclusiveChanges changes;
    private final SegmentChanges segments;
    private final Replacement replacement;

    public Repair(
            EngineState state,
            SegmentFiles files,
            ExclusiveChanges changes,
            SegmentChanges segments,
            Replacement replacement) {
        this.state = state;
        this.files = files;
        this.changes = changes;
        this.segments = segments;
        this.replacement = replacement;
    }

    /** {@link Wal#repair}. */
    public synchronized void run(LsnRange damaged, Storage copies) throws WalException {
        checkOpen();
        if (state.segments.all().stream().anyMatch(segment -> !segment.sealed() && holdsSome(segment, damaged))) {
            segments.roll();
        }
        for (Segment segment : state.segments.all()) {
            if (segment.sealed() && holdsSome(segment, damaged) && segment.retain()) {
                try {
                    mend(segment, copies);
                } finally {
                    segment.release();
                }
            }
        }
    }

    private static boolean holdsSome(Segment segment, LsnRange lsns) {
        return segment.baseLsn() < lsns.to() && segment.endLsn() > lsns.from();
    }

    private void checkOpen() throws WalException {
        state.mutex.lock();
        try {
            state.life.checkOpen();
        } finally {
            state.mutex.unlock();
        }
    }

    /** Returns when no repair is running. Called when the log is closed, so that no other can begin. */
    public synchronized void close() {}

    private void mend(Segment segment, Storage copies) throws WalException {
        String name = Segment.name(segment.id());
        List<String> written = new ArrayList<>();
        boolean done = false;
        try (Arena arena = Arena.ofConfined()) {
            Part.Damaged good = complete(segment, copies, arena);
            for (Salvage.Piece piece : good.found().pieces()) {
                String temporary = name + "." + written.size() + FileNames.REPAIR;
                written.add(temporary);
                SegmentCopy.write(
                                state.storage,
                                temporary,
                                state.log,
                                segment.id(),
                                good.found().salt(),
                                piece.bytes(),
                                piece.run())
                        .release();
            }
            Mending.report(state.storage, good);
            changes.run("a repair", () -> replace(segment, good.found(), written));
            done = true;
        } catch (WalException e) {
            throw e;
        } catch (StorageFullException e) {
            throw new WalStorageFullException(
                    "no room to repair " + name + " in " + state.storage.describe() + "; the log is as it was: "
                            + e.getMessage(),
                    e);
        } catch (IOException e) {
            throw new WalIoException(
                    "repairing " + name + " in " + state.storage.describe() + " failed; the log is as it was: " + e, e);
        } finally {
            if (!done && state.life.failure() == null) {
                takeBack(name, written);
            }
        }
    }

    /** Returns the good frames of the segment, completed from the copies. Fails if any are missing. */
    private Part.Damaged complete(Segment segment, Storage copies, Arena arena) throws IOException {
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
        new Copies(copies, state.storage, state.log, arena).fill(parts, from, to);
        Part.Damaged filled = (Part.Damaged) parts.getFirst();
        List<LsnRange> missing = filled.found()
                .missing(Math.max(from, state.segments.startLsn()), to); // of the LSNs that are part of the log
        if (!missing.isEmpty()) {
            throw new WalCorruptException(
                    Segment.name(segment.id()) + " of " + state.storage.describe() + " cannot be repaired: of LSNs "
                            + missing + " there is no good copy in " + copies.describe() + "; nothing was changed. "
                            + WalCorruptException.ADVICE,
                    missing,
                    Optional.empty());
        }
        return filled;
    }

    /** Part of a change. */
    private void replace(Segment damaged, Salvage.Found found, List<String> written) throws IOException {
        int at = state.segments.all().indexOf(damaged);
        if (at < 0) {
            takeBack(Segment.name(damaged.id()), written); // trimmed or truncated: nothing is missing any more
            return;
        }
        segments.endTailBefore(damaged);
        List<Replacement.Finished> finished = new ArrayList<>();
        for (int i = 0; i < written.size(); i++) {
            Salvage.Piece piece = found.pieces().get(i);
            if (piece.baseLsn() >= damaged.endLsn()) {
                state.storage.delete(written.get(i)); // truncated meanwhile
                continue;
            }
            long endLsn = Math.min(piece.endLsn(), damaged.endLsn());
            finished.add(new Replacement.Finished(
                    written.get(i), new Manifest.Entry(files.next().newId(), piece.baseLsn(), endLsn, found.salt())));
        }
        replacement.run(at, at + 1, finished);

        LOG.info("repaired segment={} lsn={}..{}", damaged.id(), damaged.baseLsn(), damaged.endLsn());
        segments.setAside(damaged);
    }

    private void takeBack(String name, List<String> written) {
        IOException failures = new IOException("what a repair has written could not be deleted");
        written.forEach(temporary -> SmallFiles.deleteIfThere(state.storage, temporary, failures));
        SmallFiles.deleteIfThere(state.storage, name + FileNames.REPORT, failures);
        if (failures.getSuppressed().length > 0) {
            LOG.warn("after a repair in {}, the next open deletes it", state.storage.describe(), failures);
        }
    }
}
