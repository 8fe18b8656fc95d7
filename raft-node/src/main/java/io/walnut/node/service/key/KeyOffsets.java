package io.walnut.node.service.key;

import com.google.common.collect.Iterables;
import io.walnut.node.keys.KeyIndex;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.KeyHash;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The offsets of one key in a part of one log, forwards or backwards. Fetches them from the index in portions. For one thread. */
final class KeyOffsets {
    private static final int FIRST_PORTION = 32;
    private static final int LARGEST_PORTION = 2048;

    final LogInfo log;
    private final LogReplica replica;
    private final KeyHash key;
    private final boolean backwards;
    private final long deadlineNanos;
    private final Deque<Long> fetched = new ArrayDeque<>();
    private int portion = FIRST_PORTION;

    // The part that has not been searched yet.
    private long from;
    private long to;

    /** @param to at most the stable offset */
    KeyOffsets(
            LogReplica replica, LogInfo log, KeyHash key, long from, long to, boolean backwards, long deadlineNanos) {
        this.replica = replica;
        this.log = log;
        this.key = key;
        this.from = from;
        this.to = to;
        this.backwards = backwards;
        this.deadlineNanos = deadlineNanos;
    }

    /** Returns the offset of the key's last record in the entry of a batch, which has the key at {@code offset}. */
    long lastInEntry(BatchLocation batch, long offset) throws ServiceException {
        long stable = replica.stableOffset(log);
        long end = batch.endOffset();
        for (Long next; (next = first(end, stable, false)) != null; ) {
            BatchLocation later = replica.batchAt(log, next).orElse(null);
            if (later == null || later.lsn() != batch.lsn() || later.timestampMs() != batch.timestampMs()) {
                break;
            }
            end = later.endOffset();
        }
        return Objects.requireNonNullElse(first(offset + 1, Math.min(end, stable), true), offset);
    }

    private @Nullable Long first(long low, long high, boolean fromHigh) throws ServiceException {
        return low >= high
                ? null
                : Iterables.getFirst(
                        replica.keyOffsets(log, new KeyIndex.Search(key, low, high, fromHigh, 1), deadlineNanos), null);
    }

    boolean hasNext() throws ServiceException {
        if (fetched.isEmpty() && from < to) {
            int limit = Threshold.READ_BATCHES.or(portion);
            fetched.addAll(
                    replica.keyOffsets(log, new KeyIndex.Search(key, from, to, backwards, limit), deadlineNanos));
            boolean more = fetched.size() == limit;
            if (backwards) {
                to = more ? fetched.getLast() : from;
            } else {
                from = more ? fetched.getLast() + 1 : to;
            }
            portion = Math.min(LARGEST_PORTION, 4 * portion);
        }
        return !fetched.isEmpty();
    }

    /** Returns the next offset, after {@link #hasNext}. */
    long peek() {
        return fetched.getFirst();
    }

    /** Returns the offsets that have been fetched and not taken, in the order of the search. */
    Iterable<Long> upcoming() {
        return fetched;
    }

    long take() {
        return fetched.removeFirst();
    }

    /** Leaves this offset and all higher ones out of further searches. Those that have been fetched stay. */
    void searchOnlyBelow(long offset) {
        to = Math.min(to, offset);
    }

    /** Returns where another search in the same direction would continue. */
    long position() {
        return backwards ? (fetched.isEmpty() ? to : peek() + 1) : fetched.isEmpty() ? from : peek();
    }
}
