package io.walnut.node.read;

import java.io.IOException;

/** Thrown by a read of an entry that no member has, and whose loss an operator has accepted. */
public final class AcceptedLossException extends IOException {
    private static final long serialVersionUID = 1L;

    public AcceptedLossException(long index) {
        super("entry " + index + " is lost on every member, and an operator has accepted the loss");
    }
}
