package io.walnut.node.service.key;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.read.PageReader;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Reads single records of a key. It keeps copies of those in the last batch, so that each batch is read once. For one thread. */
final class KeyRecords {
    private final LogReplica replica;
    private final ByteBuffer key;
    private final boolean backwards;
    private final boolean skipsRedundant;
    private final Map<Long, RecordPage.Run> copies = new HashMap<>();
    private long logId;

    /** @param skipsRedundant whether to leave out the {@linkplain BatchView#isRedundant redundant copies} of deletes */
    KeyRecords(LogReplica replica, ByteBuffer key, boolean backwards, boolean skipsRedundant) {
        this.replica = replica;
        this.key = key;
        this.backwards = backwards;
        this.skipsRedundant = skipsRedundant;
    }

    /** Takes the next offset, and returns a batch of its one record. Empty if the offset has become a gap, or is skipped. */
    Optional<RecordPage.Run> take(KeyOffsets offsets) throws ServiceException {
        LogInfo log = offsets.log;
        long offset = offsets.peek();
        if (logId != log.id() || !copies.containsKey(offset)) {
            logId = log.id();
            copies.clear();
            for (long from = backwards ? startOfBatch(log, offset) : offset; from <= offset; ) {
                from = copy(offsets, from, offset + 1);
            }
        }
        return Optional.ofNullable(copies.get(offsets.take()));
    }

    private long startOfBatch(LogInfo log, long offset) throws ServiceException {
        long start = replica.find(log.id()).orElse(log).startOffset();
        long base = replica.batchAt(log, offset).map(BatchLocation::baseOffset).orElse(offset);
        return Math.min(offset, Math.max(start, base));
    }

    /** Returns the offset at which to continue. */
    private long copy(KeyOffsets offsets, long from, long to) throws ServiceException {
        LogInfo log = offsets.log;
        List<Runnable> borrowed = new ArrayList<>();
        try {
            RecordPage page = replica.read(log, new PageReader.Query(from, to, Long.MAX_VALUE, 0, null), borrowed::add);
            for (RecordPage.Run run : page.runs()) {
                List<Long> wanted = within(run, offsets.upcoming());
                copy(run, wanted);
                // Last, so that the checksums of the copies cannot cover bytes that were altered after this check.
                if (!wanted.isEmpty() && !run.hasItsChecksum()) {
                    throw ServiceException.of(
                            ServiceException.Code.CHECKSUM_MISMATCH,
                            "the batch at offset " + run.baseOffset() + " of log '" + log.name()
                                    + "' does not have the checksum of its writer");
                }
            }
            return page.nextOffset();
        } catch (MalformedRecordException e) {
            throw ServiceException.refused(
                    "cannot decode the batch at offset " + from + " of log '" + log.name() + "': " + e.getMessage());
        } finally {
            borrowed.forEach(Runnable::run);
        }
    }

    /** Returns the offsets that lie in a run, in ascending order. */
    private List<Long> within(RecordPage.Run run, Iterable<Long> upcoming) {
        List<Long> found = new ArrayList<>();
        for (long offset : upcoming) {
            boolean below = offset < run.baseOffset();
            boolean above = offset >= run.baseOffset() + run.count();
            if (backwards ? below : above) {
                break;
            }
            if (!below && !above) {
                found.add(offset);
            }
        }
        return backwards ? found.reversed() : found;
    }

    /** Decodes only the records that the index has named, because a batch can have thousands of others. */
    private void copy(RecordPage.Run run, List<Long> wanted) throws MalformedRecordException {
        BatchView record = new BatchView().over(run.bytes());
        long next = run.baseOffset();
        for (long offset : wanted) {
            for (; next < offset; next++) {
                boolean _ = record.skip();
            }
            int position = record.end();
            next++;
            if (record.next() && key.equals(record.key()) && !(skipsRedundant && record.isRedundant())) {
                copies.put(offset, run.copy(offset, 1, position, record.end()));
            }
        }
    }
}
