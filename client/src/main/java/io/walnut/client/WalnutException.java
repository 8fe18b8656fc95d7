package io.walnut.client;

import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.text.Printable;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Thrown if a call to the cluster fails. The nested classes say what went wrong; {@link #retryable} and {@link
 * #mayHaveBeenApplied} say what the caller can do next:
 *
 * <pre>{@code
 * try {
 *     walnut.append("orders", record);
 * } catch (WalnutException e) {
 *     if (e.mayHaveBeenApplied()) {
 *         // The record may be in the log, or may still arrive. walnut.resolve(e) settles that.
 *     } else if (e.retryable()) {
 *         // Nothing was appended. The same call may succeed later.
 *     } else {
 *         throw e;
 *     }
 * }
 * }</pre>
 *
 * <p>Before it throws, the client has already retried what is safe to retry, until the deadline of the call. The page
 * {@code docs/reference/errors.md} has a table of all types, and explains how to settle an unknown outcome.
 */
public abstract sealed class WalnutException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final ErrorCode code;
    private final boolean retryable;
    private final boolean mayHaveBeenApplied;
    final ErrorDetail detail;

    /** Finds out whether the failed append was applied. Set before the exception is thrown; null for other calls. */
    transient @Nullable BooleanSupplier resolver;

    private WalnutException(Facts facts) {
        super(Printable.of(facts.message()), facts.cause());
        this.code = facts.code();
        this.detail = facts.detail();
        this.retryable = facts.retryable();
        this.mayHaveBeenApplied = facts.mayHaveBeenApplied();
    }

    /** Returns the error code of the protocol, which does not change between versions. */
    public ErrorCode code() {
        return code;
    }

    /**
     * Returns whether the same call may succeed later. If {@link #mayHaveBeenApplied} is true as well, repeating an append can
     * duplicate its records.
     */
    public boolean retryable() {
        return retryable;
    }

    /**
     * Returns whether the call may have taken effect or may still do so. If this is false, it certainly has not and will not.
     */
    public boolean mayHaveBeenApplied() {
        return mayHaveBeenApplied;
    }

    /** The contents of an exception. Numbers of the detail that do not apply to its type are 0. */
    record Facts(
            ErrorCode code,
            String message,
            boolean retryable,
            boolean mayHaveBeenApplied,
            ErrorDetail detail,
            @Nullable Throwable cause) {}

    /**
     * Thrown if an argument is malformed, such as a log name or an offset, or if the only endpoint that the client knows is not a
     * client port of a node.
     */
    public static sealed class InvalidRequest extends WalnutException
            permits OffsetMismatch,
                    KeyMismatch,
                    IdempotencyConflict,
                    CursorMoved,
                    CursorLeased,
                    QueueNotFound,
                    LockLost,
                    Unauthenticated,
                    PermissionDenied,
                    Refused {
        private static final long serialVersionUID = 1L;

        InvalidRequest(Facts facts) {
            super(facts);
        }
    }

    /**
     * Thrown if a log does not end where the append expected it to ({@link AppendCondition#endsAt}). Nothing was appended. Read
     * what has been appended since, from the expected offset to {@link #endOffset}, before you try again.
     */
    public static final class OffsetMismatch extends InvalidRequest {
        private static final long serialVersionUID = 1L;

        OffsetMismatch(Facts facts) {
            super(facts);
        }

        /** Returns the writer epoch of the log, or 0 if no writer has used one. */
        public long currentEpoch() {
            return detail.getCurrentEpoch();
        }

        /** Returns the end of the log, that is, the offset after its last record. */
        public long endOffset() {
            return detail.getEndOffset();
        }
    }

    /** Thrown if a key does not have the version or the offset that the append expected ({@link AppendCondition#keyUnchanged(String...)}). */
    public static final class KeyMismatch extends InvalidRequest {
        private static final long serialVersionUID = 1L;

        KeyMismatch(Facts facts) {
            super(facts);
        }

        /** Returns the offset of the key's newest record, or empty if the key is absent. */
        public OptionalLong keyOffset() {
            return detail.hasKeyOffset() ? OptionalLong.of(detail.getKeyOffset()) : OptionalLong.empty();
        }
    }

    /** Thrown if an idempotency key has been used for other records within the log's window. */
    public static final class IdempotencyConflict extends InvalidRequest {
        private static final long serialVersionUID = 1L;

        IdempotencyConflict(Facts facts) {
            super(facts);
        }
    }

    /**
     * Thrown if a cursor is not where the call expected it. Another worker has moved it, or this one did and did not hear of it.
     * Nothing was changed.
     */
    public static final class CursorMoved extends InvalidRequest {
        private static final long serialVersionUID = 1L;

        CursorMoved(Facts facts) {
            super(facts);
        }

        /** Returns where the cursor is. */
        public long cursorOffset() {
            return detail.getCursorOffset();
        }
    }

    /** Thrown if the client or the node does not accept the credentials of the other. The message says which one, and why. */
    public static final class Unauthenticated extends InvalidRequest {
        private static final long serialVersionUID = 1L;

        Unauthenticated(Facts facts) {
            super(facts);
        }
    }

    /** Thrown if an operator's request is unsafe or impossible in the present state of the cluster. */
    public static final class Refused extends InvalidRequest {
        private static final long serialVersionUID = 1L;

        Refused(Facts facts) {
            super(facts);
        }

        boolean isRouteChanged() {
            return detail.getRouteChanged();
        }
    }

    /** Thrown if the caller lacks a permission, which the message names. */
    public static final class PermissionDenied extends InvalidRequest {
        private static final long serialVersionUID = 1L;

        PermissionDenied(Facts facts) {
            super(facts);
        }
    }

    /** Thrown if another owner has leased the cursor. Nothing was changed. */
    public static final class CursorLeased extends InvalidRequest {
        private static final long serialVersionUID = 1L;

        CursorLeased(Facts facts) {
            super(facts);
        }
    }

    /** Thrown if the log or topic has no queue of that name. */
    public static final class QueueNotFound extends InvalidRequest {
        private static final long serialVersionUID = 1L;

        QueueNotFound(Facts facts) {
            super(facts);
        }
    }

    /**
     * Thrown if the receipt of a job is no longer valid: the job has been settled, was delivered again after its lock had expired, or its
     * record is gone. If {@link #mayHaveBeenApplied}, an earlier attempt of the same call may have settled it.
     */
    public static final class LockLost extends InvalidRequest {
        private static final long serialVersionUID = 1L;

        LockLost(Facts facts) {
            super(facts);
        }
    }

    /** Thrown if the log does not exist, or was deleted during the call. */
    public static final class LogNotFound extends WalnutException {
        private static final long serialVersionUID = 1L;

        LogNotFound(Facts facts) {
            super(facts);
        }

        boolean isTopic() {
            return detail.getPartitions() > 0;
        }
    }

    /**
     * Thrown if a log of that name exists already. If {@link #mayHaveBeenApplied} is true, the same call may have created it, in
     * an attempt whose answer was lost.
     */
    public static final class LogExists extends WalnutException {
        private static final long serialVersionUID = 1L;

        LogExists(Facts facts) {
            super(facts);
        }
    }

    /** Thrown if the log is sealed and therefore accepts no more appends. */
    public static final class LogSealed extends WalnutException {
        private static final long serialVersionUID = 1L;

        LogSealed(Facts facts) {
            super(facts);
        }
    }

    /** Thrown if the requested records have been trimmed. The log now starts at {@link #startOffset}. */
    public static final class OffsetTrimmed extends WalnutException {
        private static final long serialVersionUID = 1L;

        OffsetTrimmed(Facts facts) {
            super(facts);
        }

        /** Returns the first offset that can be read. */
        public long startOffset() {
            return detail.getStartOffset();
        }

        /** Returns the end of the log, that is, the offset after its last record. */
        public long endOffset() {
            return detail.getEndOffset();
        }
    }

    /** Thrown if the requested offset is beyond the end of the log, {@link #endOffset}. */
    public static final class OffsetBeyondEnd extends WalnutException {
        private static final long serialVersionUID = 1L;

        OffsetBeyondEnd(Facts facts) {
            super(facts);
        }

        /** Returns the first offset that can be read. */
        public long startOffset() {
            return detail.getStartOffset();
        }

        /** Returns the end of the log, that is, the offset after its last record. */
        public long endOffset() {
            return detail.getEndOffset();
        }
    }

    /** Thrown if a record, or a batch as a whole, is larger than the cluster accepts. */
    public static final class RecordTooLarge extends WalnutException {
        private static final long serialVersionUID = 1L;

        RecordTooLarge(Facts facts) {
            super(facts);
        }

        /** Returns the number of the record in its batch, counted from 1, or 0 if the batch as a whole is too large. */
        public int recordInBatch() {
            return detail.getRecordInBatch();
        }
    }

    /** Thrown if bytes do not match the checksum of their writer. They were damaged on a disk or on their way. */
    public static final class ChecksumMismatch extends WalnutException {
        private static final long serialVersionUID = 1L;

        ChecksumMismatch(Facts facts) {
            super(facts);
        }

        /** Returns the first offset of the damaged batch that a read has reached; 0 for an append. */
        public long startOffset() {
            return detail.getStartOffset();
        }

        /** Returns whether an operator has accepted the loss of these records, so that no repair will bring them back. */
        public boolean isLossAccepted() {
            return detail.getDamage().getAccepted();
        }

        /** Returns the offset after the damaged batch, at which a read can continue; 0 for an append. */
        public long endOffset() {
            return detail.getEndOffset();
        }
    }

    /**
     * Thrown if a call that only the leader can answer was made to another node. Occurs only for calls that are pinned to one
     * node; otherwise the client finds the leader itself.
     */
    public static final class NotLeader extends WalnutException {
        private static final long serialVersionUID = 1L;

        NotLeader(Facts facts) {
            super(facts);
        }
    }

    /**
     * Thrown if no node, no leader, or no majority of the nodes could be reached by the deadline. Nothing was sent that could
     * still take effect, unless {@link #mayHaveBeenApplied} is true.
     */
    public static final class Unavailable extends WalnutException {
        private static final long serialVersionUID = 1L;

        Unavailable(Facts facts) {
            super(facts);
        }
    }

    /**
     * Thrown if a request was sent, but its outcome did not become known by the deadline. It may have been applied, or may still
     * be.
     */
    public static sealed class OutcomeUnknown extends WalnutException permits Interrupted {
        private static final long serialVersionUID = 1L;

        OutcomeUnknown(Facts facts) {
            super(facts);
        }
    }

    /**
     * Thrown if the calling thread is interrupted before or while it waits. The interrupt flag remains set. Never {@link
     * #retryable}, because an interrupt asks the thread to stop. {@link #mayHaveBeenApplied} is true only if the call had sent
     * something that changes a log.
     *
     * <p>This class extends {@link OutcomeUnknown} and has its code, so that programs that do not know it handle it safely.
     */
    public static final class Interrupted extends OutcomeUnknown {
        private static final long serialVersionUID = 1L;

        Interrupted(Facts facts) {
            super(facts);
        }
    }

    /** Thrown if a quota, the node, or this client's own limits left no capacity for a call by its deadline. */
    public static final class Overloaded extends WalnutException {
        private static final long serialVersionUID = 1L;

        Overloaded(Facts facts) {
            super(facts);
        }

        /** Returns how long the node asked the caller to wait before the next attempt; zero if it did not say. */
        public Duration retryAfter() {
            return Duration.ofMillis(Integer.toUnsignedLong(detail.getRetryAfterMs()));
        }
    }

    /**
     * Thrown if the log does not know the batches that an appender sent before this one. The log may have been deleted and
     * created again, or 10,000 other writers may have used it since. Open a new appender.
     */
    public static final class OutOfSequence extends WalnutException {
        private static final long serialVersionUID = 1L;

        OutOfSequence(Facts facts) {
            super(facts);
        }
    }

    /**
     * Thrown if another writer has taken over, with a higher writer epoch ({@link Walnut#fence}) or a newer epoch of the same
     * producer. This writer must stop.
     */
    public static final class Fenced extends WalnutException {
        private static final long serialVersionUID = 1L;

        Fenced(Facts facts) {
            super(facts);
        }

        /** Returns the end of the log if another writer has taken it over, and otherwise 0. */
        public long endOffset() {
            return detail.getEndOffset();
        }

        /** Returns the epoch that has taken over, or 0 if the node did not name it. */
        public long currentEpoch() {
            return detail.getCurrentEpoch();
        }
    }

    /** Thrown if the disks of a majority of the nodes are full. Reading, trimming and deleting still work. */
    public static final class StorageFull extends WalnutException {
        private static final long serialVersionUID = 1L;

        StorageFull(Facts facts) {
            super(facts);
        }
    }

    /**
     * Thrown if the call would add a log, a cursor, a producer or other state for which a node has no space in its heap. The client
     * does not retry it, because an operator must usually delete something or add memory first. Reading and deleting still work.
     */
    public static final class HeapFull extends WalnutException {
        private static final long serialVersionUID = 1L;

        HeapFull(Facts facts) {
            super(facts);
        }
    }

    /**
     * Thrown if records are archived, and the object store did not deliver them intact before the deadline. No record was skipped, so the
     * read can be repeated from the same offset.
     */
    public static final class ArchiveUnavailable extends WalnutException {
        private static final long serialVersionUID = 1L;

        ArchiveUnavailable(Facts facts) {
            super(facts);
        }
    }

    /** Thrown if the write-ahead log of a node has failed. Other nodes may still serve the call. */
    public static final class NodeFailed extends WalnutException {
        private static final long serialVersionUID = 1L;

        NodeFailed(Facts facts) {
            super(facts);
        }
    }

    /** Thrown if the node or the client is in a state that it does not expect, which is a defect. Please report it. */
    public static final class Internal extends WalnutException {
        private static final long serialVersionUID = 1L;

        Internal(Facts facts) {
            super(facts);
        }
    }
}
