package io.walnut.wal.logs.index;

import io.walnut.wal.logs.check.Threshold;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Reads the batches of one log across the index files, whether they are still live or not. The batch that a method returns is valid
 * until the next call, and null stands for the end. For one thread.
 */
final class FiledBatchCursor {
    /** Decoding this many batches takes about as long as a search. */
    private static final int SEARCH_BATCHES = 512;

    private final List<IndexFile> files;
    private final @Nullable IndexFileCursor cursor;
    private final long logId;
    private int current;

    /** Looks only at the files that have LSNs from {@code firstLsn} to {@code lastLsn}. */
    FiledBatchCursor(IndexFiles all, long logId, long firstLsn, long lastLsn) {
        this.files = all.overlapping(firstLsn, lastLsn);
        this.cursor = files.isEmpty() ? null : new IndexFileCursor(all.directory(), files.getFirst());
        this.logId = logId;
    }

    /** Returns the file of the current batch. */
    IndexFile file() {
        return files.get(current);
    }

    /** Goes to the first batch that reaches a key. */
    @Nullable
    Chunk seek(SearchKey key, long value) {
        current = key == SearchKey.LSN ? IndexFiles.firstEndingAbove(files, value) : lastBeginningBelow(key, value);
        return current < files.size() ? orInLaterFile(in(current).seek(logId, key, value)) : null;
    }

    /** Like a search by offset, but first tries the file with an LSN, which saves the search among the files if it has the offset. */
    @Nullable
    Chunk seekNear(long offset, long likelyLsn) {
        if (files.size() > 1) {
            current = Math.min(files.size() - 1, IndexFiles.firstEndingAbove(files, likelyLsn));
            IndexFileCursor guess = in(current);
            Chunk batch = guess.seek(logId, SearchKey.OFFSET, offset);
            if (batch != null && guess.logId() == logId && batch.baseOffset() <= offset) {
                return batch;
            }
        }
        return seek(SearchKey.OFFSET, offset);
    }

    /** Goes to the next batch that ends above an offset, which must not be below the end of the current one. */
    @Nullable
    Chunk skipTo(long offset) {
        for (int left = Threshold.INDEX_STEP_BATCHES.or(SEARCH_BATCHES); left > 0; left--) {
            Chunk batch = orInLaterFile(Objects.requireNonNull(cursor).next());
            if (batch == null || batch.endOffset > offset) {
                return batch;
            }
        }
        return seek(SearchKey.OFFSET, offset);
    }

    private @Nullable Chunk orInLaterFile(@Nullable Chunk found) {
        Chunk batch = found;
        while (batch == null || Objects.requireNonNull(cursor).logId() != logId) {
            if (current + 1 >= files.size()) {
                return null;
            }
            batch = in(++current).seek(logId, SearchKey.OFFSET, 0);
        }
        return batch;
    }

    /** A binary search that steps over the files without batches of the log. Returns 0 if no file begins below the value. */
    private int lastBeginningBelow(SearchKey key, long value) {
        int found = 0;
        int low = 1;
        int high = files.size() - 1;
        while (low <= high) {
            int middle = (low + high) >>> 1;
            int probed = middle;
            OptionalLong first = in(probed).firstKey(logId, key);
            while (first.isEmpty() && probed < high) {
                first = in(++probed).firstKey(logId, key);
            }
            if (first.isPresent() && first.getAsLong() < value) {
                found = probed;
                low = probed + 1;
            } else {
                high = middle - 1;
            }
        }
        return found;
    }

    private IndexFileCursor in(int file) {
        Objects.requireNonNull(cursor).open(files.get(file));
        return cursor;
    }
}
