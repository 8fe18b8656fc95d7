package io.walnut.node.kafka.group;

import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.coordinator.CoordinatorLog;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.record.BatchWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.NotCoordinatorException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.record.internal.ControlRecordType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.coordinator.common.runtime.PartitionWriter;
import org.apache.kafka.coordinator.group.generated.OffsetCommitKey;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.VerificationGuard;

/**
 * Appends the coordinator's batches to the group log, without waiting for earlier ones. The coordinator's event thread calls it.
 *
 * <p>The coordinator must know the offset of a batch at once, and expects each marker of a transaction to take one. It therefore gets
 * <i>positions</i> that this class counts. They have the same order as the offsets in the log, and are never stored.
 */
final class GroupLogWriter implements PartitionWriter {
    static final TopicPartition PARTITION = new TopicPartition("__consumer_offsets", 0);

    /** The coordinator joins writes up to this size. A single write can be larger. */
    private static final int PREFERRED_BATCH_BYTES = 512 << 10;

    private final CoordinatorLog log;
    private final GroupHeap heap;
    private final PendingOffsets pending;
    private final OffsetLogs offsetLogs;
    private final Consumer<GroupRecord> committed;
    private final Consumer<String> resign;
    private final LogConfig config;
    private final CompletableFuture<Listener> listener = new CompletableFuture<>();

    private long position;

    /** Completes when all writes so far have been reported to the coordinator. After one failure, no later write is reported. */
    private CompletableFuture<?> reported = CompletableFuture.completedFuture(null);

    /** @param committed receives each record, in order, once the readers of the coordinator see it */
    GroupLogWriter(
            CoordinatorLog log,
            GroupHeap heap,
            PendingOffsets pending,
            OffsetLogs offsetLogs,
            Consumer<GroupRecord> committed,
            Consumer<String> resign) {
        this.log = log;
        this.heap = heap;
        this.pending = pending;
        this.offsetLogs = offsetLogs;
        this.committed = committed;
        this.resign = resign;
        this.position = log.inherited().endOffset();
        this.config =
                new LogConfig(Map.of("max.message.bytes", Math.min(PREFERRED_BATCH_BYTES, log.maxBatchBytes() / 2)));
    }

    /** Completes when the coordinator accepts requests. */
    CompletableFuture<?> activation() {
        return listener;
    }

    /** If this method throws, the coordinator takes the write back. */
    @Override
    public long append(
            TopicPartition partition, VerificationGuard guard, MemoryRecords written, short transactionVersion) {
        RecordBatch batch = written.firstBatch();
        if (batch.isControlBatch()) {
            return endTransaction(
                    batch.producerId(),
                    ControlRecordType.parse(batch.iterator().next().key()) == ControlRecordType.COMMIT);
        }
        BatchWriter encoded = new BatchWriter();
        List<GroupRecord> records = new ArrayList<>();
        for (var record : batch) {
            byte[] key = Utils.toArray(record.key());
            byte[] value = Utils.toNullableArray(record.value());
            GroupRecord decoded = GroupRecord.decode(key, value);
            if (value != null && decoded.key() instanceof OffsetCommitKey offset) {
                decoded = decoded.with(offsetLogs.commitOf(offset));
            }
            records.add(decoded);
            if (value == null) {
                encoded.delete(key);
            } else {
                encoded.put(key, value, decoded.headers(), BatchWriter.BATCH_TIME, BatchWriter.FOR_EVER);
            }
        }
        heap.admit(records);
        if (batch.isTransactional()) {
            var producer = new ProducerEpoch(batch.producerId(), batch.producerEpoch());
            pending.appending(producer, records);
            return reportAfter(appendInTransaction(producer, encoded), records.size(), () -> {});
        }
        try {
            CompletableFuture<?> append = log.append(encoded);
            pending.written(records);
            records.forEach(heap::stored);
            return reportAfter(append, records.size(), () -> records.forEach(committed));
        } catch (ServiceException e) {
            throw e.code() == ServiceException.Code.RECORD_TOO_LARGE
                    ? new RecordTooLargeException(e.getMessage())
                    : new NotCoordinatorException(e.getMessage());
        }
    }

    /** A rejected batch counts as written and aborted, so that one fenced producer does not make the coordinator resign. */
    private CompletableFuture<?> appendInTransaction(ProducerEpoch producer, BatchWriter encoded) {
        long id = producer.producerId();
        try {
            return log.appendInTransaction(encoded, producer)
                    .handleAsync(
                            (receipt, failure) -> {
                                if (failure == null && !receipt.duplicate()) {
                                    pending.appended(id, receipt.firstOffset(), receipt.nextOffset());
                                } else if (failure == null) {
                                    throw new IllegalStateException(
                                            "the log took new offsets of producer " + id + " for a retry");
                                } else if (ServiceException.unwrap(failure)
                                                instanceof ServiceException.Rejected rejection
                                        && !log.isFenced()) {
                                    pending.rejected(id, rejection);
                                } else {
                                    throw new CompletionException(failure);
                                }
                                return id;
                            },
                            Thread::startVirtualThread);
        } catch (ServiceException e) {
            pending.rejected(id, e);
            return CompletableFuture.completedFuture(id);
        }
    }

    /** The state machine has already ended the transaction, so its marker is not stored. */
    private long endTransaction(long producerId, boolean commit) {
        List<GroupRecord> records = commit ? pending.commit(producerId) : List.of();
        records.forEach(heap::stored);
        return reportAfter(CompletableFuture.completedFuture(null), 1, () -> {
            pending.settled(producerId);
            records.forEach(committed);
        });
    }

    /** Reports in another thread, because appends complete in the one that applies entries. Returns the position after the write. */
    private long reportAfter(CompletableFuture<?> append, int count, Runnable afterwards) {
        position += count;
        long end = position;
        reported = reported.thenCompose(_ -> append)
                .thenRunAsync(
                        () -> {
                            // The lock keeps the producer's next batch out until its last transaction has been
                            // forgotten.
                            synchronized (pending) {
                                listener.join().onHighWatermarkUpdated(PARTITION, end);
                                afterwards.run();
                            }
                        },
                        Thread::startVirtualThread)
                .whenComplete((_, failure) -> {
                    if (failure != null) {
                        resign.accept("an append has failed: "
                                + ServiceException.unwrap(failure).getMessage());
                    }
                });
        return end;
    }

    @Override
    public void registerListener(TopicPartition partition, Listener registered) {
        listener.complete(registered);
    }

    @Override
    public void deregisterListener(TopicPartition partition, Listener registered) {
        resign.accept("it has unloaded its state");
    }

    @Override
    public LogConfig config(TopicPartition partition) {
        return config;
    }

    /** The state machine verifies the transaction when it applies the batch. */
    @Override
    public CompletableFuture<VerificationGuard> maybeStartTransactionVerification(
            TopicPartition partition, String transactionalId, long producerId, short epoch, int apiVersion) {
        return CompletableFuture.completedFuture(VerificationGuard.SENTINEL);
    }

    @Override
    public CompletableFuture<Void> deleteRecords(TopicPartition partition, long beforeOffset) {
        throw new UnsupportedOperationException("only the coordinator of share groups trims its log");
    }
}
