package io.walnut.node.service.coordinator;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogAncestry;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.state.CursorState;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * What a coordinator inside the leader needs, such as the one for Kafka's consumer groups: a log for its state, and cursors that show
 * that state. These operations have no caller, so the coordinator must check the permissions and quotas of the requests that it
 * serves. Thread-safe.
 */
public final class CoordinatorOperations {
    private final LogReplica replica;
    private final LogLeader leader;
    private final NodeConfig config;

    public CoordinatorOperations(LogReplica replica, LogLeader leader, NodeConfig config) {
        this.replica = replica;
        this.leader = leader;
        this.config = config;
    }

    /**
     * Creates a compacted log unless it exists, and fences its earlier writers. When the future completes, this node has applied
     * everything that they will ever append. Discard the result if the term has changed during the call, because another leader may
     * have chosen the same writer epoch. May block briefly.
     */
    public CompletableFuture<CoordinatorLog> takeOver(String name) {
        return replica.find(name)
                .map(this::fence)
                .orElseGet(() -> leader.create(name, Map.of(Setting.COMPACT_BY_KEY, 1L), true)
                        .thenComposeAsync(created -> fence(created.log()), replica.environment()::startVirtual));
    }

    private CompletableFuture<CoordinatorLog> fence(LogInfo log) {
        long epoch = replica.logs().writerEpoch(log.id()) + 1;
        return leader.change(new Command.Fence(log.name(), log.id(), epoch))
                .thenApply(fenced -> new CoordinatorLog(replica, leader, config, fenced, epoch));
    }

    /** Returns a number that changes after a log has been created, deleted, brought back or purged. */
    public long catalogVersion() {
        return replica.logs().catalogVersion();
    }

    /** Returns whether the log or the topic with an id is deleted, but can be brought back. */
    public boolean isRecoverable(long logId) {
        return replica.deletedLogs().isRecoverable(logId);
    }

    /** Returns the name of the log with an id, if it exists or can be brought back. */
    public Optional<String> keptName(long logId) {
        return replica.deletedLogs().keptName(logId);
    }

    public Optional<LogAncestry> ancestry(long logId) {
        return replica.logs().ancestry(logId);
    }

    /** Returns the offset below which two logs have the same records, or {@code Long.MAX_VALUE} if they are one log. */
    public long sharedEnd(LogAncestry log, LogAncestry other) {
        return replica.logs().sharedEnd(log, other);
    }

    /** Returns the cursors of a log as this node knows them. */
    public Map<String, CursorState> cursors(String log) {
        return replica.cursors(log);
    }

    /** Moves or removes all of these cursors, or none. They must fit into one entry. May block briefly. */
    public CompletableFuture<?> moveCursors(List<Command.CursorMove> moves) throws ServiceException {
        return leader.apply(new Command.AtomicAppend(leader.nowMs(), List.of(), moves));
    }

    /** Returns the jobs of a queue that were delivered and are not finished, as this node knows them. */
    public List<JobRange> unfinishedJobs(long logId, String queue) {
        return replica.queues().unfinished(logId, queue);
    }
}
