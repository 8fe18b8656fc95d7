package io.walnut.node.kafka.wire;

import io.walnut.node.service.call.ServiceException;
import org.apache.kafka.common.protocol.Errors;

/** Translates the failures of the service layer into Kafka's error codes. */
public final class KafkaErrors {
    private KafkaErrors() {}

    /** Returns the error for a request about a partition. Other requests replace the codes that their clients do not expect. */
    public static Errors of(ServiceException failure) {
        if (failure.mayHaveBeenApplied()) {
            return Errors.REQUEST_TIMED_OUT;
        }
        if (failure instanceof ServiceException.Damaged damaged && damaged.accepted) {
            return Errors.CORRUPT_MESSAGE; // consumers report this error, but retry a storage error in silence
        }
        return switch (failure.code()) {
            case INVALID_ARGUMENT -> Errors.INVALID_REQUEST;
            case LOG_NOT_FOUND -> Errors.UNKNOWN_TOPIC_OR_PARTITION;
            case LOG_EXISTS -> Errors.TOPIC_ALREADY_EXISTS;
            case OFFSET_TRIMMED, OFFSET_BEYOND_END -> Errors.OFFSET_OUT_OF_RANGE;
            case RECORD_TOO_LARGE -> Errors.MESSAGE_TOO_LARGE;
            case CHECKSUM_MISMATCH -> Errors.CORRUPT_MESSAGE;
            case NOT_LEADER, UNAVAILABLE, OVERLOADED -> Errors.NOT_LEADER_OR_FOLLOWER;
            case OUTCOME_UNKNOWN -> Errors.REQUEST_TIMED_OUT;
            case OUT_OF_SEQUENCE -> Errors.OUT_OF_ORDER_SEQUENCE_NUMBER;
            case FENCED -> Errors.INVALID_PRODUCER_EPOCH;
            case STORAGE_FULL, NODE_FAILED, ARCHIVE_UNAVAILABLE -> Errors.KAFKA_STORAGE_ERROR;
            case UNAUTHENTICATED, PERMISSION_DENIED -> Errors.TOPIC_AUTHORIZATION_FAILED;
            case LOCK_LOST, QUEUE_NOT_FOUND -> Errors.INVALID_RECORD_STATE;
            case LOG_SEALED, REFUSED, HEAP_FULL -> Errors.POLICY_VIOLATION;
            case INTERNAL, OFFSET_MISMATCH, CURSOR_MOVED, KEY_MISMATCH, IDEMPOTENCY_CONFLICT, CURSOR_LEASED ->
                Errors.UNKNOWN_SERVER_ERROR;
        };
    }
}
