package io.walnut.wal.logs.gaps;

import java.util.ArrayList;
import java.util.List;

/**
 * The parts of a compacted log whose deletes and expired records must stay for now. A reader may have got a value just before a
 * compaction removed it, and only the record that replaced the value can still correct that reader's table.
 *
 * @param list oldest first
 */
public record DeleteHolds(List<Hold> list) {
    public static final DeleteHolds NONE = new DeleteHolds(List.of());

    /** The most holds of one log. */
    public static final int MAX = 4;

    /** Offsets whose deletes must stay until a time. The end is exclusive. */
    public record Hold(long fromOffset, long toOffset, long untilMs) {}

    public DeleteHolds {
        list = List.copyOf(list);
    }

    public boolean isEmpty() {
        return list.isEmpty();
    }

    /** Returns the time until which an offset is held, or 0. */
    public long untilMs(long offset) {
        long untilMs = 0;
        for (Hold hold : list) {
            if (offset >= hold.fromOffset && offset < hold.toOffset) {
                untilMs = Math.max(untilMs, hold.untilMs);
            }
        }
        return untilMs;
    }

    /** Drops the holds that have ended, and shortens those that would end after {@code latestMs}. */
    public DeleteHolds remaining(long nowMs, long latestMs) {
        return new DeleteHolds(list.stream()
                .filter(hold -> hold.untilMs > nowMs)
                .map(hold -> new Hold(hold.fromOffset, hold.toOffset, Math.min(hold.untilMs, latestMs)))
                .toList());
    }

    /**
     * Adds a hold or, if the list is full, extends the newest one. The extensions stop once an older hold ends and makes room, so the
     * duration of a hold at most doubles.
     */
    public DeleteHolds with(Hold next) {
        List<Hold> holds = new ArrayList<>(list);
        Hold last = holds.size() < MAX ? next : holds.removeLast();
        holds.add(new Hold(
                Math.min(last.fromOffset, next.fromOffset),
                Math.max(last.toOffset, next.toOffset),
                Math.max(last.untilMs, next.untilMs)));
        return new DeleteHolds(holds);
    }
}
