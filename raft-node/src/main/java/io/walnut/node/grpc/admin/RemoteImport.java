package io.walnut.node.grpc.admin;

import com.google.protobuf.UnsafeByteOperations;
import io.walnut.client.Admin;
import io.walnut.node.batch.RecordPage;
import io.walnut.protocol.admin.v1.ImportJobsRequest;
import io.walnut.protocol.admin.v1.ImportRecordsRequest;
import io.walnut.protocol.admin.v1.ImportServiceGrpc;
import io.walnut.protocol.admin.v1.SwapEpochRequest;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.StoredBatch;
import io.walnut.wal.logs.JobRange;
import java.util.List;

/**
 * An import into a log of a running cluster: the client of {@link ImportService}.
 *
 * @param epoch the writer epoch that the log has during the import
 */
public record RemoteImport(Admin admin, String log, long logId, long epoch) {
    /** Reserves an empty log that has no writer epoch. */
    public void begin() {
        begin(0);
    }

    /** Reserves an empty log that has this writer epoch. */
    public void begin(long foundEpoch) {
        swapEpoch(0, foundEpoch, epoch);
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
            request.addBatches(message(run));
        }
        admin.call(ImportServiceGrpc.getImportRecordsMethod(), request.build());
    }

    public static StoredBatch.Builder message(RecordPage.Run run) {
        return StoredBatch.newBuilder()
                .setBaseOffset(run.baseOffset())
                .setTimestampMs(run.timestampMs())
                .setBatch(EncodedBatch.newBuilder()
                        .setRecords(UnsafeByteOperations.unsafeWrap(run.bytes()))
                        .setCount(run.count())
                        .setCrc32C(run.crc32c()));
    }

    /** Says which jobs of a queue of the log are unfinished: those in the ranges, and all from {@code nextOffset} on. */
    public void addJobs(String queue, long nextOffset, List<JobRange> unfinished) {
        var request = ImportJobsRequest.newBuilder()
                .setLog(log)
                .setLogId(logId)
                .setQueue(queue)
                .setNextOffset(nextOffset);
        unfinished.forEach(range ->
                request.addUnfinishedBuilder().setFromOffset(range.from()).setToOffset(range.to()));
        admin.call(ImportServiceGrpc.getImportJobsMethod(), request.build());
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
