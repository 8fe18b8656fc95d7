package io.walnut.node.grpc;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.read.PageReader;
import io.walnut.node.security.Scope;
import io.walnut.protocol.v1.AppendResponse;
import io.walnut.protocol.v1.StatusResponse;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.Command.AppendItem;
import io.walnut.wal.logs.CursorState;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogIndex;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/**
 * The named logs, as this node serves them. Thread-safe. Besides {@link RequestException}, futures may fail with the exceptions
 * of the Raft group and of the batcher; {@link GrpcErrors} converts all of them.
 */
public interface NodeLogs {
    /** Returns the log as this node has applied it, or empty if it knows no log with that name. */
    Optional<LogInfo> find(String name);

    /** Returns the same as {@link #find}, with details that take longer to compute. */
    Optional<LogDetails> details(String name);

    /** Returns the offset of the first record appended at or after a time, or the end of the log. Empty if it is gone. */
    Optional<Long> offsetAt(long logId, long timestampMs);

    /** Returns at most {@code limit} logs, sorted by name, whose names start with {@code prefix} and come after {@code after}. */
    List<LogInfo> list(String prefix, String after, int limit);

    /** Like {@link #list(String, String, int)}, within scopes that are sorted by name and do not overlap. */
    default List<LogInfo> list(List<Scope> scopes, String after, int limit) {
        List<LogInfo> found = new ArrayList<>();
        for (Scope scope : scopes) {
            if (found.size() < limit) {
                list(scope.name(), after, scope.isPrefix() ? limit - found.size() : 1).stream()
                        .filter(log -> scope.contains(log.name()))
                        .forEach(found::add);
            }
        }
        return found;
    }

    /**
     * Reads a page of a log. The bytes are verified.
     *
     * @param log the log as it was when the call began
     * @param release takes the tasks that the caller must run when it no longer needs the page, or after a failure
     * @throws RequestException if the log was deleted meanwhile, or the offset was trimmed; contains the current bounds then
     */
    RecordPage read(LogInfo log, PageReader.Query query, Consumer<Runnable> release) throws RequestException;

    /**
     * Says why this node's view may be stale, as the predicate of a sentence about the node. Empty while it keeps up with its
     * group. Cheap.
     */
    Optional<String> stale();

    /** Completes when this node has applied everything that any node had acknowledged before the call. */
    CompletableFuture<?> readBarrier();

    /**
     * Returns normally if this node is the leader and ready to accept commands.
     *
     * @throws RequestException if it is not; names the leader, if it is known
     */
    void requireLeader() throws RequestException;

    /**
     * Appends a batch. Completes when it is applied, and therefore durable on a majority. The response contains its offsets.
     *
     * @param deadlineNanos when to give up, as a value of {@link System#nanoTime}
     * @param admitted called when the batch is within the node's budget
     */
    CompletableFuture<AppendResponse> append(AppendItem batch, long deadlineNanos, Runnable admitted);

    /** Creates a log. If it exists, returns the existing one if {@code ifAbsent}, and otherwise fails. */
    CompletableFuture<Created> create(String name, Map<Setting, Long> settings, boolean ifAbsent);

    /**
     * Applies a command that needs room on the disks. The future fails if the command is rejected as a whole.
     *
     * @throws RequestException if the disks are full
     */
    CompletableFuture<Result> apply(Command command) throws RequestException;

    /**
     * Returns the time for a command. May block briefly after an election.
     *
     * @throws RequestException if this node does not lead, or has not heard the clocks of a majority
     */
    default long nowMs() throws RequestException {
        return System.currentTimeMillis();
    }

    /** Returns the version of the state, which says which commands every node knows. */
    int stateVersion();

    /** Returns the writer epoch of a log; 0 if the log is gone. */
    long writerEpoch(long logId);

    /** Returns the policy of a log; none if the log is gone. */
    LogPolicy policy(long logId);

    /** Returns the number of records between the start and the end of a log that compactions have removed. */
    long compactedRecords(long logId);

    /** Returns the number of records that a log has from an offset on, without those that were trimmed or compacted. */
    long recordsFrom(LogInfo log, long offset);

    /** Compacts a log by key, up to its present end. */
    CompletableFuture<?> compact(long logId);

    /** Returns the index of the last entry that this node has applied. */
    long appliedIndex();

    /** Returns the cursors of a log, sorted by name. */
    Map<String, CursorState> cursors(String name);

    /** Changes or deletes a log. Returns it as it is after the change, or was before it was deleted. */
    CompletableFuture<LogInfo> change(Command command);

    /** Calls the listener after each applied entry, in the thread that applies entries. It must return at once. */
    void addAppliedListener(LongConsumer listener);

    void removeAppliedListener(LongConsumer listener);

    /** Tells the listener which logs change, and when a snapshot has replaced all of them. */
    void addListener(LogIndex.Listener listener);

    void removeListener(LogIndex.Listener listener);

    StatusResponse status();

    /** A log, and whether this request created it. */
    record Created(LogInfo log, boolean created) {}
}
