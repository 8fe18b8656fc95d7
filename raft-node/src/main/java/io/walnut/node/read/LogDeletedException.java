package io.walnut.node.read;

import java.io.IOException;

/** Thrown by a scan whose log has been deleted. The log may come back, so the records that the scan has not seen still count. */
public final class LogDeletedException extends IOException {
    private static final long serialVersionUID = 1L;

    LogDeletedException() {
        super("a log was deleted while it was being read");
    }
}
