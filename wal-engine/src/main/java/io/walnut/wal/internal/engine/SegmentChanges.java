package io.walnut.wal.internal.engine;

import io.walnut.wal.WalException;
import io.walnut.wal.WalRangeException;
import io.walnut.wal.WalTrimmedException;
import io.walnut.wal.internal.format.CleanMarker;
import io.walnut.wal.internal.format.Manifest;
import io.walnut.wal.internal.segment.FileNames;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.internal.segment.SmallFiles;
import io.walnut.wal.io.UnknownOutcomeException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes segments out of the log or replaces them: truncate, trim, reset, roll, close, and the last step of a compaction. Called
 * without the mutex, except for methods that say that they are part of a change.
 */
final class SegmentChanges {
    private static final Logger LOG = LoggerFactory.getLogger(SegmentChanges.class);

    private final EngineState state;
    private final SegmentFiles files;
    private final NextSegment next;
    private final DurableNotifier notifier;
    private final SegmentReplacement replacement;
    private final ExclusiveChanges changes;
    private final Checkpoints checkpoints;

    SegmentChanges(
            EngineState state,
            SegmentFiles files,
            DurableNotifier notifier,
            SegmentReplacement replacement,
            ExclusiveChanges changes,
            Checkpoints checkpoints) {
        this.state = state;
        this.files = files;
        this.next = files.next();
        this.notifier = notifier;
        this.replacement = replacement;
        this.changes = changes;
        this.checkpoints = checkpoints;
    }

    /** Removes every LSN above {@code lsn}. */
    void truncateAfter(long lsn) throws WalException {
        changes.run("truncating", () -> {
            if (lsn >= state.tail.endLsn() - 1) {
                return;
            }
            long end = lsn + 1;
            long start = state.segments.startLsn();
            if (end < start) {
                throw new WalTrimmedException(lsn, start);
            }
            var kept = new ArrayList<Segment>();
            var dropped = new ArrayList<Segment>();
            for (Segment segment : state.segments.all()) {
                (segment.baseLsn() < end ? kept : dropped).add(segment);
            }
            // Sealed as a whole, so that the log can continue if the manifest cannot be written. The manifest says
            // where
            // it ends.
            sealAll(kept);
            replaceAll(kept, dropped, start, end);
        });
    }

    /** Removes all records. The next one gets {@code nextLsn}. */
    void reset(long nextLsn) throws WalException {
        if (nextLsn < 0) {
            throw new IllegalArgumentException("negative LSN " + nextLsn);
        }
        changes.run("a reset", () -> replaceAll(List.of(), state.segments.all(), nextLsn, nextLsn));
    }

    /** Makes {@code lsn} the start of the log, and removes the segments below it. */
    void trimBefore(long lsn) throws WalException {
        runAndFree("trimming", freeing -> {
            if (lsn <= state.segments.startLsn()) {
                return;
            }
            if (lsn > state.tail.durableLsn()) {
                throw new WalRangeException(lsn, state.tail.durableLsn());
            }
            var kept = new ArrayList<Segment>();
            var dropped = new ArrayList<Segment>();
            for (Segment segment : state.segments.all()) {
                (segment.endLsn() > lsn || !segment.sealed() ? kept : dropped).add(segment);
            }
            files.replaceManifest(files.manifest(kept, lsn, state.tail.endLsn()));
            state.segments.replace(lsn, kept);
            recycleOrDelete(dropped, freeing);
        });
    }

    /** Seals the active segment, unless it is empty. */
    void roll() throws WalException {
        changes.run("a roll", this::sealAndList);
    }

    /** Rolls if the segment is still too old when the change runs. */
    void rollByAge(BooleanSupplier isOld) throws WalException {
        changes.run("a roll by age", () -> {
            if (isOld.getAsBoolean()) {
                sealAndList();
            }
        });
    }

    /** Seals everything and marks the directory as closed in an orderly way. No change can follow, even if this fails. */
    void close() throws WalException {
        changes.run("closing", () -> {
            try {
                next.drop(); // first, because it frees space for what has to be written
                next.dropSpares();
                sealAll(state.segments.all());
                list(state.segments.all());
                SmallFiles.replace(
                        state.storage,
                        CleanMarker.TEMPORARY_NAME,
                        CleanMarker.NAME,
                        new CleanMarker(state.log, state.tail.endLsn()).encode());
            } finally {
                state.lifecycle.close(); // before an append that waits can continue
            }
        });
    }

    /**
     * Replaces segments by the compacted one. Durable on return. After a crash, either they are
     * listed or it is.
     *
     * @return null if they are no longer in the log, side by side and with the same end; nothing was done then
     */
    @Nullable
    Segment replaceCompacted(List<Segment> sources, SegmentReplacement.Finished compacted) throws WalException {
        Segment[] made = {null};
        runAndFree("a compaction", freeing -> {
            List<Segment> all = state.segments.all();
            int at = all.indexOf(sources.getFirst());
            int end = at + sources.size();
            if (at < 0
                    || end > all.size()
                    || !all.subList(at, end).equals(sources)
                    || sources.getLast().endLsn() != compacted.entry().endLsn()) {
                return;
            }
            made[0] = replacement.run(at, end, List.of(compacted)).getFirst();
            sources.forEach(freeing::add);
            delete(sources); // not recycled, because a compaction is meant to free space
        });
        return made[0];
    }

