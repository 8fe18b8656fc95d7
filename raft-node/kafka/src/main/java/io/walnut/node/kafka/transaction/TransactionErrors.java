package io.walnut.node.kafka.transaction;

import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaErrors;
import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.logs.Result.Reason;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.TxnOffsetCommitRequest;

/** Translates the failures of the service layer into the codes that clients expect from a transaction coordinator. */
public final class TransactionErrors {
    private TransactionErrors() {}

    /** Wraps a handler so that it fails with these codes. */
    public static <T extends AbstractRequest> Apis.Handler<T> withTransactionErrors(Apis.Handler<T> handler) {
        return request -> {
            try {
                return handler.handle(request);
            } catch (ServiceException e) {
                Errors error = of(e);
                if (error == Errors.INVALID_TXN_STATE && request.body() instanceof TxnOffsetCommitRequest commit) {
                    error = notJoined(commit);
                }
                boolean fenced = error == Errors.INVALID_PRODUCER_EPOCH && knowsProducerFenced(request.body());
                throw (fenced ? Errors.PRODUCER_FENCED : error).exception(e.getMessage());
            }
        };
    }

    /** Returns the error for offsets whose group is not part of the producer's transaction. */
    public static Errors notJoined(TxnOffsetCommitRequest request) {
        return request.version() >= 4 ? Errors.TRANSACTION_ABORTABLE : Errors.INVALID_TXN_STATE;
    }

    /** An unknown outcome is retryable, because each request about a transaction can be repeated. */
    public static Errors of(ServiceException failure) {
        if (failure instanceof ServiceException.Rejected rejected) {
            if (rejected.reason == Reason.UNKNOWN_TRANSACTION) {
                return Errors.INVALID_PRODUCER_ID_MAPPING;
            }
            if (rejected.reason == Reason.TRANSACTION_STATE) {
                return Errors.INVALID_TXN_STATE;
            }
        }
        return switch (failure.code()) {
            case UNAUTHENTICATED, PERMISSION_DENIED -> Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
            case NOT_LEADER -> Errors.NOT_COORDINATOR;
            default -> failure.isRetryable() ? Errors.COORDINATOR_NOT_AVAILABLE : KafkaErrors.of(failure);
        };
    }

    private static boolean knowsProducerFenced(AbstractRequest request) {
        return switch (request.apiKey()) {
            case INIT_PRODUCER_ID -> request.version() >= 4;
            case ADD_PARTITIONS_TO_TXN, ADD_OFFSETS_TO_TXN, END_TXN -> request.version() >= 2;
            default -> false;
        };
    }
}
