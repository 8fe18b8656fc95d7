package io.walnut.node.read;

import java.io.IOException;

/** Thrown by a read of an entry that no member has, and whose loss an operator has accepted. */
public final class AcceptedLossException extends IOException {
    private static final long serialVersionUID = 1L;

    /** @param index 0 for records that were lost after they had been archived */
    public AcceptedLossException(long index) {
        super((index == 0 ? "the records are lost in the archive" : "entry " + index + " is lost on every member")
                + ", and an operator has accepted the loss");
    }
}
