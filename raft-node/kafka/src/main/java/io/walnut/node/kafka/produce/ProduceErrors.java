package io.walnut.node.kafka.produce;

import com.google.common.cache.CacheBuilder;
import io.walnut.node.kafka.wire.KafkaErrors;
import io.walnut.node.service.LogCatalog;
import io.walnut.node.service.NewBatch;
import io.walnut.node.service.ServiceException;
import java.time.Duration;
import java.util.Collections;
import java.util.Set;
import org.apache.kafka.common.message.ProduceResponseData.PartitionProduceResponse;
import org.apache.kafka.common.protocol.Errors;

/**
 * Chooses the error for a batch that was not appended. Thread-safe.
 *
 * <p>If a log does not know a producer, it has either forgotten it, or the producer's first batch has failed and will be retried. In
 * the first case the client must renumber its batches, which UNKNOWN_PRODUCER_ID tells it. In the second case it must not, because
 * that could duplicate the first batch. The recent failures tell the two cases apart.
 */
final class ProduceErrors {
    private static final int REMEMBERED = 10_000;

    private record BatchId(String log, long producerId, int epoch, long sequence) {}

    private final Set<BatchId> failed = Collections.newSetFromMap(CacheBuilder.newBuilder()
            .maximumSize(REMEMBERED)
            .expireAfterWrite(Duration.ofMinutes(1))
            .<BatchId, Boolean>build()
            .asMap());

    private final LogCatalog catalog;

    ProduceErrors(LogCatalog catalog) {
        this.catalog = catalog;
    }

    void report(NewBatch batch, ServiceException failure, PartitionProduceResponse response) {
        response.setErrorCode(errorOf(batch.log(), failure).code()).setErrorMessage(failure.getMessage());
        NewBatch.Stamp stamp = batch.producer();
        if (stamp == null) {
            return;
        }
        var first = new BatchId(batch.log(), stamp.producerId(), stamp.epoch(), 0);
        if (stamp.sequence() == 0) {
            failed.add(first);
        } else if (failure instanceof ServiceException.Rejected rejected
                && rejected.unknownProducer
                && !failed.contains(first)) {
            response.setErrorCode(Errors.UNKNOWN_PRODUCER_ID.code());
            // The first batch may have failed at an earlier leader. Without a start offset, the Java client retries in
            // order.
            if (!failed.add(new BatchId(batch.log(), stamp.producerId(), stamp.epoch(), stamp.sequence()))) {
                response.setLogStartOffset(rejected.startOffset);
            }
        }
    }

    void appended(NewBatch batch) {
        NewBatch.Stamp stamp = batch.producer();
        if (stamp != null && stamp.sequence() == 0) {
            failed.remove(new BatchId(batch.log(), stamp.producerId(), stamp.epoch(), 0));
        }
    }

    private Errors errorOf(String log, ServiceException failure) {
        if (failure instanceof ServiceException.Rejected rejected) {
            return switch (rejected.reason) {
                case UNKNOWN_TRANSACTION -> Errors.INVALID_PRODUCER_ID_MAPPING;
                case TRANSACTION_STATE -> Errors.INVALID_TXN_STATE;
                // Kafka's producers have no writer epoch, so a new producer epoch would not help.
                case FENCED ->
                    catalog.find(log)
                                    .filter(found -> catalog.writerEpoch(found.id()) > 0)
                                    .isPresent()
                            ? Errors.POLICY_VIOLATION
                            : Errors.INVALID_PRODUCER_EPOCH;
                default -> KafkaErrors.of(failure);
            };
        }
        return failure.code() == ServiceException.Code.INVALID_ARGUMENT
                ? Errors.INVALID_RECORD
                : KafkaErrors.of(failure);
    }
}
