package io.walnut.node.raft;

import io.walnut.node.raft.health.TermAndRole;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.wal.WalStorageFullException;
import java.util.function.BooleanSupplier;
import org.apache.ratis.protocol.exceptions.AlreadyClosedException;
import org.apache.ratis.protocol.exceptions.NotLeaderException;
import org.apache.ratis.protocol.exceptions.ResourceUnavailableException;
import org.apache.ratis.server.RaftServer;

/** Translates a failure of a command or a read barrier into the {@link SubmitException} that tells the caller what to do next. */
final class RequestFailures {
    private final RaftServer.Division division;
    private final BooleanSupplier hasStopped;

    /** @param hasStopped whether the member has failed or has been closed */
    RequestFailures(RaftServer.Division division, BooleanSupplier hasStopped) {
        this.division = division;
        this.hasStopped = hasStopped;
    }

    /** @param appended whether a command may have reached the log */
    SubmitException translate(Throwable cause, boolean appended) {
        String nodeId = division.getId().toString();
        String message = nodeId + ": " + cause.getMessage();
        if (appended) {
            return new SubmitException.OutcomeUnknown(message, cause);
        }
        if (cause instanceof WalStorageFullException) {
            return new SubmitException.StorageFull(message, cause);
        }
        if (hasStopped.getAsBoolean() || cause instanceof AlreadyClosedException) {
            return new SubmitException.NodeFailed(message, cause);
        }
        if (cause instanceof ResourceUnavailableException) {
            return new SubmitException.Overloaded(message, cause);
        }
        String leader = cause instanceof NotLeaderException notLeader && notLeader.getSuggestedLeader() != null
                ? notLeader.getSuggestedLeader().getId().toString()
                : TermAndRole.leaderId(division.getInfo());
        return new SubmitException.NotLeader(message, nodeId.equals(leader) ? null : leader, cause);
    }
}
