package io.walnut.node.service.append;

import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.nio.ByteBuffer;

/** The records of a batch that is known to be well-formed. A batch can have millions, so nothing is kept for each of them. */
record RecordItems(ByteBuffer batch, int count, boolean hasDeletes, boolean allHaveKeys) {
    interface Visitor {
        /** The encoding of the record begins at {@code from}. */
        void visit(BatchView record, int from) throws ServiceException;
    }

    static RecordItems of(ByteBuffer batch) throws ServiceException {
        int count = 0;
        boolean hasDeletes = false;
        boolean allHaveKeys = true;
        for (BatchView record = new BatchView().over(batch); next(record); count++) {
            hasDeletes |= record.deletes();
            allHaveKeys &= record.hasKey();
        }
        if (count == 0) {
            throw ServiceException.invalid("the batch has no records; expected 1 or more");
        }
        return new RecordItems(batch.slice(), count, hasDeletes, allHaveKeys);
    }

    void each(Visitor visitor) throws ServiceException {
        int from = 0;
        for (BatchView record = new BatchView().over(batch); next(record); from = record.end()) {
            visitor.visit(record, from);
        }
    }

    private static boolean next(BatchView record) throws ServiceException {
        try {
            return record.next();
        } catch (MalformedRecordException e) {
            throw ServiceException.invalid("a batch for a topic must be a plain RecordBatch: " + e.getMessage());
        }
    }
}
