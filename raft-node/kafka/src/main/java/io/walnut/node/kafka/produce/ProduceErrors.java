package io.walnut.node.kafka.produce;

import io.walnut.node.kafka.wire.KafkaErrors;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.log.LogCatalog;
import org.apache.kafka.common.message.ProduceResponseData.PartitionProduceResponse;
import org.apache.kafka.common.protocol.Errors;

/** Chooses the error for a batch that was not appended. Thread-safe. */
final class ProduceErrors {
    private final LogCatalog catalog;

    ProduceErrors(LogCatalog catalog) {
        this.catalog = catalog;
    }

    void report(NewBatch batch, short version, ServiceException failure, PartitionProduceResponse response) {
        if (response.errorCode() == Errors.NONE.code()) {
            response.setErrorCode(errorOf(batch.log(), version, failure).code());
        }
        response.setErrorMessage(failure.getMessage());
    }

    private Errors errorOf(String log, short version, ServiceException failure) {
        if (failure instanceof ServiceException.Rejected rejected) {
            return switch (rejected.reason) {
                case UNKNOWN_TRANSACTION -> Errors.INVALID_PRODUCER_ID_MAPPING;
                case TRANSACTION_STATE -> version >= 11 ? Errors.TRANSACTION_ABORTABLE : Errors.INVALID_TXN_STATE;
                // After an error about the sequence, a client would renumber the batch, and so duplicate a retry.
                case AMBIGUOUS_SEQUENCE -> Errors.POLICY_VIOLATION;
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
