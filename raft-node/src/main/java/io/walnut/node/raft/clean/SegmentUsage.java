package io.walnut.node.raft.clean;

import io.walnut.node.raft.clean.CleanedSegments.Content;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.node.raft.storage.Damage;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.Wal;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Estimates how many bytes of each sealed segment are live, dead and padding. A segment is measured when it is first seen, and again when
 * the index has reported enough removed batches in it. The figures only choose segments; they never decide which records may go. For one
 * thread, except for the methods of the listener.
 */
final class SegmentUsage implements LogStateMachine.Listener {
    /** The header of a file, and the padding before its trailer. */
    private static final int FILE_BYTES = 8 << 10;

    /** A segment is not measured again until one in so many of its bytes may have died. */
    private static final int LEAST_CHANGE = 16;

    private final Wal wal;
    private final ReplicatedState state;
    private final Damage damage;
    private final CleanedSegments cleaned;

    /** By the first LSN of the segment. */
    private final ConcurrentNavigableMap<Long, Row> rows = new ConcurrentSkipListMap<>();

    private long measuredBatches;

    /** A segment at the time of its last measurement. */
    record Measured(Part part, long paddingBytes, long deadBytes, LiveCount count) {
        long liveBytes() {
            return part.bytes() - paddingBytes - deadBytes;
        }

        /**
         * Returns whether at least a third is dead. With this threshold, a segment takes at most 1.5 times its live bytes. If its records
         * die one by one, the cleaner copies 2/3 + 4/9 + ... of it, which is twice its size.
         */
        boolean isWorthCleaning() {
            return 2 * deadBytes >= liveBytes();
        }

        boolean isWorthPacking() {
            return 2 * (paddingBytes + deadBytes) >= liveBytes()
                    && paddingBytes >= Math.max(FILE_BYTES, part.bytes() / 8);
        }
    }

    private static final class Row {
        final Part part;

        /** An estimate of what has died since the last measurement. */
        final AtomicLong removedBytes = new AtomicLong();

        @Nullable
        Measured last;

        boolean outdated = true;

        Row(Part part) {
            this.part = part;
        }

        boolean hasChangedMuch() {
            return last != null && removedBytes.get() >= (part.bytes() - last.paddingBytes) / LEAST_CHANGE;
        }
    }

    private SegmentUsage(Wal wal, ReplicatedState state, Damage damage, CleanedSegments cleaned) {
        this.wal = wal;
        this.state = state;
        this.damage = damage;
        this.cleaned = cleaned;
    }

    /** Returns an instance that listens to the state. */
    static SegmentUsage of(Wal wal, ReplicatedState state, Damage damage, CleanedSegments cleaned) {
        SegmentUsage usage = new SegmentUsage(wal, state, damage, cleaned);
        if (state instanceof LogsState logs) {
            logs.addListener(usage);
        }
        return usage;
    }

    @Override
    public void removed(long lsn, int bytes) {
        Map.Entry<Long, Row> row = rows.floorEntry(lsn);
        if (row != null && lsn < row.getValue().part.lsns().to()) {
            row.getValue()
                    .removedBytes
                    .addAndGet((long) bytes + LiveCount.BATCH_OVERHEAD_BYTES + LiveCount.ENTRY_OVERHEAD_BYTES);
        }
    }

    @Override
    public void replaced() {
        rows.clear();
    }

    /** Forgets segments that were written again. A new file can have the same entries and length as the old one. */
    void forget(LsnRange lsns) {
        rows.subMap(lsns.from(), lsns.to()).clear();
    }

    /** Marks all segments to be measured again. This is needed because the index does not report records that die within a live batch. */
    void outdate() {
        rows.values().forEach(row -> row.outdated = true);
    }

    /**
     * Measures some of the segments that need it, beginning with the new ones and those in which much has died. Returns whether more are
     * left.
     *
     * @param end the entries before it have been applied
     */
    boolean measure(long end) {
        if (!(state instanceof LogsState logs)) {
            return false;
        }
        List<Row> due = new ArrayList<>();
        List<Row> later = new ArrayList<>();
        for (Row row : rowsBefore(end).reversed()) {
            if (row.hasChangedMuch()) {
                due.add(row);
            } else if (row.outdated) {
                later.add(row);
            }
        }
        due.addAll(later);
        List<Row> step = due.subList(
                0, LiveEntries.stepSize(due.stream().map(row -> row.part).toList()));
        if (!step.isEmpty()) {
            step.sort(Comparator.comparingLong(row -> row.part.lsns().from()));
            measure(step, logs.state());
        }
        return step.size() < due.size();
    }

    private void measure(List<Row> step, LogStateMachine state) {
        // Reset the rows before reading the index, so that no removal is missed and a damaged file does not hold up the
        // other segments.
        for (Row row : step) {
            row.removedBytes.set(0);
            row.outdated = false;
        }
        Iterator<LiveCount> counts = LiveCount.of(
                        state, step.stream().map(row -> row.part.lsns()).toList())
                .iterator();
        Function<Part, Content> known = cleaned.present();
        for (Row row : step) {
            LiveCount count = counts.next();
            long padding =
                    row.last != null ? row.last.paddingBytes : wal.sealedFiles().paddingBytes(row.part);
            long content = Math.max(0, row.part.bytes() - padding - FILE_BYTES);
            row.last = new Measured(
                    row.part, padding, Math.max(0, content - liveBytes(content, count, known.apply(row.part))), count);
            measuredBatches += count.batches;
        }
    }

    /** A cleaned segment shows how far off the estimate is. Without this correction, it might be cleaned again and again. */
    private long liveBytes(long contentBytes, LiveCount count, Content known) {
        boolean canShrinkNow = known.records() == Content.UNKNOWN && state.supports(StateVersion.REDUCED_ENTRIES);
        return known.estimatedBytes() <= 0 || canShrinkNow
                ? count.bytes
                : (long) Math.ceil((double) contentBytes * count.bytes / known.estimatedBytes());
    }

    /** Returns the number of batches that have been looked at so far. */
    long measuredBatches() {
        return measuredBatches;
    }

    /** Returns the measured segments before an entry that some log needs, in order. */
    List<Measured> before(long end) {
        return rowsBefore(end).stream()
                .flatMap(row -> Stream.ofNullable(row.last))
                .toList();
    }

    /** Brings the rows in line with the WAL, and returns those of the segments that may be cleaned. */
    private List<Row> rowsBefore(long end) {
        long needed = state.neededLsn(); // the segments before it are deleted whole
        List<Part> parts = wal.sealedFiles().parts().stream()
                .filter(part -> !part.isHole() && part.lsns().to() > needed)
                .toList();
        Set<Part> present = new HashSet<>(parts);
        rows.values().removeIf(row -> !present.contains(row.part));
        return parts.stream()
                .filter(part -> part.lsns().to() <= end
                        && damage.firstFrom(part.lsns().from()) >= part.lsns().to())
                .map(part -> rows.computeIfAbsent(part.lsns().from(), _ -> new Row(part)))
                .toList();
    }
}
