package io.walnut.node.service.key;

import io.walnut.node.keys.WriteOrder;
import io.walnut.node.read.PageReader;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.record.BatchView;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** Merges the offsets of a key in all partitions into the order of their appends, or its reverse. For one thread. */
final class KeyMerger {
    /** Breaks ties as a get does, which treats the record in the lowest partition as the newest. */
    private static final Comparator<Head> OLDEST_FIRST =
            Comparator.comparing(Head::order).thenComparing(Head::partition, Comparator.reverseOrder());

    private static final Comparator<BatchLocation> ENTRIES =
            Comparator.comparingLong(BatchLocation::timestampMs).thenComparingLong(BatchLocation::lsn);

    private final LogReplica replica;
    private final List<KeyOffsets> partitions;
    private final PriorityQueue<Head> heads;

    /** The partitions that may have more records, and are not among the heads. */
    private final List<Integer> unranked = new ArrayList<>();

    record Head(int partition, WriteOrder order) {}

    KeyMerger(LogReplica replica, List<KeyOffsets> partitions, boolean backwards) {
        this.replica = replica;
        this.partitions = partitions;
        this.heads = new PriorityQueue<>(backwards ? OLDEST_FIRST.reversed() : OLDEST_FIRST);
        IntStream.range(0, partitions.size()).forEach(unranked::add);
    }

    /**
     * Returns the place of a record among all of the topic, or throws if it has been trimmed. The records that a partition got with one
     * entry stay together, and the last of them decides whether they yield, as it does for a get.
     */
    static Head rank(LogReplica replica, int partition, KeyOffsets ofKey, long offset) throws ServiceException {
        LogInfo log = ofKey.log;
        BatchLocation batch = replica.batchAt(log, offset)
                .orElseThrow(() -> replica.find(log.id())
                        .map(now -> ServiceException.trimmed(log.name(), offset, now.startOffset(), now.endOffset()))
                        .orElseGet(() -> ServiceException.deleted(log.name())));
        boolean yields = replica.keys().wasCompactedAt(log.id(), offset)
                && isDelete(replica, log, ofKey.lastInEntry(batch, offset));
        return new Head(partition, new WriteOrder(batch.timestampMs(), batch.lsn(), !yields, batch.slot()));
    }

    static boolean isDelete(LogReplica replica, LogInfo log, long offset) throws ServiceException {
        return matches(replica, log, offset, BatchView::deletes);
    }

    static boolean matches(LogReplica replica, LogInfo log, long offset, Predicate<BatchView> test)
            throws ServiceException {
        List<Runnable> borrowed = new ArrayList<>();
        try {
            var query = new PageReader.Query(offset, offset + 1, 1, 0, test);
            return replica.read(log, query, borrowed::add).runs().stream().anyMatch(run -> run.baseOffset() == offset);
        } finally {
            borrowed.forEach(Runnable::run);
        }
    }

    /** Returns whether a batch came with an earlier entry than another. */
    static boolean isOlder(BatchLocation one, BatchLocation other) {
        return ENTRIES.compare(one, other) < 0;
    }

    static boolean isInEntry(LogReplica replica, LogInfo log, long offset, BatchLocation batch)
            throws ServiceException {
        return replica.batchAt(log, offset)
                .filter(own -> ENTRIES.compare(own, batch) == 0)
                .isPresent();
    }

    /** Returns the offset from which a log has no batch that {@link #isOlder} than this one. */
    static long firstNotOlder(LogReplica replica, LogInfo log, BatchLocation batch) throws ServiceException {
        long low = log.startOffset();
        for (long high = log.endOffset(); low < high; ) {
            long middle = (low + high) >>> 1;
            BatchLocation found = replica.firstStored(log, middle).orElse(null);
            if (found != null && isOlder(found, batch)) {
                low = Math.min(high, found.endOffset());
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Returns the earliest place that a record of a batch can have. */
    static Head earliestIn(int partition, BatchLocation batch) {
        return new Head(partition, new WriteOrder(batch.timestampMs(), batch.lsn(), false, batch.slot()));
    }

    static boolean isBefore(Head one, Head other) {
        return OLDEST_FIRST.compare(one, other) < 0;
    }

    /** Returns the partition of the next record, or -1. The caller takes the offset from it before the next call, or stops. */
    int next() throws ServiceException {
        List<Integer> filled = new ArrayList<>();
        for (int partition : unranked) {
            if (partitions.get(partition).hasNext()) {
                filled.add(partition);
            }
        }
        unranked.clear();
        // Most keys are in a single partition, and then no records need to be ranked.
        if (heads.isEmpty() && filled.size() == 1) {
            unranked.addAll(filled);
            return filled.getFirst();
        }
        for (int partition : filled) {
            KeyOffsets offsets = partitions.get(partition);
            heads.add(rank(replica, partition, offsets, offsets.peek()));
        }
        if (heads.isEmpty()) {
            return -1;
        }
        unranked.add(heads.remove().partition);
        return unranked.getFirst();
    }
}
