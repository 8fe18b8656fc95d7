package io.walnut.wal.store;

import java.io.IOException;
import java.io.Serial;

/** Thrown if the records at the requested offset were trimmed. To skip them, continue at {@link #startOffset}. */
public final class OffsetTrimmedException extends IOException {
    @Serial
    private static final long serialVersionUID = 1L;

    private final long startOffset;

    OffsetTrimmedException(String log, long offset, long startOffset) {
        super("offset " + offset + " of log '" + log + "' was trimmed; the log now starts at " + startOffset);
        this.startOffset = startOffset;
    }

    /** Returns the first offset that still exists. */
    public long startOffset() {
        return startOffset;
    }
}
