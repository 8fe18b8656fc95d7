package io.walnut.node.service.call;

import io.walnut.node.append.AppendRefusedException;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.read.ArchiveUnavailableException;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.Result;
import java.io.Serial;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The failure of an operation. The {@link Code} says what went wrong, and the subtypes carry the details that some codes have. The
 * message is meant for the caller.
 */
public abstract sealed class ServiceException extends Exception {
    @Serial
    private static final long serialVersionUID = 1L;

    private static final Logger LOG = LoggerFactory.getLogger(ServiceException.class);

    public static final String NO_LEADER = "this node knows no leader at the moment";

    /** The kinds of failures. Their names appear in the audit log and in spans. */
    public enum Code {
        INVALID_ARGUMENT,
        LOG_NOT_FOUND,
        LOG_EXISTS,
        LOG_SEALED,
        OFFSET_TRIMMED,
        OFFSET_BEYOND_END,
        RECORD_TOO_LARGE,
        CHECKSUM_MISMATCH,
        NOT_LEADER,
        UNAVAILABLE,
        OUTCOME_UNKNOWN,
        OVERLOADED,
        OUT_OF_SEQUENCE,
        FENCED,
        STORAGE_FULL,
        NODE_FAILED,
        INTERNAL,
        OFFSET_MISMATCH,
        CURSOR_MOVED,
        CURSOR_LEASED,
        KEY_MISMATCH,
        IDEMPOTENCY_CONFLICT,
        UNAUTHENTICATED,
        PERMISSION_DENIED,
        REFUSED,
        HEAP_FULL,
        ARCHIVE_UNAVAILABLE,
        QUEUE_NOT_FOUND,
        LOCK_LOST
    }

    private final Code code;
    private boolean dueToState;

    private ServiceException(Code code, String message) {
        // Without a stack trace, because this is sent to the client and not logged.
        super(message, null, false, false);
        this.code = code;
    }

    public Code code() {
        return code;
    }

    /** Marks this refusal as one that follows from this node's state, such as a log's settings, which may be outdated. Returns this. */
    public ServiceException dueToState() {
        dueToState = true;
        return this;
    }

    public boolean isDueToState() {
        return dueToState;
    }

    /** Returns whether the operation may have taken effect in spite of this failure. */
    public boolean mayHaveBeenApplied() {
        return code == Code.OUTCOME_UNKNOWN;
    }

    /** Returns a copy of this failure for a multi-step operation in which some steps may already have taken effect. */
    public ServiceException afterPartialChange() {
        return new Plain(code, String.valueOf(getMessage()), true);
    }

    /** Returns whether the same request may succeed later or at another node. */
    public boolean isRetryable() {
        return switch (code) {
            case OUTCOME_UNKNOWN, OVERLOADED, NOT_LEADER, UNAVAILABLE, STORAGE_FULL, NODE_FAILED, ARCHIVE_UNAVAILABLE ->
                true;
            // The bytes were damaged in transit, and the sender still has the correct ones.
            case CHECKSUM_MISMATCH -> true;
            default -> false;
        };
    }

    /** A failure without further details. */
    public static final class Plain extends ServiceException {
        @Serial
        private static final long serialVersionUID = 1L;

        private final boolean mayHaveBeenApplied;

        public Plain(Code code, String message, boolean mayHaveBeenApplied) {
            super(code, message);
            this.mayHaveBeenApplied = mayHaveBeenApplied;
        }

        @Override
        public boolean mayHaveBeenApplied() {
            return mayHaveBeenApplied || super.mayHaveBeenApplied();
        }
    }

    /** The request must go to the leader. */
    public static final class NotLeader extends ServiceException {
        @Serial
        private static final long serialVersionUID = 1L;

        private final @Nullable String leaderId;

        private NotLeader(String message, Optional<String> leaderId) {
            super(Code.NOT_LEADER, message);
            this.leaderId = leaderId.orElse(null);
        }

