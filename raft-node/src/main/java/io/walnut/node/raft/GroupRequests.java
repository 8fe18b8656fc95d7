package io.walnut.node.raft;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.raft.health.TermAndRole;
import io.walnut.node.raft.state.Applied;
import io.walnut.node.raft.state.AppliedSignal;
import io.walnut.node.raft.state.Submission;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.transport.ReadIndex;
import io.walnut.wal.WalStorageFullException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.exceptions.AlreadyClosedException;
import org.apache.ratis.protocol.exceptions.NotLeaderException;
import org.apache.ratis.protocol.exceptions.ResourceUnavailableException;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.Applier;
import org.apache.ratis.util.JavaUtils;
import org.jspecify.annotations.Nullable;

/** Sends commands and read barriers to this member's division, and translates what fails into a {@link SubmitException}. */
final class GroupRequests {
    private final RaftOptions options;
    private final RaftServer.Division division;
    private final ReadIndex readIndex;
    private final AppliedSignal applied;
    private final BooleanSupplier hasFailed;
    private final ClientId clientId = ClientId.randomId();

    GroupRequests(RaftOptions options, RaftServer.Division division, AppliedSignal applied, BooleanSupplier hasFailed) {

        this.options = options;
        this.division = division;
        this.readIndex = new ReadIndex(division);
        this.applied = applied;
        this.hasFailed = hasFailed;
    }

    /** {@link RaftGroupNode#submit}. */
    @SuppressWarnings("FutureReturnValueIgnored") // it is returned
    CompletableFuture<Applied> submit(ByteBuffer command, boolean staged, @Nullable AppendTrace trace) {
        if (!command.hasRemaining() || command.remaining() > options.maxEntryBytes()) {
            throw new IllegalArgumentException(
                    "command of " + command.remaining() + " bytes is not in 1.." + options.maxEntryBytes());
        }
        Submission submission = new Submission(command, staged, trace);
        return Applier.appending(division, () -> send(submission))
                .handle((reply, failure) -> outcome(submission, reply, failure))
                .thenApply(reply -> new Applied(
                        reply.getLogIndex(), reply.getMessage().getContent().asReadOnlyByteBuffer()));
    }

    /** {@link RaftGroupNode#readBarrier}. */
    CompletableFuture<Long> readBarrier() {
        return readIndex
                .find()
                .thenCompose(index -> Applier.whenApplied(division, index))
                .handle((_, failure) -> {
                    if (failure != null) {
                        throw new CompletionException(typed(null, JavaUtils.unwrapCompletionException(failure)));
                    }
                    return applied.index();
                });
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
        throw new CompletionException(typed(submission, cause));
    }

    private SubmitException typed(@Nullable Submission submission, Throwable cause) {
        String message = options.nodeId() + ": " + cause.getMessage();
        if (submission != null && submission.appended()) {
            return new SubmitException.OutcomeUnknown(message, cause);
        }
        if (cause instanceof WalStorageFullException) {
            return new SubmitException.StorageFull(message, cause);
        }
        if (hasFailed.getAsBoolean() || cause instanceof AlreadyClosedException) {
            return new SubmitException.NodeFailed(message, cause);
        }
        if (cause instanceof ResourceUnavailableException) {
            return new SubmitException.Overloaded(message, cause);
        }
        String leader = cause instanceof NotLeaderException notLeader && notLeader.getSuggestedLeader() != null
                ? notLeader.getSuggestedLeader().getId().toString()
                : TermAndRole.leaderId(division.getInfo());
        return new SubmitException.NotLeader(message, options.nodeId().equals(leader) ? null : leader, cause);
    }
}
