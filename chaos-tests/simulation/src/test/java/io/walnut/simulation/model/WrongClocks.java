package io.walnut.simulation.model;

import java.util.ArrayList;
import java.util.List;

/**
 * How far wrong clocks may have moved a time. clocks.md: "records can expire an hour early". Beyond a minute, the leader also resets the time,
 * and if a leap undoes that, records "count as that much younger" once more. Bug: wrong-clock-ends-expiry.
 */
public final class WrongClocks {
    /** A leader keeps its own clock up to this difference from the median. */
    private static final long TOLERATED_MS = 5000;

    private static final long RESET_BEYOND_MS = 60_000;

    // After this much time and this many entries, no command with a wrong time is still on its way.
    private static final long SETTLE_MS = 10_000;
    private static final long SETTLE_ENTRIES = 10;

    private final List<Fault> faults = new ArrayList<>();

    private static final class Fault {
        final long errorMs;
        /** How far the fault may put a stored time ahead. If a rewind is undone, the errors before and after it add up. */
        final long aheadMs;

        boolean harmful;
        long endedMs = ModelRecord.NEVER;
        long endedIndex;
        long settledIndex = ModelRecord.NEVER;

        Fault(long errorMs, long aheadMs, boolean harmful) {
            this.aheadMs = aheadMs;
            this.errorMs = errorMs;
            this.harmful = harmful;
        }

        boolean lasts() {
            return endedMs == ModelRecord.NEVER;
        }
    }

    /** Notes a fault. It is outvoted if only one clock is wrong, and all members are connected. */
    public void goWrong(long errorMs, boolean outvoted) {
        boolean overlaps = faults.stream().anyMatch(Fault::lasts);
        long earlierMs = faults.stream()
                .filter(fault -> fault.harmful && fault.settledIndex == ModelRecord.NEVER)
                .mapToLong(fault -> Math.max(0, fault.errorMs))
                .sum();
        faults.add(
                new Fault(errorMs, earlierMs + Math.max(0, errorMs), !outvoted || Math.abs(errorMs) <= TOLERATED_MS));
        if (overlaps) {
            loseMajority();
        }
    }

    /** From now on, the right clocks may no longer outvote a wrong one. */
    public void loseMajority() {
        faults.stream().filter(Fault::lasts).forEach(fault -> fault.harmful = true);
    }

    public void goRight(long nowMs, long index) {
        faults.stream().filter(Fault::lasts).forEach(fault -> {
            fault.endedMs = nowMs;
            fault.endedIndex = index;
        });
    }

    /** The undoing of a rewind can put the time ahead again. The next rewind then outlasts the faults, and can be undone too. */
    void rewinding(long distanceMs, long nowMs, long index) {
        boolean isCovered = faults.stream()
                .anyMatch(fault -> fault.harmful
                        && (fault.lasts() || fault.endedMs + fault.aheadMs + SETTLE_MS >= nowMs + distanceMs));
        if (!isCovered && distanceMs > 0 && distanceMs <= totalSlack()) {
            var fault = new Fault(distanceMs, distanceMs, true);
            fault.endedMs = nowMs;
            fault.endedIndex = index;
            faults.add(fault);
        }
    }

    /** A rewind can be undone until the clocks have caught up with the time that was ahead. */
    void committed(long index, long nowMs) {
        for (Fault fault : faults) {
            if (!fault.lasts()
                    && nowMs >= fault.endedMs + fault.aheadMs + SETTLE_MS
                    && index >= fault.endedIndex + SETTLE_ENTRIES) {
                // After a leap in time, the next entries can still have the timestamps from before it.
                fault.settledIndex = Math.min(fault.settledIndex, index + SETTLE_ENTRIES);
            }
        }
    }

    /** Returns by how many milliseconds a span of time that began at the entry with this index may be misjudged. */
    public long slackSince(long index) {
        long slackMs = 0;
        for (Fault fault : faults) {
            slackMs += fault.harmful && fault.settledIndex >= index ? Math.abs(fault.errorMs) : 0;
        }
        return slackMs > RESET_BEYOND_MS ? 2 * slackMs : slackMs;
    }

    /** Returns the slack for a span that may have begun at any time. */
    public long totalSlack() {
        return slackSince(-1);
    }

    /** Returns whether the clock of some node is wrong. */
    public boolean isAnyWrong() {
        return faults.stream().anyMatch(Fault::lasts);
    }

    /** clocks.md: "Wrong clocks on a minority of the voters therefore do no harm". */
    public boolean isAnyHarmful() {
        return faults.stream().anyMatch(fault -> fault.lasts() && fault.harmful);
    }

    /** Takes over the faults of a cluster whose first entries this one has. */
    void inherit(WrongClocks past, long entries, long nowMs) {
        for (Fault old : past.faults) {
            var fault = new Fault(old.errorMs, old.aheadMs, old.harmful);
            fault.endedMs = old.lasts() ? nowMs : old.endedMs;
            fault.endedIndex = old.lasts() ? entries : Math.min(old.endedIndex, entries);
            faults.add(fault);
        }
    }
}
