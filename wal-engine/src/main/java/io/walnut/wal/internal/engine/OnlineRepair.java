package io.walnut.wal.internal.engine;

import io.walnut.wal.LsnRange;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalStorageFullException;
import io.walnut.wal.internal.format.Manifest;
import io.walnut.wal.internal.recovery.RepairedSegment;
import io.walnut.wal.internal.segment.FileNames;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.internal.segment.SmallFiles;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFullException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces a damaged segment while the log is open, by the rules of a recovery: its good frames and those of a copy are written
 * to a new file, and the damaged file is quarantined.
 *
 * <p>Appends and reads continue meanwhile ({@link SegmentReplacement}). Only one repair runs at a time.
 */
final class OnlineRepair {
    private static final Logger LOG = LoggerFactory.getLogger(OnlineRepair.class);

    private final EngineState state;
    private final SegmentFiles files;
    private final ExclusiveChanges changes;
    private final SegmentChanges segments;
    private final SegmentReplacement replacement;

    OnlineRepair(
            EngineState state,
            SegmentFiles files,
            ExclusiveChanges changes,
            SegmentChanges segments,
            SegmentReplacement replacement) {
        this.state = state;
        this.files = files;
        this.changes = changes;
        this.segments = segments;
        this.replacement = replacement;
    }

    /** Repairs each segment that holds one of the damaged LSNs. */
    synchronized void run(LsnRange damaged, Storage copies) throws WalException {
        checkOpen();
        if (state.segments.all().stream().anyMatch(segment -> !segment.sealed() && holdsSome(segment, damaged))) {
            segments.roll();
        }
        for (Segment segment : state.segments.all()) {
            if (segment.sealed() && holdsSome(segment, damaged) && segment.retain()) {
                try {
                    repairSegment(segment, copies);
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
            state.lifecycle.checkOpen();
        } finally {
            state.mutex.unlock();
        }
    }

    /** Returns when no repair is running. Called when the log is closed, so that no other can begin. */
    synchronized void close() {}

    private void repairSegment(Segment segment, Storage copies) throws WalException {
        String name = Segment.name(segment.id());
        List<String> written = new ArrayList<>();
        boolean done = false;
        try (Arena arena = Arena.ofConfined()) {
            RepairedSegment good = complete(segment, copies, arena);
            for (int piece = 0; piece < good.pieces().size(); piece++) {
                String temporary = name + "." + piece + FileNames.REPAIR;
                written.add(temporary);
                good.writePiece(piece, temporary);
            }
            good.writeReport();
            changes.run("a repair", () -> replace(segment, good, written));
            done = true;
        } catch (WalException e) {
            throw e;
        } catch (StorageFullException e) {
            throw new WalStorageFullException(
                    "no disk space to repair " + name + " in " + state.storage.describe() + "; the log is as it was: "
                            + e.getMessage(),
                    e);
        } catch (IOException e) {
            throw new WalIoException(
                    "repairing " + name + " in " + state.storage.describe() + " failed; the log is as it was: " + e, e);
        } finally {
            if (!done && state.lifecycle.failure() == null) {
                deleteWrittenFiles(name, written);
            }
        }
    }

    /** Returns the good frames of the segment, completed from the copies. Fails if any are missing. */
    private RepairedSegment complete(Segment segment, Storage copies, Arena arena) throws IOException {
        RepairedSegment filled = RepairedSegment.assemble(segment, state.storage, state.log, copies, arena);
        List<LsnRange> missing = filled.missingFrom(state.segments.startLsn()); // trimmed records are not needed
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
    private void replace(Segment damaged, RepairedSegment good, List<String> written) throws IOException {
        int at = state.segments.all().indexOf(damaged);
        if (at < 0) {
            deleteWrittenFiles(
                    Segment.name(damaged.id()), written); // trimmed or truncated: nothing is missing any more
            return;
        }
        segments.endTailBefore(damaged);
        List<SegmentReplacement.Finished> finished = new ArrayList<>();
        for (int i = 0; i < written.size(); i++) {
            LsnRange piece = good.pieces().get(i);
            if (piece.from() >= damaged.endLsn()) {
                state.storage.delete(written.get(i)); // truncated meanwhile
                continue;
            }
            long endLsn = Math.min(piece.to(), damaged.endLsn());
            finished.add(new SegmentReplacement.Finished(
                    written.get(i), new Manifest.Entry(files.next().newId(), piece.from(), endLsn, good.salt())));
        }
        replacement.run(at, at + 1, finished);

        LOG.info("repaired segment={} lsn={}..{}", damaged.id(), damaged.baseLsn(), damaged.endLsn());
        segments.quarantine(damaged);
    }

    private void deleteWrittenFiles(String name, List<String> written) {
        IOException failures = new IOException("what a repair has written could not be deleted");
        written.forEach(temporary -> SmallFiles.deleteIfThere(state.storage, temporary, failures));
        SmallFiles.deleteIfThere(state.storage, name + FileNames.REPORT, failures);
        if (failures.getSuppressed().length > 0) {
            LOG.warn("after a repair in {}, the next open deletes it", state.storage.describe(), failures);
        }
    }
}
