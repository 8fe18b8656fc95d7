package io.walnut.node.raft.clean;

import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogIndex;
import io.walnut.wal.logs.LogInfo;
import java.util.BitSet;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.BiConsumer;

/**
 * The entries that hold a live batch, and all from a floor on. Commands may be applied while the set is collected: a dead batch
 * never comes back, so the set includes everything that any later state needs. Takes about a bit per entry.
 */
public final class LiveEntries {
    private static final int PAGE = 4096;

    private final NavigableMap<Long, BitSet> pages = new TreeMap<>();
    private final long floor;

    /** @param floor all entries before it must have been applied */
    public LiveEntries(ReplicatedState state, long floor) {
        if (state instanceof LogsState logs) {
            this.floor = floor;
            eachBatch(
                    logs.index(),
                    floor,
                    (_, batch) -> pages.computeIfAbsent(batch.lsn() / PAGE, _ -> new BitSet())
                            .set((int) (batch.lsn() % PAGE)));
        } else {
            this.floor = Math.min(floor, state.neededLsn());
        }
    }

    /** Visits the live batches of the entries before {@code end}, log by log. Holds no lock for long. */
    public static void eachBatch(LogIndex index, long end, BiConsumer<LogInfo, BatchLocation> visitor) {
        for (long id : index.ids()) {
            LogIndex.Span span = index.span(id, 0, PAGE).orElse(null);
            while (span != null
                    && !span.batches().isEmpty()
                    && span.batches().getFirst().lsn() < end) {
                LogInfo log = span.log();
                span.batches().stream().filter(batch -> batch.lsn() < end).forEach(batch -> visitor.accept(log, batch));
                span = index.span(id, span.batches().getLast().endOffset(), PAGE)
                        .orElse(null);
            }
        }
    }

    /** Returns the first entry of the set from {@code index} on. */
    public long next(long index) {
        for (var page : pages.tailMap(index / PAGE).entrySet()) {
            long base = page.getKey() * PAGE;
            int bit = page.getValue().nextSetBit((int) Math.max(0, index - base));
            if (bit >= 0) {
                return base + bit;
            }
        }
        return Math.max(index, floor);
    }
}