        /** Returns the id of the leader, if this node knows it. */
        public Optional<String> leaderId() {
            return Optional.ofNullable(leaderId);
        }
    }

    /** The operation needs a single log, but the name is that of a topic. */
    public static final class IsTopic extends ServiceException {
        @Serial
        private static final long serialVersionUID = 1L;

        public final int partitions;

        public IsTopic(String name, int partitions) {
            super(
                    Code.LOG_NOT_FOUND,
                    "there is no log '" + name
                            + "', but a topic. This request applies to one log, so name a partition, such as '" + name
                            + "/0'");
            this.partitions = partitions;
        }
    }

    /** A quota or a limit of the node is exhausted. */
    public static final class Overloaded extends ServiceException {
        @Serial
        private static final long serialVersionUID = 1L;

        private static final int SHORTEST_RETRY_MS = 20;

        public final int retryAfterMs;

        Overloaded(String message, int retryAfterMs) {
            super(Code.OVERLOADED, message);
            this.retryAfterMs = Math.max(SHORTEST_RETRY_MS, retryAfterMs);
        }
    }

    /** One record of a batch exceeds a limit. */
    public static final class RecordTooLarge extends ServiceException {
        @Serial
        private static final long serialVersionUID = 1L;

        /** Counted from 1. */
        public final int recordInBatch;

        public RecordTooLarge(String message, int recordInBatch) {
            super(Code.RECORD_TOO_LARGE, message);
            this.recordInBatch = recordInBatch;
        }
    }

    /** A read asked for an offset that was trimmed or is beyond the end. The fields say which offsets can be read. */
    public static final class OutOfRange extends ServiceException {
        @Serial
        private static final long serialVersionUID = 1L;

        public final long startOffset;
        public final long endOffset;

        private OutOfRange(Code code, String message, long startOffset, long endOffset) {
            super(code, message);
            this.startOffset = startOffset;
            this.endOffset = endOffset;
        }
    }

    /** The state machine has rejected a command. Fields that do not apply to the code are 0. */
    public static final class Rejected extends ServiceException {
        @Serial
        private static final long serialVersionUID = 1L;

        public final long startOffset;
        public final long endOffset;
        /** For {@link Code#CURSOR_MOVED}. */
        public final long cursorOffset;

        /** For {@link Code#KEY_MISMATCH}: the offset of the key, or -1 if it is absent. */
        public final long keyOffset;
        /** For {@link Code#FENCED} and {@link Code#OFFSET_MISMATCH}. */
        public final long currentEpoch;

        /** More specific than the code. */
        public final Result.Reason reason;

        /** For {@link Code#OUT_OF_SEQUENCE} of a single batch: whether the log has never seen the producer, or has forgotten it. */
        public final boolean unknownProducer;

        /** For {@link Code#OUT_OF_SEQUENCE} of a batch that was stamped for another log: the log that has the name now. */
        public final long logId;

        private Rejected(Result.Rejection rejection, long writerEpoch, boolean unknownProducer) {
            this(rejection, writerEpoch, unknownProducer, 0);
        }

        private Rejected(Result.Rejection rejection, long writerEpoch, boolean unknownProducer, long logId) {
            super(codeOf(rejection.reason()), rejection.message() + advice(rejection.reason()));
            this.logId = logId;
            this.reason = rejection.reason();
            this.unknownProducer = unknownProducer;
            this.startOffset = rejection.startOffset();
            this.endOffset = rejection.endOffset();
            this.cursorOffset = rejection.reason() == Result.Reason.CURSOR_MOVED ? rejection.expected() : 0;
            this.keyOffset = rejection.reason() == Result.Reason.KEY_MISMATCH ? rejection.expected() : 0;
            this.currentEpoch = rejection.reason() == Result.Reason.FENCED ? rejection.expected() : writerEpoch;
        }
    }

    /** This node's copy of a range of offsets is damaged. Another member may have a good copy. */
    public static final class Damaged extends ServiceException {
        @Serial
        private static final long serialVersionUID = 1L;

