package io.walnut.wal.logs.state;

import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.CursorMove;
import io.walnut.wal.logs.command.Command.Lease;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The cursors of a log. Not thread-safe. */
public final class Cursors {
    /** Maximum number of cursors of a log. */
    public static final int MAX = 1_000;

    /** The heap that a cursor and its entry in the map take, without its name and owner. */
    private static final int CURSOR_BYTES = 88;

    private final TreeMap<String, CursorState> byName = new TreeMap<>();
    private long heapBytes;

    /** Why a cursor was not changed. */
    public record Refusal(Reason reason, String message, long expected) {}

    /** Returns the cursors, sorted by name. */
    public Map<String, CursorState> all() {
        return byName;
    }

    Map<String, Long> offsets() {
        Map<String, Long> offsets = new TreeMap<>();
        byName.forEach((name, cursor) -> offsets.put(name, cursor.offset()));
        return offsets;
    }

    private CursorState get(String cursor) {
        return byName.getOrDefault(cursor, CursorState.NEW);
    }

    /** Returns whether a cursor exists, or there is room for it and {@code others}. */
    public boolean hasRoomFor(String cursor, int others) {
        return byName.size() + others < MAX || byName.containsKey(cursor);
    }

    void put(String cursor, CursorState state) {
        heapBytes += heapBytes(cursor, state) - heapBytes(cursor, byName.put(cursor, state));
    }

    void remove(String cursor) {
        heapBytes -= heapBytes(cursor, byName.remove(cursor));
    }

    /** Returns an estimate of the heap that the cursors take. */
    long heapBytes() {
        return heapBytes;
    }

    private static int heapBytes(String cursor, @Nullable CursorState state) {
        return state == null ? 0 : CURSOR_BYTES + HeapMeter.stringBytes(cursor) + HeapMeter.stringBytes(state.owner());
    }

    /**
     * Shortens the leases that were taken by a clock that was ahead. Those that end nearer to the new time were taken since the
     * clock was corrected, and keep their duration.
     */
    void rewind(Rewinds.Step step) {
        byName.replaceAll((_, cursor) -> cursor.leaseExpiresMs() > step.toMs() + step.distanceMs() / 2
                ? cursor.leased(cursor.owner(), cursor.leaseEpoch(), step.apply(cursor.leaseExpiresMs()))
                : cursor);
    }

    /** Returns why a cursor cannot be moved, or null if it can. */
    public @Nullable Refusal check(CursorMove move, long nowMs) {
        CursorState cursor = get(move.cursor());
        if (move.leaseEpoch() == Command.NO_EPOCH && cursor.isLeased(nowMs)) {
            return leased(move.cursor(), cursor);
        }
        // An owner whose time is over may go on until somebody else takes the lease.
        if (move.leaseEpoch() != Command.NO_EPOCH
                && (move.leaseEpoch() != cursor.leaseEpoch() || cursor.owner().isEmpty())) {
            return lost(move.cursor(), move.leaseEpoch(), cursor);
        }
        if (move.expectedOffset() != Command.ANY_OFFSET && move.expectedOffset() != cursor.offset()) {
            return new Refusal(
                    Reason.CURSOR_MOVED,
                    "cursor '" + move.cursor()
                            + (byName.containsKey(move.cursor()) ? "' is at " : "' does not exist and counts as ")
                            + cursor.offset() + ", expected " + move.expectedOffset(),
                    cursor.offset());
        }
        return null;
    }

    public void move(CursorMove move, long nowMs) {
        if (move.offset() == Command.NO_CURSOR) {
            remove(move.cursor());
        } else {
            put(move.cursor(), get(move.cursor()).moved(move.offset(), nowMs));
        }
    }

    /** Returns why a lease cannot be taken, extended or ended, or null if it can. */
    public @Nullable Refusal check(Lease lease, long nowMs) {
        CursorState cursor = get(lease.cursor());
        if (lease.epoch() != Command.NO_EPOCH) {
            boolean revives = cursor.owner().isEmpty() && lease.durationMs() > 0;
            return lease.epoch() == cursor.leaseEpoch() && !revives
                    ? null
                    : lost(lease.cursor(), lease.epoch(), cursor);
        }
        return cursor.isLeased(nowMs) && !cursor.owner().equals(lease.owner()) ? leased(lease.cursor(), cursor) : null;
    }

    /** The epoch of a new lease is the LSN of its command, which does not repeat even if the cursor or its log is created anew. */
    public CursorState lease(long lsn, Lease lease, long nowMs) {
        CursorState before = get(lease.cursor());
        long epoch = lease.epoch() == Command.NO_EPOCH ? lsn : lease.epoch();
        long expiresMs = lease.durationMs() > Long.MAX_VALUE - nowMs ? Long.MAX_VALUE : nowMs + lease.durationMs();
        CursorState after = before.leased(lease.durationMs() == 0 ? "" : lease.owner(), epoch, expiresMs);
        put(lease.cursor(), after);
        return after;
    }

    private static Refusal leased(String name, CursorState cursor) {
        return new Refusal(
                Reason.CURSOR_LEASED, "cursor '" + name + "' is leased by '" + cursor.owner() + "'", cursor.offset());
    }

    private static Refusal lost(String name, long epoch, CursorState cursor) {
        return new Refusal(
                Reason.FENCED,
                "lease " + epoch + " of cursor '" + name + "' is over"
                        + (cursor.owner().isEmpty()
                                ? ""
                                : ": '" + cursor.owner() + "' has lease " + cursor.leaseEpoch())
                        + "; lease the cursor again before you move it",
                cursor.leaseEpoch());
    }
}
