package io.walnut.node.raft.clean;

import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.node.raft.storage.Damage;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;

/**
 * Knows how many bytes of each sealed segment are live. A segment is measured once when it is first seen, and again when the index
 * has reported enough removed batches in it to make it worth cleaning. The figures only choose segments; they never decide which
 * entries may go. For one thread, except for the methods of the listener.
 */
final class SegmentUsage implements LogStateMachine.Listener {
    private static final int MOST_LIVE_PERCENT = 40;

    /** Header, padding and trailer of a new file. */
    private static final int FILE_BYTES = 12 << 10;

    /** More than an entry usually takes beside the bytes of its batch. */
    private static final int ENTRY_OVERHEAD_BYTES = 256;

    /** The last entry of a write is padded to a whole block. */
    private static final int PADDING_BYTES = 4096;

    /** A segment is not measured again until one in so many of its bytes may have died. */
    private static final int LEAST_CHANGE = 16;

    private final Wal wal;
    private final ReplicatedState state;
    private final Damage damage;

    /** By the first LSN of the segment. */
    private final ConcurrentNavigableMap<Long, Row> rows = new ConcurrentSkipListMap<>();

    private long measuredEntries;

    /** A segment that is worth cleaning, with an upper bound of its live bytes. */
    record MostlyDead(Part part, long liveBytes) {}

    private static final class Row {
        final Part part;

        /** An estimate of what has died since the last measurement. */
        final AtomicLong removedBytes = new AtomicLong();

        volatile long meanEntryBytes;
        long liveBytes;
        boolean outdated = true;

        Row(Part part) {
            this.part = part;
            this.liveBytes = part.bytes();
        }

        void remove(long batchBytes) {
            long unpadded = batchBytes + ENTRY_OVERHEAD_BYTES;
            removedBytes.addAndGet(Math.clamp(meanEntryBytes, unpadded, unpadded + PADDING_BYTES));
        }

        boolean hasChangedMuch() {
            return removedBytes.get() >= Math.max(liveBytes - mostLiveBytes(part), part.bytes() / LEAST_CHANGE);
        }
    }

    private SegmentUsage(Wal wal, ReplicatedState state, Damage damage) {
        this.wal = wal;
        this.state = state;
        this.damage = damage;
    }

    /** Returns an instance that listens to the state. */
    static SegmentUsage of(Wal wal, ReplicatedState state, Damage damage) {
        SegmentUsage usage = new SegmentUsage(wal, state, damage);
        if (state instanceof LogsState logs) {
            logs.addListener(usage);
        }
        return usage;
    }

    private static long mostLiveBytes(Part part) {
        return part.bytes() * MOST_LIVE_PERCENT / 100 - FILE_BYTES;
    }

    @Override
    public void removed(long lsn, int bytes) {
        Map.Entry<Long, Row> row = rows.floorEntry(lsn);
        if (row != null && lsn < row.getValue().part.lsns().to()) {
            row.getValue().remove(bytes);
        }
    }

    @Override
    public void replaced() {
        rows.clear();
    }

    /** Has all segments measured again, which corrects wrong estimates. */
    void outdate() {
        rows.values().forEach(row -> row.outdated = true);
    }

    /**
     * Measures some of the segments that need it, beginning with those in which much has died. Returns whether more are left.
     *
     * @param limit only segments before this entry count; it must have been applied
     */
    boolean measure(long limit) throws WalException {
        List<Row> due = new ArrayList<>();
        List<Row> later = new ArrayList<>();
        for (Row row : rowsBefore(limit)) {
            if (row.hasChangedMuch()) {
                due.add(row);
            } else if (row.outdated) {
                later.add(row);
            }
        }
        due.addAll(later);
        List<Row> step = due.subList(0, LiveEntries.stepSize(parts(due)));
        step.sort(Comparator.comparingLong(row -> row.part.lsns().from()));
        // Before the index is read, so that no removal is missed.
        for (Row row : step) {
            row.removedBytes.set(0);
            row.outdated = true;
        }
        LiveEntries live = new LiveEntries(state, limit, parts(step));
        for (Row row : step) {
            row.outdated = false; // a segment that cannot be read must not hold up the others
            measure(row, live);
        }
        return step.size() < due.size();
    }

    private static List<Part> parts(List<Row> rows) {
        return rows.stream().map(row -> row.part).toList();
    }

    private void measure(Row row, LiveEntries live) throws WalException {
        LsnRange lsns = row.part.lsns();
        long bytes = 0;
        long entries = 0;
        for (long next = live.next(lsns.from(), lsns.to()); next < lsns.to(); next = live.next(next + 1, lsns.to())) {
            long index = next;
            bytes += damage.readOrRecord(index, () -> wal.sealedFiles().bytesOf(index));
            entries++;
        }
        row.liveBytes = bytes;
        row.meanEntryBytes = bytes / Math.max(1, entries);
        measuredEntries += entries;
    }

    /** Returns the number of entries whose size has been looked up so far. */
    long measuredEntries() {
        return measuredEntries;
    }

    /** Returns the segments before an entry that are known to be worth cleaning, in order. */
    List<MostlyDead> mostlyDead(long limit) {
        return rowsBefore(limit).stream()
                .filter(row -> row.liveBytes <= mostLiveBytes(row.part))
                .map(row -> new MostlyDead(row.part, row.liveBytes))
                .toList();
    }

    /** Brings the rows in line with the WAL, and returns those of the segments that may be cleaned. */
    private List<Row> rowsBefore(long limit) {
        long needed = state.neededLsn(); // the segments before it are deleted whole
        List<Part> parts = wal.sealedFiles().parts().stream()
                .filter(part -> mostLiveBytes(part) >= 0 && part.lsns().to() > needed)
                .toList();
        Set<Part> present = parts.stream().collect(Collectors.toSet());
        rows.values().removeIf(row -> !present.contains(row.part));
        return parts.stream()
                .filter(part -> part.lsns().to() <= limit
                        && damage.firstFrom(part.lsns().from()) >= part.lsns().to())
                .map(part -> rows.computeIfAbsent(part.lsns().from(), _ -> new Row(part)))
                .toList();
    }
}