        public final long startOffset;
        public final long endOffset;
        public final String nodeId;
        /** The number of members, each of which has a copy. */
        public final int members;

        /** Whether an operator has given the records up, so that no repair will bring them back. */
        public final boolean accepted;

        public Damaged(String message, long startOffset, long endOffset, String nodeId, int members, boolean accepted) {
            super(Code.NODE_FAILED, message);
            this.startOffset = startOffset;
            this.endOffset = endOffset;
            this.nodeId = nodeId;
            this.members = members;
            this.accepted = accepted;
        }
    }

    /** Converts any failure, such as that of a future, into a service exception. Logs it if it is unexpected. */
    public static ServiceException from(Throwable failure) {
        Throwable cause = unwrap(failure);
        String message = String.valueOf(cause.getMessage());
        return switch (cause) {
            case ServiceException known -> known;
            case AppendRefusedException refused ->
                of(
                        switch (refused.reason()) {
                            case OVERLOADED -> Code.OVERLOADED;
                            case NOT_SENT_IN_TIME, STOPPING -> Code.UNAVAILABLE;
                            case OUTCOME_UNKNOWN -> Code.OUTCOME_UNKNOWN;
                        },
                        message);
            case SubmitException submit ->
                switch (submit) {
                    // Not Ratis's message, which contains ids that mean nothing to a client.
                    case SubmitException.NotLeader e ->
                        new NotLeader(
                                e.leaderId()
                                        .map(id -> "this node is not the leader; " + id + " is")
                                        .orElse(NO_LEADER),
                                e.leaderId());
                    case SubmitException.Overloaded _ -> of(Code.OVERLOADED, message);
                    case SubmitException.StorageFull _ -> of(Code.STORAGE_FULL, message);
                    case SubmitException.OutcomeUnknown _ -> of(Code.OUTCOME_UNKNOWN, message);
                    case SubmitException.NodeFailed _ -> of(Code.NODE_FAILED, message);
                };
            default -> {
                LOG.warn("a request failed with an unexpected exception", cause);
                yield new Plain(
                        Code.INTERNAL, "internal error: " + cause, true); // it is unknown how far the request got
            }
        };
    }

    /** Removes the wrappers that futures put around a failure. */
    public static Throwable unwrap(Throwable failure) {
        Throwable cause = failure.getCause();
        return cause != null && (failure instanceof CompletionException || failure instanceof ExecutionException)
                ? unwrap(cause)
                : failure;
    }

    public static ServiceException of(Code code, String message) {
        return code == Code.OVERLOADED ? new Overloaded(message, 0) : new Plain(code, message, false);
    }

    public static ServiceException invalid(String message) {
        return of(Code.INVALID_ARGUMENT, message);
    }

    public static ServiceException tooLarge(String message) {
        return of(Code.RECORD_TOO_LARGE, message);
    }

    public static ServiceException refused(String message) {
        return of(Code.REFUSED, message);
    }

    public static ServiceException unavailable(String message) {
        return of(Code.UNAVAILABLE, message);
    }

    /** Returns the error of a node that cannot answer. {@code state} says why, as in "is stopping". */
    public static ServiceException askAnotherNode(String nodeId, String state) {
        return unavailable("node " + nodeId + " " + state + "; ask another one");
    }

    /** Returns the error for a refused caller. The port that has recorded the refusal supplies the message. */
    public static ServiceException accessRefused(AccessRefusedException reason, String message) {
        Code code = reason.who().isPresent() ? Code.PERMISSION_DENIED : Code.UNAUTHENTICATED;
        return of(reason.isTemporary() ? Code.UNAVAILABLE : code, message);
    }

    public static ServiceException notLeader(String nodeId, Optional<String> leader) {
        return new NotLeader(
                leader.map(id -> "node " + nodeId + " is not the leader; " + id + " is")
                        .orElse("node " + nodeId + " is not the leader, and knows no leader at the moment"),
                leader);
    }

