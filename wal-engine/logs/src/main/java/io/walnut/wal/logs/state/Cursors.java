package io.walnut.wal.logs.state;

import io.walnut.wal.logs.Reread;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.CursorMove;
import io.walnut.wal.logs.command.Command.Lease;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The cursors of a log. One that is a queue also has a {@link JobQueue}, and only that moves it. Not thread-safe. */
public final class Cursors {
    /** Maximum number of cursors of a log. */
    public static final int MAX = 1_000;

    /** The heap that a cursor and its entry in the map take, without its name and owner. */
    private static final int CURSOR_BYTES = 96;

    /** The usual heap of the rereads of a cursor, which has one or two. */
    private static final int REREAD_BYTES = 112;

    private static final int UNUSED_COPY_BYTES = 40;

    /** The most heap that a range of redeliveries takes. */
    private static final int RANGE_BYTES = 16;

    private final TreeMap<String, CursorState> byName = new TreeMap<>();
    private Map<String, JobQueue> queues = Map.of(); // most logs have none
    private Map<String, List<Reread>> rereads = Map.of();
    private Set<String> unusedCopies = Set.of();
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
        return byName.size() + others < Threshold.CURSORS.or(MAX) || byName.containsKey(cursor);
    }

    void put(String cursor, CursorState state) {
        heapBytes += heapBytes(cursor, state) - heapBytes(cursor, byName.put(cursor, state));
    }

    void remove(String cursor) {
        heapBytes -= heapBytes(cursor, byName.remove(cursor));
        if (queues.containsKey(cursor)) {
            queues.remove(cursor);
        }
        if (rereads.containsKey(cursor)) {
            rereads.remove(cursor);
        }
        markUsed(cursor);
    }

    /** Returns the cursors that a restore has copied, and that nothing has used since, sorted by name. */
    public Set<String> unusedCopies() {
        return unusedCopies;
    }

    public void addUnusedCopy(String cursor) {
        if (unusedCopies.isEmpty()) {
            unusedCopies = new TreeSet<>();
        }
        unusedCopies.add(storedName(cursor));
    }

    public void markUsed(String cursor) {
        if (unusedCopies.contains(cursor)) {
            unusedCopies.remove(cursor);
        }
    }

    /** Returns the rereads of each cursor that has some. */
    public Map<String, List<Reread>> rereads() {
        return rereads;
    }

    /** Forgets the redeliveries, the rereads and the unused copies, which an older state cannot store. */
    void dropRedeliveries() {
        rereads = Map.of();
        unusedCopies = Set.of();
        List.copyOf(byName.keySet())
                .forEach(name -> put(
                        name,
                        get(name).withRedeliveries(OffsetRanges.NONE, get(name).movedMs())));
    }

    public void addReread(String cursor, Reread reread) {
        if (rereads.isEmpty()) {
            rereads = new TreeMap<>();
        }
        rereads.put(storedName(cursor), reread.after(rereads.getOrDefault(cursor, List.of())));
    }

    /** Returns the object that already holds the name of a cursor, because {@link #heapBytes} counts each name once. */
    private String storedName(String cursor) {
        return byName.containsKey(cursor) ? Objects.requireNonNull(byName.ceilingKey(cursor)) : cursor;
    }

    /** Returns the queues, sorted by name. Call {@link #follow} after changing one. */
    public Map<String, JobQueue> queues() {
        return queues;
    }

    /** Makes a cursor a queue, and creates it if necessary. */
    public void addQueue(String name, JobQueue queue) {
        if (queues.isEmpty()) {
            queues = new TreeMap<>();
        }
        queues.put(storedName(name), queue);
        put(name, get(name).withRedeliveries(OffsetRanges.NONE, get(name).movedMs()));
    }

    /** Moves the cursor of a queue to the lowest unfinished offset. */
    public void follow(String name, long nowMs) {
        long offset = Objects.requireNonNull(queues.get(name)).offset();
        if (offset != get(name).offset()) {
            put(name, get(name).moved(offset, nowMs));
        }
    }

    /** Changes all queues in a way that does not count as progress of their consumers. */
    void changeQueues(Consumer<JobQueue> change) {
        queues.forEach((name, queue) -> {
            change.accept(queue);
            follow(name, get(name).movedMs());
        });
    }

    /** Returns why the deliveries of a queue must not be forgotten now, or null if they may. */
    public @Nullable Refusal checkUnlocked(String name, long nowMs) {
        JobQueue queue = queues.get(name);
        long locked = queue == null ? 0 : queue.info(nowMs, 0).locked();
        return locked == 0
                ? null
                : new Refusal(
                        Reason.QUEUE_CONFLICT,
                        "queue '" + name + "' has " + locked
                                + " locked jobs; stop its consumers, and wait until their locks have expired",
                        0);
    }

    /** Returns the refusal if a cursor cannot be moved to an offset or removed because it is a queue, otherwise null. */
    public @Nullable Refusal checkQueue(String name, long offset, long nowMs) {
        if (offset == Command.NO_CURSOR) {
            return checkUnlocked(name, nowMs);
        }
        return queues.containsKey(name)
                ? new Refusal(
                        Reason.QUEUE_CONFLICT,
                        "cursor '" + name
                                + "' is a queue, which moves as its jobs are finished; take jobs from it, or move it with 'walnut group seek'."
                                + " To make it a plain cursor, remove the queue with 'walnut queue rm', and then move the group to "
                                + get(name).offset() + " in this log with 'walnut group seek --create --log'",
                        0)
                : null;
    }

    /** Returns an estimate of the heap that the cursors take, without the jobs of queues. */
    long heapBytes() {
        long bytes = heapBytes + (long) REREAD_BYTES * rereads.size() + (long) UNUSED_COPY_BYTES * unusedCopies.size();
        for (JobQueue queue : queues.values()) {
            bytes += queue.heapBytes();
        }
        return bytes;
    }

    private static int heapBytes(String cursor, @Nullable CursorState state) {
        return state == null
                ? 0
                : CURSOR_BYTES
                        + HeapMeter.stringBytes(cursor)
                        + HeapMeter.stringBytes(state.owner())
                        + RANGE_BYTES * state.redeliveries().size();
    }

    /**
     * Shortens the leases that were taken by a clock that was ahead. Those that end nearer to the new time were taken since the
     * clock was corrected, and keep their duration.
     */
    void rewind(Rewinds.Step step) {
        changeQueues(queue -> queue.rewind(step));
        byName.replaceAll((_, cursor) -> cursor.leaseExpiresMs() > step.toMs() + step.distanceMs() / 2
                ? cursor.leased(cursor.owner(), cursor.leaseEpoch(), step.apply(cursor.leaseExpiresMs()))
                : cursor);
    }

    void endLeases() {
        List.copyOf(byName.keySet()).forEach(this::endLease);
    }

    public void endLease(String name) {
        put(name, get(name).leased("", Command.NO_EPOCH, 0));
    }

    /** Returns why a cursor cannot be moved, or null if it can. */
    public @Nullable Refusal check(CursorMove move, long nowMs) {
        if (queues.containsKey(move.cursor())) {
            return checkQueue(move.cursor(), move.offset(), nowMs);
        }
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
            CursorState moved = get(move.cursor()).moved(move.offset(), nowMs);
            boolean byOwner = move.leaseEpoch() != Command.NO_EPOCH;
            put(move.cursor(), byOwner ? moved : moved.withRedeliveries(OffsetRanges.NONE, nowMs));
            markUsed(move.cursor());
        }
    }

    /** Returns the number of records or jobs that wait to be delivered again. */
    public long waiting(String name) {
        JobQueue queue = queues.get(name);
        return queue == null ? get(name).redeliveries().offsets() : queue.waiting();
    }

    /** Has records delivered again, except those that the cursor or queue has yet to finish anyway. */
    public void redeliver(String name, OffsetRanges offsets, long nowMs) {
        JobQueue queue = queues.get(name);
        if (queue == null) {
            put(name, get(name).withRedeliveries(get(name).redeliveries().union(offsets), nowMs));
        } else {
            queue.redeliver(offsets);
            follow(name, nowMs);
        }
    }

    /** Returns why redelivered records cannot be finished, or null if they can. */
    public @Nullable Refusal check(Settlement finished) {
        CursorState cursor = get(finished.queue());
        if (finished.receipt() != cursor.leaseEpoch() || cursor.owner().isEmpty()) {
            return lost(finished.queue(), finished.receipt(), cursor);
        }
        return cursor.redeliveries().next(finished.from()) == finished.from()
                ? null
                : new Refusal(
                        Reason.CURSOR_MOVED,
                        "cursor '" + finished.queue() + "' does not wait for offset " + finished.from()
                                + " to be delivered again",
                        cursor.offset());
    }

    public void finish(Settlement finished, long nowMs) {
        CursorState cursor = get(finished.queue());
        OffsetRanges before = cursor.redeliveries();
        OffsetRanges rest = before.within(0, finished.from()).union(before.within(finished.to(), Long.MAX_VALUE));
        put(finished.queue(), cursor.withRedeliveries(rest, nowMs));
        markUsed(finished.queue());
    }

    /** Returns why a lease cannot be taken, extended or ended, or null if it can. */
    public @Nullable Refusal check(Lease lease, long nowMs) {
        if (queues.containsKey(lease.cursor())) {
            return checkQueue(lease.cursor(), 0, nowMs);
        }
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

    void checkInvariants(Violations violations, OffsetRanges gaps, long endOffset) {
        long bytes = 0;
        for (Map.Entry<String, CursorState> cursor : byName.entrySet()) {
            violations.checkWithin(cursor.getValue().offset(), 0, endOffset, "no cursor is beyond the end of its log");
            OffsetRanges again = cursor.getValue().redeliveries();
            violations.check(
                    again.next(cursor.getValue().offset()) == Long.MAX_VALUE
                            && (again.size() == 0 || !queues.containsKey(cursor.getKey())),
                    "redeliveries lie below a cursor that is no queue");
            bytes += heapBytes(cursor.getKey(), cursor.getValue());
        }
        violations.check(byName.keySet().containsAll(rereads.keySet()), "a reread belongs to a cursor");
        violations.check(byName.keySet().containsAll(unusedCopies), "an unused copy is a cursor");
        violations.checkWithin(byName.size(), 0, MAX, "a log keeps its limit of cursors");
        violations.checkEqual(heapBytes, bytes, "the heap of cursors is counted");
        queues.forEach((name, queue) -> {
            violations.check(
                    byName.containsKey(name) && get(name).offset() == queue.offset(),
                    "the cursor of a queue is at its first unfinished job");
            queue.checkInvariants(violations, gaps);
        });
    }
}
