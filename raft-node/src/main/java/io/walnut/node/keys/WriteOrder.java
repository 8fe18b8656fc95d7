package io.walnut.node.keys;

import io.walnut.node.read.PageReader;
import java.io.IOException;
import java.util.Comparator;
import java.util.Optional;

/**
 * The place of a record among the records of its key in all partitions of a topic. The Raft log orders them. Within one entry, a value comes
 * after a delete that was appended to a compacted log, because an atomic append that deletes a key and writes it again may have copied the delete to another partition.
 *
 * <p>Stored times rise with the Raft log, so they matter only for partitions that were restored one after the other.
 */
public record WriteOrder(long storedMs, long lsn, boolean isValue, int slot) implements Comparable<WriteOrder> {
    private static final Comparator<WriteOrder> ORDER = Comparator.comparingLong(WriteOrder::storedMs)
            .thenComparingLong(WriteOrder::lsn)
            .thenComparing(WriteOrder::isValue)
            .thenComparingInt(WriteOrder::slot);

    /** Empty if the record is gone. May read the archive. */
    public static Optional<WriteOrder> of(PageReader pages, long logId, long offset, boolean isValue)
            throws IOException {
        boolean last = isValue || !pages.state().keys().wasCompactedAt(logId, offset);
        return pages.firstStored(logId, offset)
                .filter(batch -> batch.baseOffset() <= offset)
                .map(batch -> new WriteOrder(batch.timestampMs(), batch.lsn(), last, batch.slot()));
    }

    @Override
    public int compareTo(WriteOrder other) {
        return ORDER.compare(this, other);
    }
}
