package io.walnut.node.service.append;

import com.google.protobuf.InvalidProtocolBufferException;
import io.walnut.node.batch.PlainBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.LogReplica;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.wal.logs.Boundaries;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.nio.ByteBuffer;

/**
 * Marks the copies of deletes that a consumer of the whole topic must skip. Such a copy has no order with later values of its key, which go
 * to another partition. It is only marked if a boundary puts the value that it deletes ahead of the original. See ADR 48.
 */
final class CopiedDeletes {
    /** The field, and a longer length of the record. */
    static final int MARK_BYTES = 3;

    private CopiedDeletes() {}

    /** Returns a valid batch with the marks. The other records keep their bytes. Blocks to look keys up. */
    static PlainBatch mark(LogReplica replica, LogInfo log, NewBatch batch, long deadlineNanos)
            throws ServiceException {
        ByteBuffer records = batch.records().slice();
        Boundaries boundaries = replica.logs().boundaries(log.id());
        try {
            int ownBytes = 0;
            BatchView own = new BatchView().over(records);
            for (int left = batch.count() - batch.copies(); left > 0 && own.skip(); left--) {
                ownBytes = own.end();
            }
            var copies = RecordBatch.parseFrom(records.slice(ownBytes, records.limit() - ownBytes)).toBuilder();
            for (var copy : copies.getRecordsBuilderList()) {
                copy.setRedundant(copy.getDelete()
                        && replica.newestWrite(log, copy.getKey().asReadOnlyByteBuffer(), deadlineNanos)
                                .filter(LogReplica.KeyWrite::live)
                                .filter(value -> boundaries
                                        .after(value.record().baseOffset())
                                        .equals(Boundaries.Boundary.FUTURE))
                                .isEmpty());
            }
            byte[] marked = copies.build().toByteArray();
            ByteBuffer all = ByteBuffer.allocate(ownBytes + marked.length)
                    .put(records.slice(0, ownBytes))
                    .put(marked)
                    .flip();
            return new PlainBatch(all, BatchCheck.crc32c(all));
        } catch (MalformedRecordException | InvalidProtocolBufferException e) {
            throw ServiceException.invalid("a batch for a topic must be a plain RecordBatch: " + e.getMessage());
        }
    }
}
