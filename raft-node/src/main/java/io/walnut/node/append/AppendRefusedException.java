package io.walnut.node.append;

import java.io.Serial;

/** Thrown if the batcher ends an append itself. The reason says whether the append may still be applied. */
public final class AppendRefusedException extends Exception {
    @Serial
    private static final long serialVersionUID = 1L;

    /** Why the batcher has ended an append. */
    public enum Reason {
        /** Not appended, because too many bytes were in flight. */
        OVERLOADED,
        /** Not appended, because its deadline passed or the log stalled before it was passed to the log. */
        NOT_SENT_IN_TIME,
        /** Passed to the log, but not applied by its deadline or before the log stalled. It may still be. */
        OUTCOME_UNKNOWN,
        /** Not appended, because the node is stopping. */
        STOPPING
    }

    private final Reason reason;

    AppendRefusedException(Reason reason, String message) {
        // Without a stack trace, which would take time that an overloaded node does not have.
        super(message, null, false, false);
        this.reason = reason;
    }

    public Reason reason() {
        return reason;
    }
}
