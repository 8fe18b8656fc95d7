package io.walnut.cli.backup;

import io.walnut.wal.logs.BatchLocation;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/** Finds the batches of one log in a backup, archived or not, for ascending offsets. For one thread. */
final class BatchFinder {
    private static final int LOCATED = 256;

    private final BackupState backup;
    private final long logId;
    private final Deque<BatchLocation> ahead = new ArrayDeque<>();

    BatchFinder(BackupState backup, long logId) {
        this.backup = backup;
        this.logId = logId;
    }

    /** Returns the first batch that ends after an offset. */
    Optional<BatchLocation> at(long offset) throws IOException {
        while (!ahead.isEmpty() && ahead.getFirst().endOffset() <= offset) {
            ahead.removeFirst();
        }
        if (ahead.isEmpty()) {
            ahead.addAll(backup.pages(logId, offset).locate(logId, offset, LOCATED));
        }
        return Optional.ofNullable(ahead.peekFirst());
    }
}
