package io.walnut.node.raft.state;

/** Applying a command has thrown, perhaps after some of its effects. The state must not be used any more. */
public final class ApplyFailedException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final long index;

    /** @param command describes the command, without its records */
    public ApplyFailedException(long index, String command, Throwable cause) {
        super(
                "cannot apply entry " + index + " (" + command + ") because of " + cause
                        + "; this is a bug in Walnut or faulty hardware, and the stored records are intact; see "
                        + SkipRule.RUNBOOK,
                cause);
        this.index = index;
    }

    /** Returns the entry that holds the command. */
    public long index() {
        return index;
    }
}
