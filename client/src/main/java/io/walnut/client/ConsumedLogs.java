package io.walnut.client;

import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Flow;

/** The methods of {@link Walnut} that read logs and keep positions in them. */
abstract class ConsumedLogs extends ManagedLogs {
    final ClusterAccess cluster;
    private final Set<LogReader> readers = ConcurrentHashMap.newKeySet();
    private final Set<RecordSubscription> subscriptions = ConcurrentHashMap.newKeySet();

    ConsumedLogs(ClusterAccess cluster) {
        super(cluster);
        this.cluster = cluster;
    }

    /**
     * Reads the records from an offset up to the current end of the log.
     *
     * @param log name of the log
     * @param fromOffset offset of the first record to read, 0 or more; may be the end of the log
     * @return a reader, which connects when the first record is taken from it and reports errors then
     * @throws IllegalArgumentException if the offset is negative
     */
    public LogReader read(String log, long fromOffset) {
        return read(log, ReadOptions.from(fromOffset));
    }

    /**
     * Reads records up to the current end of the log, with options such as a maximum number of records.
     *
     * @return a reader, which connects when the first record is taken from it and reports errors then
     */
    public LogReader read(String log, ReadOptions options) {
        return reader(log, options, false);
    }

    /**
     * Reads the records from an offset on, and then waits for new ones. The reader ends when it is closed or when the log is
     * sealed.
     *
     * @param log name of the log
     * @param fromOffset offset of the first record to read, 0 or more; may be the end of the log
     * @return a reader, which connects when the first record is taken from it and reports errors then
     * @throws IllegalArgumentException if the offset is negative
     */
    public LogReader tail(String log, long fromOffset) {
        return tail(log, ReadOptions.from(fromOffset));
    }

    /**
     * Reads records and waits for new ones like {@link #tail(String, long)}, with options such as a maximum number of records.
     *
     * @return a reader, which connects when the first record is taken from it and reports errors then
     */
    public LogReader tail(String log, ReadOptions options) {
        return reader(log, options, true);
    }

    private LogReader reader(String log, ReadOptions options, boolean tail) {
        cluster.transport().checkOpen();
        LogReader reader = new LogReader(LogNames.check(log), options, tail, cluster, readers::remove);
        readers.add(reader);
        return reader;
    }

    /**
     * Publishes the records that {@link #read(String, ReadOptions)} delivers. Each subscriber gets a read of its own, and is called
     * by a thread of its own, which it may block. That thread is virtual from Java 21 on.
     */
    public Flow.Publisher<StoredRecord> readPublisher(String log, ReadOptions options) {
        return publisher(log, options, false);
    }

    /** Publishes the records that {@link #tail(String, ReadOptions)} delivers, like {@link #readPublisher}. */
    public Flow.Publisher<StoredRecord> tailPublisher(String log, ReadOptions options) {
        return publisher(log, options, true);
    }

    private Flow.Publisher<StoredRecord> publisher(String log, ReadOptions options, boolean tail) {
        cluster.transport().checkOpen();
        LogNames.check(log);
        return subscriber -> RecordSubscription.start(subscriber, () -> reader(log, options, tail), subscriptions);
    }

    /**
     * Stores a named position in a log, such as the next record that a consumer will read. {@link #cursors} returns all cursors
     * of a log. A cursor does not keep records from being deleted.
     *
     * @param cursor name of the cursor, with the same rules as that of a log. A log can have 1,000
     * @param offset 0 or more, and not beyond the end of the log
     * @throws WalnutException.OffsetBeyondEnd if the log ends before the offset
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public void commitCursor(String log, String cursor, long offset) {
        if (offset < 0) {
            throw Errors.invalid("offset is " + offset + "; expected 0 or more");
        }
        commitCursor(CursorMove.of(log, cursor, -1, offset));
    }

    /** Stores a named position without blocking; see {@link #commitCursor(String, String, long)}. */
    public CompletableFuture<Void> commitCursorAsync(String log, String cursor, long offset) {
        return async.run(() -> commitCursor(log, cursor, offset));
    }

    /**
     * Moves a cursor if it is where the move expects it (compare-and-set).
     *
     * @throws WalnutException.CursorMoved if it is elsewhere. If {@link WalnutException#mayHaveBeenApplied} is true, this call may
     *     have moved it itself, in an attempt whose answer was lost
     * @throws WalnutException.CursorLeased if the cursor is leased, and the move has no lease
     * @throws WalnutException.Fenced if the lease of the move is over
     */
    public void commitCursor(CursorMove move) {
        admin.commitCursor(move, false);
    }

