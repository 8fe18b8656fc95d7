package io.walnut.node.service.queue;

import io.walnut.node.batch.PlainBatch;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.append.AppendOperations;
import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.append.ExpectedLogs;
import io.walnut.node.service.batch.BatchCheck;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.record.Header;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Appends a copy of a stored record, as a dead letter or as the replay of one. The cluster has accepted the record before, so the
 * configured limits do not apply again: Kafka's producers have other limits, and the headers of a letter add to the size. Thread-safe.
 */
public final class RecordCopies {
    private static final int MAX_LETTER_HEADER_BYTES = 8 << 10;
    private static final int LARGEST_RECORD_BYTES = 16 << 20;

    private final LogReplica replica;
    private final LogLookup lookup;
    private final AppendOperations appends;

    public RecordCopies(LogReplica replica, LogLookup lookup, AppendOperations appends) {
        this.replica = replica;
        this.lookup = lookup;
        this.appends = appends;
    }

    /**
     * Appends the copy and moves a cursor, in one step. Blocks until the outcome is known.
     *
     * @param letterHeaders they replace those of the record, if it is a dead letter; empty for a replay
     */
    public void copy(
            CallContext call, String log, long offset, List<Header> letterHeaders, String target, CursorUpdate move)
            throws ServiceException {
        call.authorize(ServiceOperation.READ, log);
        ArgumentChecks.checkOffset(offset);
        checkHeaders(letterHeaders);
        move.requireUnrepeatable();
        call.authorize(ServiceOperation.APPEND, target); // check before reserving memory for the record
        call.reserve(LARGEST_RECORD_BYTES);
        long logId = log.equals(move.log()) ? move.logId() : Command.ANY_LOG;
        ByteBuffer copy = LetterHeaders.replace(read(call, log, logId, offset), letterHeaders);
        var stored = new Stored(new PlainBatch(copy, BatchCheck.crc32c(copy)));
        var batch = new NewBatch(
                target,
                copy,
                1,
                stored.batch.crc32c(),
                null,
                OptionalLong.empty(),
                Command.NO_EPOCH,
                "",
                (_, _) -> stored,
                NewBatch.Keys.NONE);
        List<AppendReceipt> _ = appends.appendAll(call, List.of(batch), List.of(move));
    }

    /** Accepts only a bounded set of dead-letter headers. Arbitrary headers would let a client bypass the limits. */
    private static void checkHeaders(List<Header> headers) throws ServiceException {
        long bytes = headers.stream()
                .mapToLong(header -> header.name().length() + header.value().length)
                .sum();
        if (headers.size() > BatchCheck.LETTER_HEADERS
                || bytes > MAX_LETTER_HEADER_BYTES
                || !headers.stream().allMatch(header -> header.name().startsWith(LetterHeaders.PREFIX))) {
            throw ServiceException.invalid("found " + headers.size() + " headers with " + bytes
                    + " bytes; expected up to " + BatchCheck.LETTER_HEADERS + " with " + MAX_LETTER_HEADER_BYTES
                    + " bytes, whose names begin with " + LetterHeaders.PREFIX);
        }
    }

    private RecordPage.Run read(CallContext call, String name, long logId, long offset) throws ServiceException {
        LogInfo log = new ExpectedLogs(replica, lookup).find(call, name, logId);
        LogLookup.checkWithin(log, offset);
        LogLookup.checkWithin(log, offset + 1);
        lookup.requireReadable(call, log, offset + 1);
        var reader = new JobReader(replica, log, 1);
        reader.read(List.of(JobRange.fresh(offset, offset + 1)));
        if (reader.runs().isEmpty()) {
            LogInfo now = replica.find(log.id()).orElseThrow(() -> ServiceException.deleted(name));
            LogLookup.checkWithin(now, offset); // a trim may have overtaken the read
            throw ServiceException.noRecord(now, offset);
        }
        return reader.runs().getFirst();
    }

    /** The copy of a stored record. Like a batch translated from Kafka, it is limited only by what a node can store, and by its log. */
    private record Stored(PlainBatch batch) implements NewBatch.KafkaRecords {
        @Override
        public NewBatch.@Nullable Summary inspect() {
            return null;
        }

        @Override
        public PlainBatch transcode() {
            return batch;
        }
    }
}
