package io.walnut.node.grpc;

import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.security.Scope;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.Freshness;
import io.walnut.protocol.v1.ReadConsistency;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.LogInfo;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Finds logs by name. This node's view may be stale, so it reports a log or an offset as missing only after a read barrier. If
 * the barrier fails, it reports that it cannot know. Thread-safe; the methods block.
 */
final class LogLookup {
    private final NodeLogs logs;
    private final BoundedWait wait;

    /** When a read barrier began that has succeeded since. */
    private volatile @Nullable Moment confirmed;

    /** By both clocks, because one can be set back, and the other stands still while the machine is suspended. */
    private record Moment(long millis, long nanos) {
        long ageMs() {
            return Math.max(
                    System.currentTimeMillis() - millis, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - nanos));
        }
    }

    LogLookup(NodeLogs logs, BoundedWait wait) {
        this.logs = logs;
        this.wait = wait;
    }

    /** Returns when this node's view satisfies the consistency. */
    void barrier(ReadConsistency consistency) throws RequestException, ExecutionException {
        switch (consistency) {
            case READ_CONSISTENCY_COMMITTED -> {}
            case READ_CONSISTENCY_LINEARIZABLE -> confirm();
            case UNRECOGNIZED -> throw RequestException.invalid("unknown consistency");
        }
    }

    private void confirm() throws RequestException, ExecutionException {
        Moment begin = new Moment(System.currentTimeMillis(), System.nanoTime());
        wait.forBarrier(logs.readBarrier());
        confirmed = begin;
    }

    /** Returns when this node's view is as fresh as a reader demands. Asks the leader only if it may not be. */
    void require(Freshness freshness) throws RequestException {
        Moment last = confirmed;
        long limitMs = freshness.getMaxStalenessMs();
        if (Long.compareUnsigned(freshness.getToken(), Math.max(0, logs.appliedIndex())) > 0) {
            catchUp("has not reached token " + Long.toUnsignedString(freshness.getToken()));
            if (Long.compareUnsigned(freshness.getToken(), logs.appliedIndex()) > 0) {
                // Retryable, because the barrier can complete a moment before the index is published.
                throw RequestException.of(
                        ErrorCode.ERROR_CODE_UNAVAILABLE,
                        "token " + Long.toUnsignedString(freshness.getToken())
                                + " is ahead of this cluster, which is at " + logs.appliedIndex()
                                + "; expected a token from one of its acknowledgements");
            }
        } else if (limitMs > 0 && (last == null || last.ageMs() >= limitMs)) {
            catchUp("may be more than " + limitMs + " ms behind");
        }
    }

    /** Returns a log that is to be changed, if this node is the leader. */
    LogInfo atLeader(String name, long logId) throws RequestException, ExecutionException {
        RequestException.checkName(name);
        logs.requireLeader();
        Optional<LogInfo> log = look(name, logId);
        if (log.isEmpty()) {
            confirm(); // a leader that has been deposed without knowing it does not know logs created since then
            log = look(name, logId);
        }
        return log.orElseThrow(() -> RequestException.notFound(name));
    }

    /** Returns the log with that name and id, where {@link Command#ANY_LOG} matches every id. */
    LogInfo find(String name, long logId, ReadConsistency consistency) throws RequestException, ExecutionException {
        RequestException.checkName(name);
        barrier(consistency);
        Optional<LogInfo> log = look(name, logId);
        if (log.isEmpty() && consistency == ReadConsistency.READ_CONSISTENCY_COMMITTED) {
            catchUp("does not know log '" + name + "'");
            log = look(name, logId);
        }
        return log.orElseThrow(
                () -> logId == Command.ANY_LOG ? RequestException.notFound(name) : RequestException.deleted(name));
    }

    private Optional<LogInfo> look(String name, long logId) {
        return logs.find(name).filter(log -> logId == Command.ANY_LOG || log.id() == logId);
    }

    /** Returns the log after this node has applied it at least up to the offset. */
    LogInfo findUpTo(String name, long logId, long offset, ReadConsistency consistency)
            throws RequestException, ExecutionException {
        checkOffset(offset);
        LogInfo log = find(name, logId, consistency);
        if (offset > log.endOffset() && consistency == ReadConsistency.READ_CONSISTENCY_COMMITTED) {
            // A reader that was connected to another node before may be ahead of this one.
            catchUp("knows log '" + name + "' only up to offset " + log.endOffset() + ", not " + offset);
            log = look(name, log.id()).orElseThrow(() -> RequestException.deleted(name));
        }
        if (offset > log.endOffset()) {
            throw RequestException.beyondEnd(name, offset, log.startOffset(), log.endOffset());
        }
        if (offset < log.startOffset()) {
            throw RequestException.trimmed(name, offset, log.startOffset(), log.endOffset());
        }
        return log;
    }

    /** Lists the logs that the current caller may see. */
    List<LogInfo> list(String prefix, String after, int limit) {
        return logs.list(
                AuthorizedCall.caller().map(caller -> caller.visible(prefix)).orElse(List.of(new Scope(prefix, true))),
                after,
                limit);
    }

    static void checkOffset(long offset) throws RequestException {
        if (offset < 0) {
            throw RequestException.invalid(
                    "offset " + Long.toUnsignedString(offset) + " exceeds the largest offset, " + Long.MAX_VALUE);
        }
    }

    private void catchUp(String state) throws RequestException {
        try {
            confirm();
        } catch (ExecutionException | RequestException e) {
            Throwable cause = e instanceof ExecutionException && e.getCause() != null ? e.getCause() : e;
            throw RequestException.of(
                    ErrorCode.ERROR_CODE_UNAVAILABLE,
                    "this node " + state + ", and cannot ask the leader for more: "
                            + (cause instanceof SubmitException.NotLeader ? GrpcErrors.NO_LEADER : cause.getMessage()));
        }
    }
}
