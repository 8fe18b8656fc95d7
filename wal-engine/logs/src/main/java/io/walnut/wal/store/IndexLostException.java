package io.walnut.wal.store;

import java.io.IOException;
import java.io.Serial;

/**
 * Thrown if the images of the index do not fit the WAL: either no good image reaches back to the start of the WAL, or the
 * newest one lies beyond its end, for example after a truncation with {@code walnut wal repair}. Nothing was changed. The
 * message says what was found and which files to restore, or to delete after a truncation on purpose.
 */
public final class IndexLostException extends IOException {
    @Serial
    private static final long serialVersionUID = 1L;

    IndexLostException(String message) {
        super(message);
    }
}
