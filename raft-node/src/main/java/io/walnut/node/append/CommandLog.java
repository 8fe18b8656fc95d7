package io.walnut.node.append;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.raft.LogView;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.raft.RaftWrites;
import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.state.Applied;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Writes commands of the named logs to the Raft group, and decodes their results. It is the batcher's log. Thread-safe. */
public final class CommandLog implements EntryLog<Result.AppendOutcome> {
    private final RaftMember raft;
    private final LogView view;
    private final NodeMetrics metrics;

    public CommandLog(RaftMember raft, NodeMetrics metrics) {
        this.raft = raft;
        this.view = raft.logs();
        this.metrics = metrics;
    }

    @Override
    public CompletableFuture<List<Result.AppendOutcome>> append(List<AppendItem> batches, @Nullable AppendTrace trace) {
        Optional<ClusterClock.Time> time = raft.clock().await();
        if (time.isEmpty()) {
            return refuse(CommandRefusedException.Reason.NO_CLUSTER_TIME);
        }
        var command = new Command.Append(time.get().millis(), batches);
        if (!isSupported(command)) {
            return refuse(CommandRefusedException.Reason.UNSUPPORTED);
        }
        var timer = metrics.entry.time();
        return raft.stage(command.encodeInParts(), trace).thenApply(applied -> {
            Result result = decode(applied);
            if (result instanceof Result.Rejected(Result.Rejection rejection)) {
                return Collections.nCopies(batches.size(), new Result.NotAppended(rejection));
            }
            timer.stop();
            return ((Result.Appends) result).outcomes();
        });
    }

    @Override
    public void sync() {
        raft.sync();
    }

    @Override
    public boolean isStalled() {
        return raft.isStalled();
    }

    /**
     * Writes a command as an entry of its own. The future completes when the entry is applied. It fails with a {@link
     * CommandRefusedException}, or like the future of {@link RaftWrites#submit}.
     */
    public CompletableFuture<Result> submit(Command command) {
        return isSupported(command)
                ? raft.submit(command.encode()).thenApply(CommandLog::decode)
                : refuse(CommandRefusedException.Reason.UNSUPPORTED);
    }

    private boolean isSupported(Command command) {
        return view.supports(command.stateVersion());
    }

    private static <T> CompletableFuture<T> refuse(CommandRefusedException.Reason reason) {
        return CompletableFuture.failedFuture(new CommandRefusedException(reason));
    }

    private static Result decode(Applied applied) {
        try {
            return Result.decode(applied.result());
        } catch (MalformedException e) {
            throw new IllegalStateException("cannot decode the result of entry " + applied.index(), e);
        }
    }
}
