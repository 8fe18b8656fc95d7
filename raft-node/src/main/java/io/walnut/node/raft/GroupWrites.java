package io.walnut.node.raft;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.health.WaitingCalls;
import io.walnut.node.raft.state.Applied;
import io.walnut.node.raft.state.Submission;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.FollowerFields;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.Applier;
import org.apache.ratis.server.impl.LeaderSeam;
import org.jspecify.annotations.Nullable;

/**
 * Appends commands to the Raft log. Only the leader accepts them. Thread-safe.
 *
 * <p>Futures complete in shared threads, successful ones in the thread that applies entries. Code that depends on them must not block.
 */
public final class GroupWrites {
    private final RaftServer.Division division;
    private final int maxEntryBytes;
    private final RequestFailures failures;
    private final WaitingCalls calls;
    private final @Nullable LogView logs;
    private final ClusterClock clock;
    private final ClientId clientId = ClientId.randomId();

    /** Passes the commands of {@link #submit} to Ratis. Its queue has one task for each caller that waits. */
    private final ExecutorService submitter;

    GroupWrites(
            RaftServer.Division division,
            RaftOptions options,
            RequestFailures failures,
            WaitingCalls calls,
            @Nullable LogView logs) {
        this.division = division;
        this.maxEntryBytes = options.maxEntryBytes();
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
        Submission submission = checked(new Submission(List.of(command), false, null));
        if (!division.getInfo().isLeader() || Thread.holdsLock(division)) {
            // Ratis refuses it. The caller may be one of those that Ratis notifies, with its lock held, when it steps
            // down.
            return result(submission, send(submission));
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
            return CompletableFuture.failedFuture(failures.translate(e, false));
        } catch (CompletionException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /**
     * Like {@link #submit}, but takes the command in parts and wakes no thread to write it. The caller must call {@link #sync} soon. A stall
     * neither releases the caller nor fails the future.
     */
    public CompletableFuture<Applied> stage(List<ByteBuffer> parts, @Nullable AppendTrace trace) {
        return append(checked(new Submission(parts, true, trace)));
    }

    /** Makes staged commands durable on this member, and applies those that a majority then has. Blocks. */
    public void sync() {
        ((WalRaftLog) division.getRaftLog()).sync();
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

    /** Commands that are waiting are still passed to Ratis, which answers them. */
    void close() {
        submitter.shutdown();
    }

    private Submission checked(Submission submission) {
        int bytes = submission.getContent().size();
        if (bytes == 0 || bytes > maxEntryBytes) {
            throw new IllegalArgumentException("command of " + bytes + " bytes is not in 1.." + maxEntryBytes);
        }
        return submission;
    }

    private CompletableFuture<Applied> append(Submission submission) {
        return calls.submit(() -> result(submission, Applier.appending(division, () -> send(submission))));
    }

    private CompletableFuture<Applied> result(Submission submission, CompletableFuture<RaftClientReply> sent) {
        return sent.handle((reply, failure) -> outcome(submission, reply, failure))
                .thenApply(reply -> new Applied(
                        reply.getLogIndex(), reply.getMessage().getContent().asReadOnlyByteBuffer()));
    }

    private CompletableFuture<RaftClientReply> send(Message message) {
        RaftClientRequest request = RaftClientRequest.newBuilder()
                .setClientId(clientId)
                .setServerId(division.getId())
                .setGroupId(division.getGroup().getGroupId())
                .setCallId(CallId.getAndIncrement())
                .setMessage(message)
                .setType(RaftClientRequest.writeRequestType())
                .build();
        try {
            return ((RaftClientAsynchronousProtocol) division).submitClientRequestAsync(request);
        } catch (IOException | RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private RaftClientReply outcome(
            Submission submission, @Nullable RaftClientReply reply, @Nullable Throwable failure) {
        Throwable cause =
                failure != null ? failure : Objects.requireNonNull(reply).getException();
        if (cause == null) {
            return Objects.requireNonNull(reply);
        }
        if (cause instanceof CompletionException && cause.getCause() != null) {
            cause = cause.getCause();
        }
        throw new CompletionException(failures.translate(cause, submission.appended()));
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
