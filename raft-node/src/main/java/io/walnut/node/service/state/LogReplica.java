package io.walnut.node.service.state;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.keys.KeyIndex;
import io.walnut.node.keys.OldCopies;
import io.walnut.node.keys.TopicTrims;
import io.walnut.node.keys.WriteOrder;
import io.walnut.node.read.PageReader;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.AccessTable;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.Backlogs;
import io.walnut.wal.logs.machine.DeletedLogs;
import io.walnut.wal.logs.machine.Keys;
import io.walnut.wal.logs.machine.KnownProducers;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.logs.machine.Logs;
import io.walnut.wal.logs.machine.Queues;
import io.walnut.wal.logs.machine.TopicTable;
import io.walnut.wal.logs.machine.Transactions;
import io.walnut.wal.logs.state.CursorState;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The named logs as this node has applied them. It checks no permissions or quotas, so only the operations of the service layer call it. Do
 * not keep a view such as {@link #logs}, because a snapshot may replace the state. Thread-safe.
 */
public interface LogReplica {
    /** Returns the clocks and threads with which this replica, and whatever waits for it, must run. */
    Environment environment();

    /** Returns the log, or empty if this node knows no log with that name. */
    Optional<LogInfo> find(String name);

    /** Returns the log, or empty if this node knows no log with that id. */
    Optional<LogInfo> find(long logId);

    /** Returns the same as {@link #find}, with details that take longer to compute. */
    Optional<LogDetails> details(String name);

    /** Returns the offset of the first record appended at or after a time, or the end of the log. Empty if the log is gone. */
    Optional<Long> offsetAt(long logId, long timestampMs);

    /** See {@link io.walnut.wal.logs.machine.Batches#skipToRecordTime}. */
    Optional<Long> skipToRecordTime(long logId, long fromOffset, long toOffset, long timeMs);

    /** See {@link io.walnut.wal.logs.machine.Batches#highestRecordTime}. */
    Optional<Long> highestRecordTime(long logId, long toOffset);

    /** Returns at most {@code limit} logs, sorted by name, whose names start with {@code prefix} and come after {@code after}. */
    List<LogInfo> list(String prefix, String after, int limit);

    /**
     * Reads a page of a log. The bytes are verified.
     *
     * @param log the log as it was when the call began
     * @param release takes the tasks that the caller must run when it no longer needs the page, or after a failure
     * @throws ServiceException if the log was deleted meanwhile, or the offset was trimmed or cannot be read
     */
    RecordPage read(LogInfo log, PageReader.Query query, Consumer<Runnable> release) throws ServiceException;

    /** See {@link PageReader#readDeleted}. */
    Optional<RecordPage.Run> readDeleted(long logId, long offset);

    /** The newest record of a key. It is not {@code live} if it deletes the key, or has outlived its time to live. */
    record KeyWrite(RecordPage.Run record, boolean live, WriteOrder order) {}

    /** Returns the newest record of a key, if it has one. */
    Optional<KeyWrite> newestWrite(LogInfo log, ByteBuffer key, long deadlineNanos) throws ServiceException;

    /** Returns the newest record of a key, unless the key is absent. */
    default Optional<RecordPage.Run> newestRecord(LogInfo log, ByteBuffer key, long deadlineNanos)
            throws ServiceException {
        return newestWrite(log, key, deadlineNanos).filter(KeyWrite::live).map(KeyWrite::record);
    }

    /** See {@link KeyIndex#newestOffsets}. */
    long[] newestOffsets(LogInfo log, List<KeyHash> keys, long deadlineNanos) throws ServiceException;

    /** See {@link OldCopies#find}. */
    Optional<OffsetRanges> oldCopies(LogInfo log, long generation, long cleanOffset, long deadlineNanos)
            throws ServiceException;

    /** See {@link KeyIndex#offsets}. */
    List<Long> keyOffsets(LogInfo log, KeyIndex.Search search, long deadlineNanos) throws ServiceException;

    /** Returns the first batch that has a record at or after an offset, with its stored time. May read the archive. */
    Optional<BatchLocation> firstStored(LogInfo log, long offset) throws ServiceException;

    /** Like {@link #firstStored}, but empty if the record at the offset is gone. */
    default Optional<BatchLocation> batchAt(LogInfo log, long offset) throws ServiceException {
        return firstStored(log, offset).filter(batch -> batch.baseOffset() <= offset);
    }

    /** See {@link KeyIndex#hasRecordFrom}. */
    boolean hasRecordFrom(LogInfo log, long offset, ByteBuffer key, long deadlineNanos) throws ServiceException;

    TopicTrims trims();

    /** Returns the cursors of a log, sorted by name. */
    Map<String, CursorState> cursors(String name);

    /** Returns the archived part of a log; none if the log is gone. */
    Extents archived(long logId);

    Logs logs();

    Keys keys();

    KnownProducers producers();

    Transactions transactions();

    Backlogs backlogs();

    Queues queues();

    TopicTable topics();

    DeletedLogs deletedLogs();

    /** Returns the number of records between the start and the end of a log that compactions and aborts have removed. */
    long compactedRecords(long logId);

    /** Returns the result of all compactions and aborts of a log; none if the log is gone. */
    Compaction compaction(long logId);

    /** Returns the number of records that a log has from an offset on, without those that were trimmed or compacted. */
    long recordsFrom(LogInfo log, long offset);

    /** Returns the number of records from a cursor on, and of those that it is to get again. */
    default long lag(LogInfo log, CursorState cursor) {
        return recordsFrom(log, cursor.offset()) + cursor.redeliveries().offsets();
    }

    /** Returns the {@linkplain Transactions#stableOffset stable offset} of a log, but at most the end that {@code log} shows. */
    long stableOffset(LogInfo log);

    /** Returns the users and ACLs. Do not keep the table, because a snapshot may replace it. */
    AccessTable access();

    /** See {@code LogStateMachine.supports}. */
    boolean supports(int feature);

    /** Returns the version of the state, for reports. */
    int stateVersion();

    /** Returns the random id that distinguishes this cluster from its copies. */
    String historyId();

    /** Returns the index of the last entry that this node has applied. */
    long appliedIndex();

    /**
     * Returns why this node's view may be stale, as the predicate of a sentence about the node. Empty while it keeps up with its
     * group. Cheap.
     */
    Optional<String> stale();

    /** Completes when this node has applied everything that any node had acknowledged before the call. */
    CompletableFuture<?> readBarrier();

    /** Tells the listener which logs change, and when a snapshot has replaced all of them. */
    void addListener(LogStateMachine.Listener listener);

    void removeListener(LogStateMachine.Listener listener);
}
