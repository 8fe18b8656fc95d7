package io.walnut.node.raft.state;

import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Thrown when a command or a read barrier fails. Each subtype says what the caller can do next. */
public abstract sealed class SubmitException extends Exception {
    private static final long serialVersionUID = 1L;

    private SubmitException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }

    /** Nothing was appended, because this member is not the leader. Ask the leader, or wait until there is one. */
    public static final class NotLeader extends SubmitException {
        private static final long serialVersionUID = 1L;
        private final @Nullable String leaderId;

        public NotLeader(String message, @Nullable String leaderId, @Nullable Throwable cause) {
            super(message, cause);
            this.leaderId = leaderId;
        }

        /** Returns the peer id of the member that this one believes to be the leader. Empty during an election. */
        public Optional<String> leaderId() {
            return Optional.ofNullable(leaderId);
        }
    }

    /** Nothing was appended, because too much is in flight. Try again later. */
    public static final class Overloaded extends SubmitException {
        private static final long serialVersionUID = 1L;

        public Overloaded(String message, @Nullable Throwable cause) {
            super(message, cause);
        }
    }

    /** Nothing was appended, because the disk is full. Try again when there is free space. */
    public static final class StorageFull extends SubmitException {
        private static final long serialVersionUID = 1L;

        public StorageFull(String message, @Nullable Throwable cause) {
            super(message, cause);
        }
    }

    /** The command may be in the leader's log, and may or may not be applied later. */
    public static final class OutcomeUnknown extends SubmitException {
        private static final long serialVersionUID = 1L;

        public OutcomeUnknown(String message, @Nullable Throwable cause) {
            super(message, cause);
        }
    }

    /** Nothing was appended, because this member has failed or is closed. Use another one. */
    public static final class NodeFailed extends SubmitException {
        private static final long serialVersionUID = 1L;

        public NodeFailed(String message, @Nullable Throwable cause) {
            super(message, cause);
        }
    }
}
