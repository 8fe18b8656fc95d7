package io.walnut.node.append;

import java.io.Serial;

/** Thrown if {@link CommandLog} does not pass a command to the Raft group. Nothing was appended. */
public final class CommandRefusedException extends Exception {
    @Serial
    private static final long serialVersionUID = 1L;

    /** Why the command was refused. */
    public enum Reason {
        /** The version of the state does not allow the command, because some members may not know it. */
        UNSUPPORTED,
        /** The command needs a timestamp, and this node is not the leader or has not heard the clocks of a majority. */
        NO_CLUSTER_TIME
    }

    private final Reason reason;

    CommandRefusedException(Reason reason) {
        super(reason.name(), null, false, false);
        this.reason = reason;
    }

    public Reason reason() {
        return reason;
    }
}