    /** Returns the error for archived records that cannot be read. {@code what} names them, in the singular. */
    public static ServiceException archiveUnavailable(String what, ArchiveUnavailableException cause) {
        return of(
                Code.ARCHIVE_UNAVAILABLE,
                what + " is archived, and unavailable at the moment (" + cause.getMessage()
                        + "); try again later, and see 'walnut alarm ls'");
    }

    public static ServiceException notFound(String log) {
        return of(Code.LOG_NOT_FOUND, "there is no log '" + log + "'");
    }

    /** For a log that can be brought back. {@code deleted} is its name, or that of the topic with which it was deleted. */
    public static ServiceException recoverable(String log, String deleted) {
        return of(
                Code.LOG_NOT_FOUND,
                "there is no log '" + log + "'; it was deleted, and 'walnut log undelete " + deleted
                        + "' brings it back");
    }

    /** For a log that is gone, even if another one now has its name. */
    public static ServiceException deleted(String log) {
        return of(
                Code.LOG_NOT_FOUND,
                "log '" + log
                        + "' was deleted while it was being read; 'walnut log undelete' brings it back unless the deletion is final");
    }

    public static ServiceException beyondEnd(String log, long offset, long startOffset, long endOffset) {
        return new OutOfRange(
                Code.OFFSET_BEYOND_END,
                "log '" + log + "' ends at offset " + endOffset + "; there is no offset " + offset + "; read from "
                        + startOffset + " to " + endOffset + ", or tail from the end",
                startOffset,
                endOffset);
    }

    public static ServiceException trimmed(String log, long offset, long startOffset, long endOffset) {
        return new OutOfRange(
                Code.OFFSET_TRIMMED,
                "offset " + offset + " of log '" + log + "' has been trimmed; read from " + startOffset
                        + ", the first offset that is left, to skip the gap",
                startOffset,
                endOffset);
    }

    /** For an offset between the start and the end of a log. It has the code of a trim, by which clients know that a record is gone. */
    public static ServiceException noRecord(LogInfo log, long offset) {
        return new OutOfRange(
                Code.OFFSET_TRIMMED,
                "log '" + log.name() + "' has no record at offset " + offset
                        + ": compaction has removed it, or its transaction was aborted",
                log.startOffset(),
                log.endOffset());
    }

    /** For a reader that continues a history. */
    public static ServiceException partitionDeleted(String topic, LogInfo first) {
        return new OutOfRange(
                Code.OFFSET_TRIMMED,
                "a partition of '" + topic
                        + "' has been deleted, and may have had the next record of the key; read the history from its start",
                first.startOffset(),
                first.endOffset());
    }

    /** Returns the error for a reader of a history that has paused while a log was compacted by key. */
    public static ServiceException compactedMeanwhile(LogInfo log) {
        return new OutOfRange(
                Code.OFFSET_TRIMMED,
                "log '" + log.name()
                        + "' has been compacted meanwhile, and may have had the next record of the key; read the history from its start",
                log.startOffset(),
                log.endOffset());
    }

    public static ServiceException rejected(Result.Rejection rejection) {
        return new Rejected(rejection, 0, false);
    }

    public static ServiceException unknownProducer(Result.Rejection rejection) {
        return new Rejected(rejection, 0, true);
    }

    /** For a batch whose producer stamp has the id of another log. */
    public static ServiceException stampedForAnotherLog(String message, LogInfo found) {
        var rejection =
                new Result.Rejection(Result.Reason.OUT_OF_SEQUENCE, message, found.startOffset(), found.endOffset(), 0);
        return new Rejected(rejection, 0, true, found.id());
    }

    /** See {@code KnownProducers.isAmbiguous}. */
    public static ServiceException ambiguousSequence(LogInfo log) {
        return rejected(new Result.Rejection(
                Result.Reason.AMBIGUOUS_SEQUENCE,
                "log '" + log.name() + "' may have been undeleted or restored since this producer used that sequence,"
                        + " so it cannot tell a retry from new records",
                log.startOffset(),
                log.endOffset(),
                0));
    }

