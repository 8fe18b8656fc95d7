package io.walnut.wal.logs.state;

import java.util.List;

/**
 * Says where the records of a restored log have come from.
 *
 * @param endOffset the records below this offset may have come from the backup
 * @param logIds the log in the backup, after the logs of which that was a copy. They may be the ids of another cluster
 */
public record LogOrigin(long endOffset, List<Long> logIds) {
    public static final LogOrigin NONE = new LogOrigin(0, List.of());

    public LogOrigin {
        logIds = List.copyOf(logIds);
    }
}
