package io.walnut.wal.logs.state;

/** The end of a log at its last undelete or restore, and the stored time of that. Most logs share {@link #NONE}. */
record LastReturn(long offset, long timeMs) {
    static final LastReturn NONE = new LastReturn(0, 0);
}
