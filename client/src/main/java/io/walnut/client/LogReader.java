package io.walnut.client;

import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Delivers the records of a log in order. Obtained from {@link Walnut#read(String, long)}, which ends at the end that the log had
 * when the read began, or from {@link Walnut#tail(String, long)}, which waits for new records until it is closed or the log is
 * sealed.
 *
 * <pre>{@code
 * try (LogReader reader = walnut.read("orders", 0)) {
 *     for (StoredRecord record : reader) {
 *         process(record.value());
 *     }
 * }
 * }</pre>
 *
 * <p>The reader connects to a node with the first call that needs a record. When its node fails, it continues at the next offset
 * on another node, unless {@link ReadOptions#at} has pinned it to one. It verifies the checksum of each batch, which is that of
 * the writer, and never delivers damaged bytes: it fetches the batch from another node, and fails with {@link
 * WalnutException.ChecksumMismatch} if no node has it intact.
 *
 * <p>Only one thread may take records from a reader at a time. {@link #close}, {@link #nextOffset} and {@link #endOffset} may be
 * called from any thread.
 */
public final class LogReader implements AutoCloseable, Iterable<StoredRecord> {
    private final String log;
    private final RecordFetcher fetcher;
    private final ClientClock clock;
    private final Consumer<LogReader> onClose;
    private volatile long nextOffset;

    LogReader(String log, ReadOptions options, boolean tail, ClusterAccess cluster, Consumer<LogReader> onClose) {
        this.log = log;
        this.fetcher = new RecordFetcher(log, options, tail, cluster);
        this.clock = cluster.clock();
        this.onClose = onClose;
        this.nextOffset = options.from();
    }

    /**
     * Returns the offset of the record that this reader delivers next. A new reader that starts there continues where this one
     * stopped.
     */
    public long nextOffset() {
        return nextOffset;
    }

    /**
     * Returns the end of the log, that is, the offset after its last record, as reported with the records fetched last. The log
     * may have grown since.
     *
     * @return the end offset, or -1 if no node has answered yet
     */
    public long endOffset() {
        return fetcher.endOffset();
    }

    /**
     * Returns the next record, and waits for it as long as necessary.
     *
     * @return the record, or null if this reader {@linkplain #isAtEnd() is at its end}
     * @throws WalnutException.OffsetTrimmed if the record has been trimmed
     * @throws WalnutException.OffsetBeyondEnd if this reader starts beyond the end of the log
     * @throws WalnutException.LogNotFound if the log does not exist or has been deleted, even if there is a new one of the same
     *     name
     * @throws WalnutException.Interrupted if the thread is interrupted and would have to wait; the reader remains usable
     * @throws WalnutException if no node could deliver the record until the deadline of the client
     * @throws IllegalStateException if the client has been closed before this reader was at its end
     */
    public @Nullable StoredRecord next() {
        return poll(Duration.ofNanos(Long.MAX_VALUE));
    }

    /**
     * Returns the next record, and waits for it up to the given time. The call can take up to half a second longer if the
     * reader's node fails meanwhile.
     *
     * @param timeout how long to wait; zero to take only what is there
     * @return the record, or null if none came in time or this reader {@linkplain #isAtEnd() is at its end}
     * @throws WalnutException as {@link #next}
     * @throws IllegalStateException if the client has been closed before this reader was at its end
     */
    public @Nullable StoredRecord poll(Duration timeout) {
        StoredRecord received = take();
        if (received != null) {
            return received; // without reading the clock, which costs as much as decoding a small record
        }
        long from = clock.nanoTime();
        boolean late = false;
        long lateOffset = 0;
        while (true) {
            StoredRecord record = take();
            if (record != null) {
                return record;
            }
            nextOffset = fetcher.nextOffset(); // beyond gaps, and records that do not match
            if (isAtEnd()) {
                return null;
            }
            long left = TimeUnit.NANOSECONDS.convert(timeout) - (clock.nanoTime() - from);
            if (late && fetcher.nextOffset() > lateOffset) {
                return null; // a filter can keep the node sending messages without records
            }
            late = left <= 0;
            lateOffset = nextOffset;
            if (!fetcher.fetch(Math.max(left, 0)) && late) {
                return null;
            }
        }
    }

    /**
     * Waits for the next record, and adds it to {@code records} along with any that have already arrived, up to the limits. Adds nothing if
     * the reader has reached its end, has only passed offsets that have no record for it, or has got no record for {@code waitNanos}.
     */
    void takeArrived(List<StoredRecord> records, int maxRecords, int maxBytes, long waitNanos) {
        long bytes = 0;
        for (StoredRecord record = awaitProgress(waitNanos); record != null; record = poll(Duration.ZERO)) {
            records.add(record);
            bytes += record.record().contentBytes();
            if (records.size() == maxRecords || bytes >= maxBytes) {
                if (isAtEnd()) { // no later call passes the remaining offsets
                    nextOffset = fetcher.nextOffset();
                }
                return;
            }
        }
    }

    private @Nullable StoredRecord awaitProgress(long waitNanos) {
        long beganNanos = clock.nanoTime();
        for (long from = nextOffset; ; ) {
            StoredRecord record = take();
            if (record != null) {
                return record;
            }
            nextOffset = fetcher.nextOffset();
            long leftNanos = waitNanos - (clock.nanoTime() - beganNanos); // a heartbeat ends a fetch, but not the wait
            if (nextOffset > from || isAtEnd() || leftNanos <= 0) {
                return null;
            }
            boolean unused = fetcher.fetch(leftNanos);
        }
    }

    /** Returns a number that no boundary before the records so far exceeds; see {@link TopicBoundaries}. */
    long lastBoundary() {
        return fetcher.lastBoundary();
    }

    long logId() {
        return fetcher.logId();
    }

    String lastSender() {
        return fetcher.lastSender();
    }

    private @Nullable StoredRecord take() {
        StoredRecord record = fetcher.poll();
        if (record != null) {
            nextOffset = record.offset() + 1;
        }
        return record;
    }

    /**
     * Returns whether no record will follow, because the read is complete, the log being tailed is sealed, or this reader has
     * been closed. Closing the client does not count as an end.
     */
    public boolean isAtEnd() {
        return fetcher.isAtEnd();
    }

    /**
     * Returns an iterator over the remaining records. It waits like {@link #next} and throws the same exceptions. All iterators
     * share the position of this reader: a second one continues where the first one stopped.
     */
    @Override
    public Iterator<StoredRecord> iterator() {
        return new Iterator<>() {
            private @Nullable StoredRecord ahead;

            @Override
            public boolean hasNext() {
                if (ahead == null) {
                    ahead = LogReader.this.next();
                }
                return ahead != null;
            }

            @Override
            public StoredRecord next() {
                StoredRecord record = hasNext() ? ahead : null;
                if (record == null) {
                    throw new NoSuchElementException("the reader is at the end of log '" + log + "'");
                }
                ahead = null;
                return record;
            }
        };
    }

    /** Ends this reader. A thread that waits in {@link #next} or {@link #poll} returns with null. */
    @Override
    public void close() {
        fetcher.close();
        onClose.accept(this);
    }

    /** Makes a waiting thread, and later calls, fail because the client has been closed. */
    void clientClosed() {
        fetcher.clientClosed();
    }
}
