package io.walnut.node.read;

import io.walnut.node.batch.RecordPage;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.Optional;

/** Visits the records of a log one by one. For one thread. */
public final class RecordScan {
    private static final long PAGE_BYTES = 1 << 20;

    private final PageReader pages;
    private final long logId;
    private boolean skippedRecords;
    private boolean skipsLosses;

    public interface Visitor {
        /** Returns false to stop in front of this record. */
        boolean visit(long offset, BatchView record, long appendedMs) throws IOException;
    }

    public RecordScan(PageReader pages, long logId) {
        this.pages = pages;
        this.logId = logId;
    }

    /** Makes this scan pass over the records whose loss an operator has accepted. */
    public RecordScan skippingLosses() {
        skipsLosses = true;
        return this;
    }

    /** Returns whether there were records that the codec does not understand. They are not visited. */
    public boolean skippedRecords() {
        return skippedRecords;
    }

    /**
     * Visits the records that are left between two offsets, and returns the offset at which it stopped.
     *
     * @throws LogDeletedException if the log is gone before the scan has reached its end
     */
    public long visit(long from, long to, Visitor visitor) throws IOException {
        BatchView record = new BatchView();
        long next = from;
        while (next < to) {
            if (Thread.currentThread().isInterrupted()) {
                throw new InterruptedIOException("this node is stopping");
            }
            RecordPage page = read(new PageReader.Query(next, to, Long.MAX_VALUE, PAGE_BYTES, null))
                    .orElse(null);
            if (page == null) { // trimmed, deleted, or deleted and back already
                LogInfo log = pages.state().logs().describe(logId).orElseThrow(LogDeletedException::new);
                next = Math.max(next, log.startOffset());
                continue;
            }
            for (RecordPage.Run run : page.runs()) {
                try {
                    for (record.over(run.bytes()); record.next(); ) {
                        long offset = run.baseOffset() + record.ordinal();
                        if (offset >= next && offset < to && !visitor.visit(offset, record, run.timestampMs())) {
                            return offset;
                        }
                    }
                } catch (MalformedRecordException e) {
                    skippedRecords = true;
                }
            }
            next = page.nextOffset();
        }
        return to;
    }

    /**
     * Like {@link PageReader#read}, but skips the idempotency keys whose loss an operator has accepted. Any other log can be trimmed past
     * its lost records.
     */
    public Optional<RecordPage> read(PageReader.Query query) throws IOException {
        try {
            return pages.read(logId, query);
        } catch (PageReader.UnreadableException e) {
            if (e.getCause() instanceof AcceptedLossException
                    && (skipsLosses
                            || pages.state()
                                    .keys()
                                    .idempotencyLog()
                                    .filter(log -> log.id() == logId)
                                    .isPresent())) {
                return Optional.of(RecordPage.empty(e.endOffset));
            }
            throw e;
        }
    }
}
