package io.walnut.wal.logs.state;

import io.walnut.wal.logs.check.Violations;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state that a log keeps of a producer in order to recognise retries: its epoch, the next sequence, and the offsets of
 * its last batches. Not thread-safe.
 */
public final class ProducerState {
    /** Number of batches whose offsets are remembered. A producer must not have more batches in flight. */
    public static final int WINDOW = 32;

    /** A batch that was appended. */
    public record Accepted(long sequence, int count, long offset, long timestampMs) {}

    /** Number of earlier epochs with appends that are remembered. */
    public static final int EPOCHS = 8;

    static final long NOT_OPENED = -1;
    public static final long FORGOTTEN = -1;

    /** An earlier epoch with its number of records, which is {@link #FORGOTTEN} if it is unknown for all epochs up to this one. */
    record Ended(int epoch, long records) {}

    /** Shared, because most producers are in epoch 1. */
    static final List<Ended> ZERO_FORGOTTEN = List.of(new Ended(0, FORGOTTEN));

    static final long NOT_SEEN = -1;

    // Estimates of the heap, including the producer's entry in a map.
    private static final int BYTES = 200;
    private static final int ACCEPTED_BYTES = 48;
    private static final int ENDED_BYTES = 40;

    public final long id;
    public int epoch; // unsigned
    public long nextSequence;
    List<Ended> ended = List.of(); // oldest first
    public long appended = NOT_OPENED; // if opened: the number of records in all epochs
    public Deque<Accepted> window = new ArrayDeque<>(2);

    // While the window is empty: the time and the end of the log when a search for idle producers first saw that.
    long seenMs = NOT_SEEN;
    long seenEndOffset;

    ProducerState(long id, int epoch) {
        this.id = id;
        this.epoch = epoch;
    }

    /** Returns whether it was opened by name, and is therefore never forgotten. */
    public boolean isOpened() {
        return appended != NOT_OPENED;
    }

    void accept(Accepted batch) {
        if (window.size() == WINDOW) {
            window.removeFirst();
        }
        window.addLast(batch);
        nextSequence = batch.sequence + batch.count;
        appended += isOpened() ? batch.count : 0;
    }

    void keepLastBatch() {
        if (window.size() > 1) {
            window = new ArrayDeque<>(List.of(window.getLast())); // a deque never shrinks its array
        }
    }

    void startEpoch(int newEpoch) {
        if (nextSequence > 0) {
            int kept = Math.min(ended.size(), EPOCHS);
            Ended[] all = ended.subList(ended.size() - kept, ended.size()).toArray(new Ended[kept + 1]);
            all[kept] = new Ended(epoch, nextSequence);
            if (kept == EPOCHS) {
                all[0] = new Ended(all[0].epoch, FORGOTTEN);
            }
            ended = List.of(all);
        }
        epoch = newEpoch;
        nextSequence = 0;
        window.clear();
        seenMs = NOT_SEEN;
    }

    /** Begins at sequence 0 and forgets all earlier records, but not since when it has been idle. */
    void restart(int newEpoch) {
        Accepted last = window.peekLast();
        if (last != null) {
            seenMs = last.timestampMs;
            seenEndOffset = last.offset;
        }
        epoch = newEpoch;
        nextSequence = 0;
        window = new ArrayDeque<>(2);
        forgetEpochsBelow(newEpoch);
    }

    /** Returns whether nothing has happened since a {@link #restart}. Whatever else ends an epoch remembers that epoch. */
    public boolean hasJustRestarted() {
        return !isOpened() && nextSequence == 0 && recordsOf(epoch - 1) == FORGOTTEN;
    }

    /** Returns the stored time of its last batch in this epoch, or -1. */
    public long lastAppendMs() {
        return window.isEmpty() ? -1 : window.getLast().timestampMs;
    }

    /** Returns whether it could be forgotten, but nothing says since when it has been idle. */
    public boolean lacksTime() {
        return !isOpened() && window.isEmpty() && seenMs == NOT_SEEN;
    }

    /**
     * Returns whether it was last used before a time, and may be forgotten. After its epoch was ended, that also takes another
     * record in the log. Until then, no offset distinguishes a delayed batch of that epoch from the batch of a new producer.
     */
    public boolean isIdle(long beforeMs, long endOffset) {
        if (isOpened() || lacksTime()) {
            return false;
        }
        return (window.isEmpty() ? seenMs : window.getLast().timestampMs) < beforeMs && lastOffset() < endOffset;
    }

    /** Returns an offset that is not below any of its batches, or the end of the log that any of its clients began at. */
    long lastOffset() {
        return window.isEmpty() ? seenEndOffset : window.getLast().offset;
    }

    public int heapBytes() {
        return BYTES + ACCEPTED_BYTES * window.size() + ENDED_BYTES * ended.size();
    }

    /** Returns the remembered batch with this sequence and number of records, or null. */
    @Nullable
    Accepted find(long sequence, int count) {
        for (Accepted batch : window) {
            if (batch.sequence == sequence && batch.count == count) {
                return batch;
            }
        }
        return null;
    }

    /**
     * Returns the remembered batch that has the record with this sequence, or the oldest one if that is no longer remembered. Returns null if
     * the sequence has not been used in this epoch.
     */
    public @Nullable Accepted batchAt(long sequence) {
        for (Accepted batch : window) {
            if (sequence < batch.sequence + batch.count) {
                return batch;
            }
        }
        return null;
    }

    void forgetEpochsBelow(int first) {
        ended = switch (first) {
            case 0 -> List.of();
            case 1 -> ZERO_FORGOTTEN;
            default -> List.of(new Ended(first - 1, FORGOTTEN));
        };
    }

    /** Returns the number of records that were appended in an earlier epoch, or {@link #FORGOTTEN}. */
    long recordsOf(int earlier) {
        for (Ended each : ended) {
            if (each.epoch == earlier
                    || (each.records == FORGOTTEN && Integer.compareUnsigned(earlier, each.epoch) < 0)) {
                return each.records;
            }
        }
        return 0;
    }

    void checkInvariants(Violations violations, long endOffset) {
        long sequence = window.isEmpty() ? 0 : window.getFirst().sequence;
        long offset = 0;
        for (Accepted batch : window) {
            violations.checkEqual(batch.sequence, sequence, "the sequence of a producer has no gap");
            violations.checkWithin(
                    batch.offset, offset, endOffset - batch.count, "the batches of a producer are in its log");
            sequence += batch.count;
            offset = batch.offset + batch.count;
        }
        violations.checkEqual(nextSequence, sequence, "the sequence of a producer has no gap");
        violations.check(window.size() <= WINDOW && ended.size() <= EPOCHS + 1, "the history of a producer is bounded");
        long last = -1;
        for (Ended each : ended) {
            long earlier = Integer.toUnsignedLong(each.epoch);
            violations.checkWithin(
                    earlier, last + 1, Integer.toUnsignedLong(epoch) - 1, "the epochs of a producer rise");
            last = earlier;
        }
    }
}
