package io.walnut.node.raft.clean;

import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.util.BitSet;
import java.util.List;

/**
 * The entries that hold a live batch, and all from a floor on. They are read from the index on demand, one window at a time, and
 * take at most 512 KiB. Commands may be applied meanwhile: a dead batch never comes back, so an answer includes everything that any
 * later state needs. It may lack what an earlier state or snapshot needs. For one thread.
 */
public final class LiveEntries {
    static final int WINDOW = 1 << 22;

    /** Background work looks at about this many entries before other work gets its turn. */
    private static final long STEP_ENTRIES = 2_000_000;

    private static final int STEP_PARTS = 1_000;
    private static final int SMALLEST_ENTRY_BYTES = 32;

    private final ReplicatedState state;
    private final long floor;
    private final OffsetRanges expected;

    private final BitSet window = new BitSet();
    private long windowFrom;
    private long windowTo;

    /**
     * Reads nothing yet.
     *
     * @param floor all entries before it must have been applied
     * @param parts those that will be asked about, in order. Adjacent ones share a window
     */
    public LiveEntries(ReplicatedState state, long floor, List<Part> parts) {
        this.state = state;
        this.floor = state instanceof LogsState ? floor : Math.min(floor, state.neededLsn());
        var ranges = new OffsetRanges.Builder();
        parts.forEach(part -> ranges.add(part.lsns().from(), part.lsns().to()));
        this.expected = ranges.build();
    }

    /** Returns how many of these parts to look at in one step: at least one, if there is any. */
    public static int stepSize(List<Part> parts) {
        int count = 0;
        for (long entries = 0; count < Math.min(parts.size(), STEP_PARTS) && entries < STEP_ENTRIES; count++) {
            Part part = parts.get(count);
            entries += Math.min(part.lsns().to() - part.lsns().from(), part.bytes() / SMALLEST_ENTRY_BYTES);
        }
        return count;
    }

    public boolean contains(long index) {
        return next(index, index + 1) == index;
    }

    /** Returns the first entry of the set from {@code index} on. If there is none before {@code end}, returns at least that. */
    public long next(long index, long end) {
        if (!(state instanceof LogsState logs)) {
            return Math.max(index, floor);
        }
        long at = index;
        while (at < Math.min(end, floor)) {
            if (at < windowFrom || at >= windowTo) {
                load(logs.state(), at, Math.min(Math.min(at + WINDOW, floor), Math.max(end, expected.skip(at))));
            }
            int bit = window.nextSetBit((int) (at - windowFrom));
            if (bit >= 0) {
                return windowFrom + bit;
            }
            at = windowTo;
        }
        return at;
    }

    private void load(LogStateMachine state, long from, long to) {
        windowTo = windowFrom; // the window stays empty if the index cannot be read
        window.clear();
        state.batches().eachBatch(from, to, (_, batch) -> window.set((int) (batch.lsn() - from)));
        windowFrom = from;
        windowTo = to;
    }
}
