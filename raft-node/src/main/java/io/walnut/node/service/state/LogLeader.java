package io.walnut.node.service.state;

import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.QueueRequest;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Changes the named logs while this node is the leader. It checks no permissions or quotas, so only the operations of this package
 * call it. {@link ServiceException#from} converts the failures of its futures. Thread-safe.
 */
public interface LogLeader {
    /**
     * Returns normally if this node is the leader and ready to accept commands.
     *
     * @throws ServiceException if it is not; names the leader, if it is known
     */
    void requireLeader() throws ServiceException;

    /**
     * Returns when the state has at least this version. If it is older, switches the cluster to that version, which blocks for up to
     * three seconds and rules out a return to an earlier release.
     *
     * @throws ServiceException with {@code REFUSED} if a member is too old, and with {@code UNAVAILABLE} if one does not answer
     */
    void requireStateVersion(int version) throws ServiceException;

    /** Returns how long a deletion can be undone, unless space runs short. */
    long keepDeletedMs(boolean hasArchived);

    /** Returns whether deleted logs may be purged at any moment, because disk space or heap is short. */
    boolean purgesEarly();

    /** Returns whether a disk or a heap is so full that a deletion must be final at once. */
    boolean isFull();

    /** Refuses the settings of a log if this node lacks the configuration to enforce them. */
    void checkConfigured(Map<Setting, Long> settings) throws ServiceException;

    /**
     * Appends a batch. Does not block. The future completes when the batch is applied, and therefore durable on a majority.
     *
     * @param deadlineNanos when to give up, as a value of {@link System#nanoTime}
     * @param admitted called when the batch is within the node's budget
     */
    CompletableFuture<AppendReceipt> append(AppendItem batch, long deadlineNanos, Runnable admitted);

    /** Creates a log. If it exists, returns the existing one if {@code ifAbsent}, and otherwise fails. */
    default CompletableFuture<CreatedLog> create(String name, Map<Setting, Long> settings, boolean ifAbsent) {
        return create(name, settings, ifAbsent, 0);
    }

    /** Creates a log, and lets every member remember the id of the request. */
    CompletableFuture<CreatedLog> create(String name, Map<Setting, Long> settings, boolean ifAbsent, long requestId);

    /** Changes or deletes a log, even if the disks are full. Returns it as it is after the change, or was before it was deleted. */
    CompletableFuture<LogInfo> change(Command command);

    /**
     * Applies a command that needs free space on the disks. The future fails if the command is rejected as a whole.
     *
     * @throws ServiceException if the disks are full
     */
    CompletableFuture<Result> apply(Command command) throws ServiceException;

    /**
     * Applies a request to a queue, possibly in one entry with others. May block while an entry is written. A take gets
     * only as many new jobs as the heaps have space for.
     *
     * @return the jobs that the request has locked. The future fails if the request is refused
     */
    CompletableFuture<List<JobRange>> useQueue(QueueRequest request) throws ServiceException;

    /**
     * Returns the time for a command. May block briefly after an election.
     *
     * @throws ServiceException if this node is not the leader, or has not heard the clocks of a majority
     */
    long nowMs() throws ServiceException;
}