    /** Moves a cursor without blocking; see {@link #commitCursor(CursorMove)}. */
    public CompletableFuture<Void> commitCursorAsync(CursorMove move) {
        return async.run(() -> commitCursor(move));
    }

    /**
     * Takes the lease of a cursor, so that no other worker can move it. Pass the lease on with each move ({@link CursorMove#under}),
     * and extend it in time. If this worker dies, another one can take the lease when it is over.
     *
     * @param owner anything that this worker recognises itself by, 1 to 255 bytes. If it had the lease already, the new one replaces
     *     it
     * @param duration for how long
     * @return the lease, with the offset of the cursor
     * @throws WalnutException.CursorLeased if another owner has the lease
     */
    public CursorLease leaseCursor(String log, String cursor, String owner, Duration duration) {
        if (duration.compareTo(Duration.ofMillis(1)) < 0) {
            throw Errors.invalid("the duration is " + duration + "; expected 1 ms or more");
        }
        return admin.lease(log, cursor, owner, duration, 0);
    }

    /** Takes a lease without blocking; see {@link #leaseCursor(String, String, String, Duration)}. */
    public CompletableFuture<CursorLease> leaseCursorAsync(String log, String cursor, String owner, Duration duration) {
        return async.supply(() -> leaseCursor(log, cursor, owner, duration));
    }

    /**
     * Extends a lease from now on.
     *
     * @throws WalnutException.Fenced if another owner has taken the lease: leave the log to it
     */
    public CursorLease extend(CursorLease lease, Duration duration) {
        if (duration.compareTo(Duration.ofMillis(1)) < 0) {
            throw Errors.invalid("the duration is " + duration + "; expected 1 ms or more");
        }
        return admin.lease(lease.log(), lease.cursor(), lease.owner(), duration, lease.epoch());
    }

    /** Extends a lease without blocking; see {@link #extend(CursorLease, Duration)}. */
    public CompletableFuture<CursorLease> extendAsync(CursorLease lease, Duration duration) {
        return async.supply(() -> extend(lease, duration));
    }

    /** Ends a lease, so that another worker can take the cursor at once. Has no effect if another one has taken it. */
    public void release(CursorLease lease) {
        try {
            CursorLease unused = admin.lease(lease.log(), lease.cursor(), lease.owner(), Duration.ZERO, lease.epoch());
        } catch (WalnutException.Fenced e) {
            // It is over.
        }
    }

    /** Ends a lease without blocking; see {@link #release(CursorLease)}. */
    public CompletableFuture<Void> releaseAsync(CursorLease lease) {
        return async.run(() -> release(lease));
    }

    /** Returns the position that was last stored under this name, if there is one. */
    public OptionalLong cursor(String log, String cursor) {
        Long offset = details(log).cursors().get(LogNames.checkCursor(cursor));
        return offset == null ? OptionalLong.empty() : OptionalLong.of(offset);
    }

    /** Returns a position without blocking; see {@link #cursor(String, String)}. */
    public CompletableFuture<OptionalLong> cursorAsync(String log, String cursor) {
        return async.supply(() -> cursor(log, cursor));
    }

    /** Returns the cursors of a log, sorted by name, each with its lag, its last move and its lease. */
    public List<CursorInfo> cursors(String log) {
        return details(log).cursorInfos();
    }

    /** Returns the cursors of a log without blocking; see {@link #cursors(String)}. */
    public CompletableFuture<List<CursorInfo>> cursorsAsync(String log) {
        return async.supply(() -> cursors(log));
    }

    /** Removes a named position. Has no effect if there is none. */
    public void removeCursor(String log, String cursor) {
        admin.commitCursor(CursorMove.of(log, cursor, -1, 0), true);
    }

    /** Removes a named position without blocking; see {@link #removeCursor(String, String)}. */
    public CompletableFuture<Void> removeCursorAsync(String log, String cursor) {
        return async.run(() -> removeCursor(log, cursor));
    }

    void closeReaders() {
        readers.forEach(LogReader::clientClosed);
        subscriptions.forEach(RecordSubscription::clientClosed);
    }
}
