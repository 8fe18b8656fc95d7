package io.walnut.node.grpc.admin;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import io.grpc.stub.StreamObserver;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.grpc.CallContexts;
import io.walnut.node.grpc.GrpcErrors;
import io.walnut.node.service.append.ImportOperations;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.protocol.admin.v1.ImportJobsRequest;
import io.walnut.protocol.admin.v1.ImportJobsResponse;
import io.walnut.protocol.admin.v1.ImportRecordsRequest;
import io.walnut.protocol.admin.v1.ImportRecordsResponse;
import io.walnut.protocol.admin.v1.ImportServiceGrpc;
import io.walnut.protocol.admin.v1.SwapEpochRequest;
import io.walnut.protocol.admin.v1.SwapEpochResponse;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.Record;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.protocol.v1.StoredBatch;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;

/** Translates imports. The new log has new append times, so each record gets its old append time as its own, unless it has one. */
final class ImportService extends ImportServiceGrpc.ImportServiceImplBase {
    /** Adjacent records are joined into batches of up to this size, because each batch takes a Raft entry. */
    private static final int JOINED_BYTES = 256 << 10;

    private final ImportOperations imports;
    private final QueueOperations queues;
    private final int batchBytes;
    private final GrpcErrors errors;

    ImportService(ImportOperations imports, QueueOperations queues, NodeConfig config, GrpcErrors errors) {
        this.queues = queues;
        this.imports = imports;
        this.batchBytes = Math.min(JOINED_BYTES, config.limits().batchBytes());
        this.errors = errors;
    }

    @Override
    public void swapEpoch(SwapEpochRequest request, StreamObserver<SwapEpochResponse> client) {
        errors.answer(client, () -> {
            CallContext call = CallContexts.current();
            LogInfo log = imports.target(call, request.getLog(), request.getLogId());
            imports.swapEpoch(call, log, request.getEndOffset(), request.getExpectedEpoch(), request.getNewEpoch());
            return SwapEpochResponse.getDefaultInstance();
        });
    }

    @Override
    public void importRecords(ImportRecordsRequest request, StreamObserver<ImportRecordsResponse> client) {
        errors.answer(client, () -> {
            CallContext call = CallContexts.current();
            LogInfo log = imports.target(call, request.getLog(), request.getLogId());
            if (request.getFromOffset() > log.endOffset() || request.getToOffset() < 0) {
                throw ServiceException.invalid("cannot import the offsets " + request.getFromOffset() + " to "
                        + request.getToOffset() + " into log '" + log.name() + "', which ends at " + log.endOffset());
            }
            imports.extend(
                    call,
                    log,
                    request.getEpoch(),
                    join(request.getBatchesList(), log.endOffset()),
                    request.getToOffset());
            return ImportRecordsResponse.getDefaultInstance();
        });
    }

    @Override
    public void importJobs(ImportJobsRequest request, StreamObserver<ImportJobsResponse> client) {
        errors.answer(client, () -> {
            CallContext call = CallContexts.current();
            LogInfo log = imports.target(call, request.getLog(), request.getLogId());
            var unfinished = new OffsetRanges.Builder();
            try {
                request.getUnfinishedList()
                        .forEach(range -> unfinished.add(range.getFromOffset(), range.getToOffset()));
            } catch (IllegalArgumentException e) {
                throw ServiceException.invalid(String.valueOf(e.getMessage()));
            }
            queues.reset(call, log, request.getQueue(), request.getNextOffset(), unfinished.build());
            return ImportJobsResponse.getDefaultInstance();
        });
    }

    private List<RecordPage.Run> join(List<StoredBatch> batches, long fromOffset) throws ServiceException {
        List<RecordPage.Run> joined = new ArrayList<>();
        List<Record> open = new ArrayList<>();
        long openEnd = 0;
        long openBytes = 0;
        for (StoredBatch batch : batches) {
            List<Record> records = parse(batch.getBatch());
            for (int i = Math.clamp(fromOffset - batch.getBaseOffset(), 0, records.size()); i < records.size(); i++) {
                Record record = withTime(records.get(i), batch.getTimestampMs());
                int bytes = CodedOutputStream.computeMessageSize(RecordBatch.RECORDS_FIELD_NUMBER, record);
                long offset = batch.getBaseOffset() + i;
                if (!open.isEmpty() && (offset != openEnd || openBytes + bytes > batchBytes)) {
                    joined.add(encode(open, openEnd, 0));
                    open.clear();
                    openBytes = 0;
                }
                open.add(record);
                openEnd = offset + 1;
                openBytes += bytes;
            }
        }
        if (!open.isEmpty()) {
            joined.add(encode(open, openEnd, 0));
        }
        return joined;
    }

    private static Record withTime(Record record, long appendMs) {
        return record.hasTimeMs()
                ? record
                : record.toBuilder().setTimeMs(appendMs).build();
    }

    static List<Record> parse(EncodedBatch batch) throws ServiceException {
        if (crc32c(batch.getRecords().asReadOnlyByteBuffer()) != batch.getCrc32C()) {
            throw ServiceException.of(
                    ServiceException.Code.CHECKSUM_MISMATCH,
                    "a batch does not match its checksum; nothing was imported");
        }
        try {
            List<Record> records = RecordBatch.parseFrom(batch.getRecords()).getRecordsList();
            if (records.size() != batch.getCount()) {
                throw ServiceException.invalid(
                        "a batch has " + records.size() + " records, but its count is " + batch.getCount());
            }
            return records;
        } catch (InvalidProtocolBufferException e) {
            throw ServiceException.invalid("the batch's bytes are not a RecordBatch: " + e.getMessage());
        }
    }

    static RecordPage.Run encode(List<Record> records, long endOffset, long timestampMs) {
        ByteBuffer bytes = ByteBuffer.wrap(
                RecordBatch.newBuilder().addAllRecords(records).build().toByteArray());
        return new RecordPage.Run(endOffset - records.size(), records.size(), timestampMs, bytes, crc32c(bytes));
    }

    private static int crc32c(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes.duplicate());
        return (int) crc.getValue();
    }
}
