package io.walnut.node.raft.repair;

import io.walnut.node.raft.clean.LiveEntries;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.node.raft.storage.Damage;
import io.walnut.node.raft.storage.ProgressFile;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalGapException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalRangeException;
import io.walnut.wal.WalTrimmedException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.LongStream;

/**
 * Finds live entries that a repair has left out of a segment, on this member or on the one that sent it a snapshot. Checksums do not
 * show them. A sealed segment never changes and a dead batch never comes back, so a segment that has passed need not be checked
 * again. The file {@code checked-gaps} lists those segments, so that a start checks only new ones. Not thread-safe.
 *
 * <p>Segments with gaps are checked when they are new, in every scrub, and after a snapshot is installed. In the last case, the node
 * serves no backup and sends no snapshot until the check has finished.
 */
final class GapCheck {
    private static final String FILE_NAME = "checked-gaps";

    /** The frame of a gap is shorter than that of any entry, unless it is the last of its file and padded. */
    private static final int GAP_BYTES = 48;

    private final Wal wal;
    private final ReplicatedState state;
    private final Damage damage;
    private final ProgressFile file;

    /**
     * For the stamp of each segment that has passed, the last entry of the log at that time. The result holds only for states that
     * have applied this entry: a restart goes back to the snapshot, which may need more.
     */
    private final Map<Long, Long> passed = new HashMap<>();

    private Map<Part, Long> stamps = Map.of();
    private List<Part> waiting = List.of();

    GapCheck(Wal wal, ReplicatedState state, Damage damage, Path directory) {
        this.wal = wal;
        this.state = state;
        this.damage = damage;
        this.file = new ProgressFile(directory.resolve(FILE_NAME));
        long[] saved = file.read();
        for (int i = 0; i + 1 < saved.length; i += 2) {
            passed.put(saved[i], saved[i + 1]);
        }
    }

    /** Selects the segments with gaps that have not passed yet, for the following calls of {@link #step}. */
    void begin(long applied) {
        stamps = wal.sealedFiles().stamps();
        waiting = wal.sealedFiles().parts().stream()
                .filter(part -> part.hasGaps() && passed.getOrDefault(stamps.get(part), Long.MAX_VALUE) > applied)
                .toList();
    }

    /** Returns the number of selected segments that have not been checked yet. */
    int waiting() {
        return waiting.size();
    }

    /**
     * Checks some of the selected segments, and returns whether more are left.
     *
     * @param floor all entries from here on are needed
     */
    boolean step(long floor) throws WalException {
        List<Part> step = waiting.subList(0, LiveEntries.stepSize(waiting));
        LiveEntries needed = new LiveEntries(state, floor, step);
        for (Part part : step) {
            Long stamp = stamps.get(part);
            if (hasAll(part, needed) && part.lsns().to() <= floor && stamp != null) {
                passed.merge(stamp, wal.endLsn() - 1, Math::min);
            }
        }
        waiting = waiting.subList(step.size(), waiting.size());
        if (!step.isEmpty()) {
            save();
        }
        if (waiting.isEmpty()) {
            stamps = Map.of();
            waiting = List.of();
        }
        return !waiting.isEmpty();
    }

    /** If a segment was replaced before its turn, it was the new file that passed. That result is dropped here as well. */
    private void save() {
        passed.keySet().retainAll(Set.copyOf(wal.sealedFiles().stamps().values()));
        file.write(passed.entrySet().stream()
                .flatMapToLong(entry -> LongStream.of(entry.getKey(), entry.getValue()))
                .toArray());
    }

    /** Checks one segment, whether it has passed before or not. */
    void check(Part part, long floor) throws WalException {
        boolean _ = hasAll(part, new LiveEntries(state, floor, List.of(part)));
    }

    /** Reports the missing entries of a segment as damage, and returns whether there are none. */
    private boolean hasAll(Part part, LiveEntries needed) throws WalException {
        boolean complete = true;
        long end = part.lsns().to();
        long lastFrame = -1;
        for (long index = needed.next(part.lsns().from(), end); index < end; index = needed.next(index + 1, end)) {
            try {
                lastFrame = lastFrame < 0 ? wal.sealedFiles().bytesOf(end - 1) : lastFrame;
                long bytes = wal.sealedFiles().bytesOf(index);
                if (bytes == GAP_BYTES || bytes == lastFrame) {
                    long _ = wal.tag(index);
                }
            } catch (WalGapException | WalCorruptException | WalIoException e) {
                complete = false;
                damage.add(new LsnRange(index, index + 1), "the entry is needed and cannot be read");
            } catch (WalTrimmedException | WalRangeException e) {
                // It has left the log meanwhile.
            }
        }
        return complete;
    }
}
