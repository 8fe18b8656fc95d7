package io.walnut.node.raft;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.entry.Entry;
import io.walnut.node.raft.health.WaitingCalls;
import io.walnut.node.raft.state.Applied;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.state.WalnutStateMachine;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.FollowerFields;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.exceptions.LeaderNotReadyException;
import org.apache.ratis.protocol.exceptions.ResourceUnavailableException;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.LeaderSeam;
import org.jspecify.annotations.Nullable;

/**
 * Appends commands to the Raft log. Only the leader accepts them. Thread-safe.
 *
 * <p>Futures complete in shared threads, successful ones in the thread that applies entries. Code that depends on them must not block.
 */
public final class RaftWrites {
    private final RaftServer.Division division;
    private final WalRaftLog log;
    private final WalnutStateMachine stateMachine;
    private final int maxEntryBytes;
    private final long maxPendingBytes;
    private final RequestFailures failures;
    private final WaitingCalls calls;
    private final @Nullable LogView logs;
    private final ClusterClock clock;
    private final ClientId clientId = ClientId.randomId();

    /** Appends the commands of {@link #submit}. Its queue has one task for each caller that waits. */
    private final ExecutorService submitter;

    /** @param staged whether the submitting thread syncs the entry itself */
    private record Submission(
            List<ByteBuffer> parts,
            int bytes,
            boolean staged,
            @Nullable AppendTrace trace) {}

    RaftWrites(
            RaftServer.Division division,
            RaftOptions options,
            RequestFailures failures,
            WaitingCalls calls,
            @Nullable LogView logs) {
        this.division = division;
        this.log = (WalRaftLog) division.getRaftLog();
        this.stateMachine = (WalnutStateMachine) division.getStateMachine();
        this.maxEntryBytes = options.maxEntryBytes();
        this.maxPendingBytes = options.maxPendingBytes();
        this.failures = failures;
        this.calls = calls;
        this.submitter = Executors.newSingleThreadExecutor(
                Thread.ofPlatform().daemon().name(options.nodeId() + "-submit").factory());
        this.logs = logs;
        this.clock = new ClusterClock(new ClockSource(), options.environment());
    }

    /**
     * Submits a command to the log. The future completes when the command has been applied on this member. Blocks until the
     * command is in the log or this member has stalled.
     *
     * @param command its bytes must not change any more
     * @return fails with a {@link SubmitException}
     * @throws IllegalArgumentException if the command is empty or larger than {@link RaftOptions#maxEntryBytes}
     */
    public CompletableFuture<Applied> submit(ByteBuffer command) {
        Submission submission = checked(List.of(command), false, null);
        // A caller with the lock is one of those that Ratis notifies when it steps down.
        if (!division.getInfo().isLeader() || Thread.holdsLock(division)) {
            return notLeader();
        }
        return calls.submit(() -> appendInSubmitter(submission));
    }

    /** A thread that waits for the disk cannot be released, so the caller lets another one run that risk. */
    @SuppressWarnings("FutureReturnValueIgnored") // the inner future is returned
    private CompletableFuture<Applied> appendInSubmitter(Submission submission) {
        var passed = calls.watch(new CompletableFuture<CompletableFuture<Applied>>(), true);
        try {
            var _ = passed.completeAsync(() -> append(submission), submitter);
            return calls.watch(passed.join(), true);
        } catch (RejectedExecutionException e) {
            passed.cancel(false);
            return failed(e, false);
        } catch (CompletionException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /**
     * Like {@link #submit}, but takes the command in parts and wakes no thread to write it. The caller must call {@link #sync} soon. A stall
     * neither releases the caller nor fails the future.
     */
    public CompletableFuture<Applied> stage(List<ByteBuffer> parts, @Nullable AppendTrace trace) {
        return append(checked(parts, true, trace));
    }

    /** Makes staged commands durable on this member, and applies those that a majority then has. Blocks. */
    public void sync() {
        log.sync();
        LeaderSeam.synced(division);
    }

    /** Returns the clock for the commands that this member submits as the leader. */
    public ClusterClock clock() {
        return clock;
    }

    /** Whether this member leads, and the time of the logs is far ahead of the time of the cluster. */
    boolean hasFutureTime() {
        LogView view = logs;
        return view != null
                && clock.now()
                        .filter(now -> view.pages().state().isAheadOf(now.millis()))
                        .isPresent();
    }

    /** Commands that are waiting are still appended or refused. */
    void close() {
        submitter.shutdown();
    }

    private Submission checked(List<ByteBuffer> parts, boolean staged, @Nullable AppendTrace trace) {
        long bytes = 0;
        for (ByteBuffer part : parts) {
            bytes += part.remaining();
        }
        if (bytes == 0 || bytes > maxEntryBytes) {
            throw new IllegalArgumentException("command of " + bytes + " bytes is not in 1.." + maxEntryBytes);
        }
        return new Submission(parts, (int) bytes, staged, trace);
    }

    private CompletableFuture<Applied> append(Submission submission) {
        // A follower must not wait for the division's lock, which it may hold while its disk hangs.
        return calls.submit(() -> division.getInfo().isLeader()
                ? LeaderSeam.append(division, term -> appendInTerm(term, submission))
                        .orElseGet(this::notLeader)
                : notLeader());
    }

    /** Called with the division's lock held. */
    private CompletableFuture<Applied> appendInTerm(long term, Submission command) {
        boolean mayBeAppended = false;
        try {
            if (!division.getInfo().isLeaderReady()) {
                throw new LeaderNotReadyException(division.getMemberId());
            }
            stateMachine.requireNoTentativeSkip();
            if (!stateMachine.pending().hasRoom(command.bytes, maxPendingBytes)) {
                throw new ResourceUnavailableException("too many commands wait for a majority; try again later");
            }
            long index = log.getNextIndex();
            try (Entry entry =
                    Entry.ofCommand(term, index, clientId.toByteString(), CallId.getAndIncrement(), command.parts)) {
                log.traces().add(index, command.trace);
                mayBeAppended = true;
                CompletableFuture<Long> durable = log.appendOwn(entry, command.staged);
                return durable.isCompletedExceptionally()
                        ? failed(durable.exceptionNow(), true)
                        : stateMachine.pending().add(term, index, command.bytes);
            }
        } catch (IOException | RuntimeException e) {
            return failed(e, mayBeAppended);
        }
    }

    private CompletableFuture<Applied> notLeader() {
        return failed(new IOException("this node is not the leader, or is stepping down"), false);
    }

    private CompletableFuture<Applied> failed(Throwable cause, boolean mayBeAppended) {
        return CompletableFuture.failedFuture(failures.translate(cause, mayBeAppended));
    }

    private final class ClockSource implements ClusterClock.Source {
        @Override
        public ClusterClock.@Nullable Survey survey() {
            return FollowerFields.clocks(division);
        }

        @Override
        public long stateTimeMs() {
            return logs == null ? 0 : logs.pages().state().timeMs();
        }
    }
}