    /**
     * The last step of {@link io.walnut.wal.SealedFiles#replace}.
     *
     * @param old the segments that held these LSNs when the file was begun
     * @param truncations how often the log had been cut then
     * @return false if either has changed; nothing was done then
     */
    boolean replaceRewritten(
            List<Segment> old, int truncations, SegmentReplacement.Finished file, @Nullable String damage)
            throws WalException {
        boolean[] done = {false};
        runAndFree("replacing segments", freeing -> {
            Manifest.Entry made = file.entry();
            // A truncation, a roll or a recovery can leave a listed segment that ends where the log starts.
            boolean trimmedHole = old.isEmpty() && made.endLsn() <= state.segments.startLsn();
            if (truncations != state.tail.truncations()
                    || trimmedHole
                    || !old.equals(state.segments.within(made.baseLsn(), made.endLsn()))) {
                return;
            }
            if (damage != null) {
                for (Segment segment : old) {
                    endTailBefore(segment);
                    SmallFiles.write(
                            state.storage,
                            Segment.name(segment.id()) + FileNames.REPORT,
                            StandardCharsets.UTF_8.encode(damage + "\n"));
                }
            }
            int at = state.segments.within(0, made.baseLsn()).size();
            replacement.run(at, at + old.size(), List.of(file));
            done[0] = true;
            if (damage == null) {
                recycleOrDelete(old, freeing);
            } else {
                old.forEach(this::quarantine);
            }
        });
        return done[0];
    }

    private interface FreeingChange {
        void run(DeferredFreeing freeing) throws IOException;
    }

    private void runAndFree(String what, FreeingChange change) throws WalException {
        try (var freeing = new DeferredFreeing(next)) {
            changes.run(what, () -> change.run(freeing));
        }
    }

    // ---- parts of changes

    /** Renames the file of a damaged segment, which has a report and is no longer listed, to keep it. Part of a change. */
    void quarantine(Segment damaged) {
        retire(damaged);
        String name = Segment.name(damaged.id());
        try {
            state.storage.rename(name, name + FileNames.QUARANTINED);
            state.storage.syncDirectory();
        } catch (IOException e) {
            LOG.warn("{} in {} was repaired and is set aside by the next open", name, state.storage.describe(), e);
        }
    }

    /** Seals the active segment, if there is one, and lists everything. Part of a change. */
    void sealAndList() throws IOException {
        if (state.tail.active() != null || files.isSealingBehind()) {
            sealAll(state.segments.all());
            list(state.segments.all());
            files.markSealingDone();
        }
    }

    /** Seals what is not sealed yet, so that the next write begins another segment. */
    private void sealAll(List<Segment> wanted) throws IOException {
        for (Segment segment : wanted) {
            if (!segment.sealed()) {
                segment.seal();
                files.markSealingBehind(); // until it is listed
            }
            if (segment == state.tail.active()) {
                state.tail.leaveActive();
            }
        }
    }

    private void list(List<Segment> segments) throws IOException {
        files.replaceManifest(files.manifest(segments, state.segments.startLsn(), state.tail.endLsn()));
    }

    /**
     * Makes other segments the log. The new list is made durable first, and the files of the dropped segments are deleted last.
     * Part of a change.
     */
    void replaceAll(List<Segment> kept, List<Segment> dropped, long start, long end) throws IOException {
        boolean cut = end < state.tail.durableLsn();
        next.dropRecycled();
        // A segment that is no longer listed would count as a part of the tail if its id is above that of the prepared
        // file.
        boolean overtaken = next.isOvertaken();
        files.replaceManifest(
                overtaken ? files.manifest(kept, start, end, next.freeId()) : files.manifest(kept, start, end));
        if (!kept.isEmpty()) {
            checkpoints.preserve(kept.getLast());
            kept.getLast().cut(end);
        }
        files.markSealingDone();
        state.tail.countTruncation(); // before an LSN can be assigned again
        state.segments.replace(start, kept);
        state.tail.restartAt(end);
        if (cut) {
            notifier.durableLsnFell(end);
        } else {
            notifier.durableLsnJumped(end);
        }
        if (overtaken) {
            next.drop();
        }
        delete(dropped);
    }

    /** Deletes the files of segments that are no longer listed. */
    private void delete(List<Segment> dropped) throws IOException {
        for (Segment segment : dropped) {
            retire(segment);
            files.delete(segment);
        }
        syncDirectory(!dropped.isEmpty());
    }

    /** Recycles or deletes the files of segments that are no longer listed. Their LSNs are not assigned again. */
    private void recycleOrDelete(List<Segment> dropped, DeferredFreeing freeing) throws IOException {
        for (Segment segment : dropped) {
            if (!next.wantsSpare()) {
                freeing.add(segment);
            }
            boolean whole = !segment.isCut();
            if (retire(segment) && whole) {
                files.keepOrDelete(segment);
            } else {
                files.delete(segment);
            }
        }
        syncDirectory(!dropped.isEmpty());
    }

    /** Frees the name of a segment that is no longer listed. Returns false if readers still use the file. */
    private boolean retire(Segment segment) {
        checkpoints.preserve(segment);
        return segment.retire();
    }

    private void syncDirectory(boolean changed) throws IOException {
        if (changed) {
            try {
                state.storage.syncDirectory();
            } catch (IOException e) {
                throw new UnknownOutcomeException("sync of the directory failed: " + e, e);
            }
        }
    }

    /**
     * Makes sure that recovery will not take a file for a part of the tail once it is no longer listed. If the file is damaged,
     * only its id shows whether it belongs to the tail, and a file that a compaction or a repair has written may have an id
     * above that of the tail. Part of a change.
     */
    void endTailBefore(Segment unlisted) throws IOException {
        Manifest manifest = files.manifest(state.segments.all(), state.segments.startLsn(), state.tail.endLsn());
        if (unlisted.id() > manifest.tailId()) {
            sealAndList();
            next.drop(); // the next file gets an id above all others
        }
    }
}