    public static ServiceException offsetMismatch(Result.Rejection rejection, long writerEpoch) {
        return new Rejected(rejection, writerEpoch, false);
    }

    /** Returns the advice for the client, which follows the message of the state machine. */
    private static String advice(Result.Reason reason) {
        return switch (reason) {
            case LOG_SEALED -> "; append to another log";
            case OUT_OF_SEQUENCE -> "; append through a new appender";
            case AMBIGUOUS_SEQUENCE ->
                "; if the records are new, send them again, and otherwise check whether the log has them";
            case OFFSET_MISMATCH -> "; read what has been appended since, and try again";
            case SERIES_CHANGED, STALE_LOOKUP, TOO_MANY_KEYS -> "; try again";
            case KEY_MISMATCH -> "; get the key, and try again";
            case IDEMPOTENCY_CONFLICT -> "; that request has been applied, so use a new key only for a new request";
            case UNKNOWN_TRANSACTION -> "; start a new producer";
            case QUEUE_NOT_FOUND -> "; create it with 'walnut queue create'";
            case LOCK_LOST -> "; nothing was changed, so go on without this job";
            case CURSOR_MOVED -> "; continue from where it is";
            case CURSOR_LEASED -> "; try again when the lease is over, or let its owner end it";
            case LOG_NOT_FOUND,
                    LOG_EXISTS,
                    OFFSET_BEYOND_END,
                    INVALID_NAME,
                    MALFORMED,
                    FENCED,
                    ABORTED,
                    TOO_MANY_CURSORS,
                    TRANSACTION_STATE,
                    TRANSACTION_LIMIT,
                    SETTINGS_CONFLICT,
                    TOO_MANY_PRODUCERS,
                    TOPIC_CONFLICT,
                    ROUTE_CHANGED,
                    QUEUE_CONFLICT -> "";
        };
    }

    private static Code codeOf(Result.Reason reason) {
        return switch (reason) {
            case LOG_NOT_FOUND -> Code.LOG_NOT_FOUND;
            case LOG_EXISTS -> Code.LOG_EXISTS;
            case LOG_SEALED -> Code.LOG_SEALED;
            case OFFSET_BEYOND_END -> Code.OFFSET_BEYOND_END;
            case OFFSET_MISMATCH -> Code.OFFSET_MISMATCH;
            case CURSOR_MOVED -> Code.CURSOR_MOVED;
            case CURSOR_LEASED -> Code.CURSOR_LEASED;
            // ABORTED is never the reason: another batch of the same call was refused.
            case INVALID_NAME, MALFORMED, ABORTED, TOO_MANY_CURSORS, SETTINGS_CONFLICT, TOO_MANY_PRODUCERS ->
                Code.INVALID_ARGUMENT;
            case OUT_OF_SEQUENCE, AMBIGUOUS_SEQUENCE -> Code.OUT_OF_SEQUENCE;
            case FENCED -> Code.FENCED;
            case KEY_MISMATCH -> Code.KEY_MISMATCH;
            case IDEMPOTENCY_CONFLICT -> Code.IDEMPOTENCY_CONFLICT;
            case STALE_LOOKUP, TOO_MANY_KEYS -> Code.OVERLOADED;
            case SERIES_CHANGED -> Code.UNAVAILABLE;
            case UNKNOWN_TRANSACTION,
                    TRANSACTION_STATE,
                    TRANSACTION_LIMIT,
                    QUEUE_CONFLICT,
                    TOPIC_CONFLICT,
                    ROUTE_CHANGED -> Code.REFUSED;
            case QUEUE_NOT_FOUND -> Code.QUEUE_NOT_FOUND;
            case LOCK_LOST -> Code.LOCK_LOST;
        };
    }
}
