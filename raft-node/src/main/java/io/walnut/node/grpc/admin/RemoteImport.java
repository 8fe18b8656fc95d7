package io.walnut.node.grpc.admin;

import com.google.protobuf.UnsafeByteOperations;
import io.walnut.client.Admin;
import io.walnut.node.batch.RecordPage;
import io.walnut.protocol.admin.v1.ImportRecordsRequest;
import io.walnut.protocol.admin.v1.ImportServiceGrpc;
import io.walnut.protocol.admin.v1.SwapEpochRequest;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.StoredBatch;

/**
 * An import into a log of a running cluster: the client of {@link ImportService}.
 *
 * @param epoch the writer epoch that the log has during the import
 */
public record RemoteImport(Admin admin, String log, long logId, long epoch) {
    /** Reserves an empty log that has no writer epoch. */
    public void begin() {
        swapEpoch(0, 0, epoch);
    }

    /** Imports the page that was read at {@code fromOffset}. */
    public void add(long fromOffset, RecordPage page) {
        var request = ImportRecordsRequest.newBuilder()
                .setLog(log)
                .setLogId(logId)
                .setEpoch(epoch)
                .setFromOffset(fromOffset)
                .setToOffset(page.nextOffset());
        for (RecordPage.Run run : page.runs()) {
            request.addBatches(StoredBatch.newBuilder()
                    .setBaseOffset(run.baseOffset())
                    .setTimestampMs(run.timestampMs())
                    .setBatch(EncodedBatch.newBuilder()
                            .setRecords(UnsafeByteOperations.unsafeWrap(run.bytes()))
                            .setCount(run.count())
                            .setCrc32C(run.crc32c())));
        }
        admin.call(ImportServiceGrpc.getImportRecordsMethod(), request.build());
    }

    /** Opens the log to the writers of {@code writerEpoch}. */
    public void finish(long endOffset, long writerEpoch) {
        swapEpoch(endOffset, epoch, writerEpoch);
    }

    private void swapEpoch(long endOffset, long expected, long replacement) {
        admin.call(
                ImportServiceGrpc.getSwapEpochMethod(),
                SwapEpochRequest.newBuilder()
                        .setLog(log)
                        .setLogId(logId)
                        .setEndOffset(endOffset)
                        .setExpectedEpoch(expected)
                        .setNewEpoch(replacement)
                        .build());
    }
}
