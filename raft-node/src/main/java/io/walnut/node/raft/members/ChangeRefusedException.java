package io.walnut.node.raft.members;

/** Thrown when a membership change is unsafe or impossible in the present state. The members stay as they are. */
public final class ChangeRefusedException extends Exception {
    private static final long serialVersionUID = 1L;

    ChangeRefusedException(String reason) {
        super(reason);
    }
}
