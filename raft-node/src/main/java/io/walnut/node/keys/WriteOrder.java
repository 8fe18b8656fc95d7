package io.walnut.node.keys;

import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Comparator;
import java.util.Optional;

/**
 * The place of a record among the records of its key in all partitions of a topic. The Raft log orders them. Within one entry a value comes
 * after a delete, because an atomic append that deletes a key and writes it again may have copied the delete to another partition.
 *
 * <p>Stored times rise with the Raft log, so they matter only for partitions that were restored one after the other.
 */
public record WriteOrder(long storedMs, long lsn, boolean isValue, int slot) implements Comparable<WriteOrder> {
    private static final Comparator<WriteOrder> ORDER = Comparator.comparingLong(WriteOrder::storedMs)
            .thenComparingLong(WriteOrder::lsn)
            .thenComparing(WriteOrder::isValue)
            .thenComparingInt(WriteOrder::slot);

    /** Empty if the record is gone. A compacted log has no archived records, so the index knows the entry of each. */
    public static Optional<WriteOrder> of(LogStateMachine state, long logId, long offset, boolean isValue)
            throws IOException {
        try {
            return state.batches()
                    .firstStored(logId, offset)
                    .filter(batch -> batch.baseOffset() <= offset)
                    .map(batch -> new WriteOrder(batch.timestampMs(), batch.lsn(), isValue, batch.slot()));
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    @Override
    public int compareTo(WriteOrder other) {
        return ORDER.compare(this, other);
    }
}
