package io.walnut.wal.logs.state;

import io.walnut.wal.logs.OpenTransaction;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** The open transactions that one log has joined. Guarded by the monitor of that log. */
public final class LogTransactions {
    /** The most ranges of one transaction in one log. A range ends where another writer appends. */
    public static final int MAX_RANGES = 100_000;

    // Estimates of the heap.
    private static final int TRANSACTION_BYTES = 320;
    private static final int RANGE_BYTES = 16;

    private final Map<Long, OpenTransaction> byProducer = new TreeMap<>();

    /** Invariant: has the first offset of each transaction that has appended. */
    private final NavigableSet<Long> firstOffsets = new TreeSet<>();

    private long ranges;

    @Nullable
    OpenTransaction get(long producerId) {
        return byProducer.get(producerId);
    }

    /** Adds a transaction, or replaces that of the same producer. */
    void put(OpenTransaction open) {
        OffsetRanges _ = remove(open.producer().producerId());
        byProducer.put(open.producer().producerId(), open);
        if (open.offsets().size() > 0) {
            firstOffsets.add(open.offsets().from(0));
            ranges += open.offsets().size();
        }
    }

    void appended(long producerId, long fromOffset, long toOffset) {
        OpenTransaction open = Objects.requireNonNull(get(producerId));
        OffsetRanges added =
                new OffsetRanges.Builder().add(fromOffset, toOffset).build();
        put(new OpenTransaction(open.producer(), open.offsets().union(added)));
    }

    /** Removes the transaction of a producer, and returns its offsets. */
    OffsetRanges remove(long producerId) {
        OpenTransaction open = byProducer.remove(producerId);
        if (open == null || open.offsets().size() == 0) {
            return OffsetRanges.NONE;
        }
        firstOffsets.remove(open.offsets().from(0));
        ranges -= open.offsets().size();
        return open.offsets();
    }

    /** Returns the lowest offset of any transaction, or {@link Long#MAX_VALUE}. */
    long firstOffset() {
        return firstOffsets.isEmpty() ? Long.MAX_VALUE : firstOffsets.first();
    }

    /** Returns a copy of the transactions, sorted by producer id. */
    List<OpenTransaction> all() {
        return List.copyOf(byProducer.values());
    }

    boolean isEmpty() {
        return byProducer.isEmpty();
    }

    long heapBytes() {
        return (long) TRANSACTION_BYTES * byProducer.size() + RANGE_BYTES * ranges;
    }

    void checkInvariants(Violations violations, OffsetRanges gaps, long endOffset) {
        NavigableSet<Long> first = new TreeSet<>();
        long count = 0;
        for (OpenTransaction open : byProducer.values()) {
            OffsetRanges offsets = open.offsets();
            for (int i = 0; i < offsets.size(); i++) {
                violations.check(
                        offsets.to(i) <= Math.min(endOffset, gaps.next(offsets.from(i))),
                        "the offsets of an open transaction have records");
            }
            if (offsets.size() > 0) {
                first.add(offsets.from(0));
            }
            count += offsets.size();
        }
        violations.check(firstOffsets.equals(first), "readers stop at the first offset of a transaction");
        violations.checkEqual(ranges, count, "the ranges of transactions are counted");
    }
}
