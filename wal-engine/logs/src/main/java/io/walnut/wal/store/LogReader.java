package io.walnut.wal.store;

import io.walnut.wal.WalTrimmedException;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.BatchReader;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Reads a log batch by batch. The reader belongs to the log it was opened for: if that is deleted, the reader does not
 * continue with a new log of the same name. It returns only records that are as durable as the policy of the store demands. A
 * reader may be used by one thread only; different readers and appends do not block each other.
 */
@SuppressWarnings("deprecation") // LogStore
public final class LogReader {
    private static final int LOOK_AHEAD = 64;

    private final LogStore store;
    private final LogStateMachine state;
    private final BatchReader batches;
    private final String log;
    private final long logId;
    private final Deque<BatchLocation> located = new ArrayDeque<>();
    private long nextOffset;

    LogReader(LogStore store, LogStateMachine state, BatchReader.Source source, LogInfo log, long fromOffset) {
        this.store = store;
        this.state = state;
        this.batches = new BatchReader(source, log.id());
        this.log = log.name();
        this.logId = log.id();
        this.nextOffset = fromOffset;
    }

    /** Returns the offset of the next record. The first batch that the reader returns may start below it. */
    public long nextOffset() {
        return nextOffset;
    }

    /**
     * Returns the batch that contains the next offset, or null if the reader has reached the current end of the log.
     *
     * @throws OffsetTrimmedException if the next offset was trimmed
     * @throws RefusedException if the log was deleted
     * @throws IOException if the batch cannot be read
     */
    public @Nullable StoredBatch next() throws IOException, RefusedException {
        LogInfo info = info();
        if (nextOffset < info.startOffset()) {
            throw new OffsetTrimmedException(log, nextOffset, info.startOffset());
        }
        if (located.isEmpty()) {
            try {
                located.addAll(state.batches().locate(logId, nextOffset, LOOK_AHEAD));
            } catch (UncheckedIOException e) {
                throw e.getCause();
            }
        }
        BatchLocation location = located.peek();
        if (location == null) {
            return null;
        }
        try {
            StoredBatch batch = new StoredBatch(
                    location.baseOffset(),
                    location.count(),
                    location.timestampMs(),
                    store.nowMs(),
                    batches.read(location).bytes());
            located.remove(); // only after the read, so that the caller can try again if it fails
            nextOffset = batch.endOffset();
            return batch;
        } catch (WalTrimmedException e) { // trimmed since the check above
            located.clear();
            throw new OffsetTrimmedException(log, nextOffset, info().startOffset());
        }
    }

    /**
     * Returns the next batch like {@link #next()}, but waits for one at the end of the log. Returns null after the timeout,
     * or if the log is sealed and the reader has reached its end.
     */
    public @Nullable StoredBatch next(Duration timeout) throws IOException, RefusedException, InterruptedException {
        StoredBatch batch = next();
        if (batch != null || !store.awaitMore(log, logId, nextOffset, timeout)) {
            return batch;
        }
        return next();
    }

    private LogInfo info() throws RefusedException {
        Optional<LogInfo> info = state.logs().describe(log).filter(found -> found.id() == logId);
        return info.orElseThrow(() -> RefusedException.noLog(log));
    }
}
