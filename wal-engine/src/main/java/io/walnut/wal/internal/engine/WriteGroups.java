package io.walnut.wal.internal.engine;

import io.walnut.wal.WalOptions;
import io.walnut.wal.internal.format.Blocks;
import io.walnut.wal.internal.format.FrameFormat;
import io.walnut.wal.internal.format.SegmentHeader;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The groups of a log: one gathers batches, full ones are queued, some are being written, and the rest are free. Their memory is
 * bounded together. Guarded by the log's mutex.
 */
final class WriteGroups {
    private static final long DEFAULT_BYTES = 1 << 20;

    private final long maxBytes;
    private final long largest;
    private final List<WriteGroup> free = new ArrayList<>();
    private final Deque<WriteGroup> queue = new ArrayDeque<>(); // in order; the one that gathers comes after them
    private final Deque<WriteGroup> writing = new ArrayDeque<>(); // in order of LSNs
    private @Nullable WriteGroup gathering;
    private long bytes; // of all groups
    private long queuedBytes; // on disk, of those in the queue
    private long reused;
    private long allocated;

    WriteGroups(WalOptions options) {
        this.maxBytes = options.maxBytesInFlight();
        this.largest = options.segmentBytes() - SegmentHeader.BYTES;
    }

    /** Returns the group for a batch of so many encoded bytes, or null if there is no free memory until something is written. */
    @Nullable
    WriteGroup forBatch(long encodedBytes) {
        WriteGroup current = gathering;
        if (current != null && current.fits(encodedBytes)) {
            return current;
        }
        if (current != null && !current.isEmpty()) {
            WriteGroup next = take(encodedBytes);
            if (next != null) {
                queue.add(current);
                queuedBytes += current.padded();
                gathering = next;
            }
            return next;
        }
        if (current != null) {
            free.add(current);
        }
        gathering = take(encodedBytes);
        return gathering;
    }

    private @Nullable WriteGroup take(long encodedBytes) {
        long needed = FrameFormat.paddedBytes(encodedBytes);
        for (int i = free.size() - 1; i >= 0; i--) {
            if (free.get(i).capacity() >= needed) {
                reused++;
                return free.remove(i);
            }
        }
        long capacity = Math.min(largest, Math.max(needed, Math.min(DEFAULT_BYTES, Blocks.roundUp(maxBytes / 8))));
        while (bytes + capacity > maxBytes && !free.isEmpty()) {
            bytes -= free.removeFirst().capacity();
        }
        if (bytes + capacity > maxBytes) {
            return null;
        }
        WriteGroup group = new WriteGroup(capacity);
        bytes += capacity;
        allocated++;
        return group;
    }

    /** Returns the group to be written next, or null if nothing waits. */
    @Nullable
    WriteGroup next() {
        WriteGroup first = queue.peekFirst();
        return first != null ? first : gathering == null || gathering.isEmpty() ? null : gathering;
    }

    /** Whether the group to be written next still accepts batches. */
    boolean nextGathers() {
        return queue.isEmpty();
    }

    /** Takes the {@link #next} group, which counts as being written from now on. */
    WriteGroup takeNext() {
        WriteGroup taken = queue.pollFirst();
        if (taken == null) {
            taken = gathering;
            gathering = null;
        } else {
            queuedBytes -= taken.padded();
        }
        if (taken == null) {
            throw new IllegalStateException("nothing waits");
        }
        writing.add(taken);
        return taken;
    }

    /** Called with the mutex. */
    Counters.Memory stats() {
        return new Counters.Memory(waitingBytes(), reused, allocated, inFlight());
    }

    /** Number of groups that are being written. */
    int inFlight() {
        return writing.size();
    }

    /** Returns the oldest group that is being written, or null. */
    @Nullable
    WriteGroup oldest() {
        return writing.peekFirst();
    }

    /** The oldest group is written, and its waiters are taken care of. */
    void retireOldest() {
        WriteGroup done = writing.removeFirst();
        done.clear();
        free.add(done);
    }

    /** Bytes on disk of the groups that wait. */
    long waitingBytes() {
        return queuedBytes + (gathering == null ? 0 : gathering.padded());
    }

    /** Bytes on disk of the groups that wait, with another batch. */
    long waitingBytesWith(long encodedBytes) {
        WriteGroup current = gathering;
        return current != null && current.fits(encodedBytes)
                ? waitingBytes() - current.padded() + current.paddedWith(encodedBytes)
                : waitingBytes() + FrameFormat.paddedBytes(encodedBytes);
    }

    /** Whether everything that waits and another batch fit into one group. */
    boolean oneGroupWith(long encodedBytes) {
        return queue.isEmpty() && (gathering == null || gathering.isEmpty() || gathering.fits(encodedBytes));
    }

    /** Returns the group of a record, or null if it is written. */
    @Nullable
    WriteGroup of(long lsn) {
        for (WriteGroup group : writing) {
            if (lsn < group.endLsn()) {
                return group;
            }
        }
        for (WriteGroup group : queue) {
            if (lsn < group.endLsn()) {
                return group;
            }
        }
        return gathering != null && !gathering.isEmpty() && lsn < gathering.endLsn() ? gathering : null;
    }

    void each(Consumer<WriteGroup> action) {
        writing.forEach(action);
        queue.forEach(action);
        if (gathering != null) {
            action.accept(gathering);
        }
    }
}
