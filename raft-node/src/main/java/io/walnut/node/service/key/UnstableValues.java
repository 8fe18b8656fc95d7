package io.walnut.node.service.key;

import io.walnut.node.read.PageReader;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.record.BatchView;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/** Finds the values that an open Kafka transaction hides from the index of keys. A delete must reach them too. */
public final class UnstableValues {
    private static final long PAGE_BYTES = 1 << 20;

    private UnstableValues() {}

    /** Whether consumers must get the copy of a delete depends on the transaction's outcome, and a needless copy could follow a newer value. */
    public static ServiceException undecided(String partition) {
        return ServiceException.of(
                ServiceException.Code.OVERLOADED,
                "an open Kafka transaction hides a value of a deleted key in '" + partition
                        + "', which is not the key's partition; try again when the transaction has ended");
    }

    /**
     * Returns those of some keys that have a value at or above both an offset and the stable offset. Reads all of these records. Call this before
     * the index, because the transaction can end in between.
     */
    public static Set<ByteBuffer> keysWithValue(
            LogReplica replica, LogInfo log, long fromOffset, Set<ByteBuffer> keys, long deadlineNanos)
            throws ServiceException {
        Set<ByteBuffer> found = new HashSet<>();
        Predicate<BatchView> notes = record -> {
            ByteBuffer key = record.key();
            if (key != null && !record.deletes() && keys.contains(key)) {
                found.add(ByteBuffer.allocate(key.remaining()).put(key).flip());
            }
            return false;
        };
        for (long next = Math.max(fromOffset, replica.stableOffset(log)); next < log.endOffset() && !keys.isEmpty(); ) {
            if (replica.environment().nanoTime() - deadlineNanos > 0) {
                throw ServiceException.of(
                        ServiceException.Code.OVERLOADED,
                        "log '" + log.name() + "' has an open Kafka transaction, and there is no time left to read the"
                                + " records that it hides; try again when it has ended");
            }
            List<Runnable> borrowed = new ArrayList<>();
            try {
                var query = new PageReader.Query(next, log.endOffset(), Long.MAX_VALUE, PAGE_BYTES, notes);
                next = replica.read(log, query, borrowed::add).nextOffset();
            } finally {
                borrowed.forEach(Runnable::run);
            }
        }
        return found;
    }
}
