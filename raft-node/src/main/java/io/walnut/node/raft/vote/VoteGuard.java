package io.walnut.node.raft.vote;

import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/**
 * Intercepts the other members' requests. While this member has no vote, refuses requests to vote or to become the leader. Passes
 * the {@link LeaderFields} of a leader's request to the {@link LostEntryDetector}.
 *
 * <p>In a {@linkplain GroupKind#PROMOTED promoted} group, also refuses votes to candidates with an empty log. Such a group begins with
 * acknowledged records on one member only, and Raft alone would let the others elect a leader without them.
 */
public final class VoteGuard implements PeerCall.Interceptor {
    private final LostEntryDetector promises;
    private final GroupKind kind;

    public VoteGuard(LostEntryDetector promises, GroupKind kind) {
        this.promises = promises;
        this.kind = kind;
    }

    @Override
    public CompletableFuture<? extends MessageLite> intercept(PeerCall call, PeerCall.Handler next) {
        switch (call.request()) {
            case RequestVoteRequestProto _, StartLeaderElectionRequestProto _
            when promises.whyNoVote().isPresent() -> {
                return CompletableFuture.failedFuture(
                        new IOException(promises.problem().orElse("no vote")));
            }
            case RequestVoteRequestProto vote
            when kind == GroupKind.PROMOTED && vote.getCandidateLastEntry().getTerm() <= 0 -> {
                return CompletableFuture.failedFuture(new IOException("the candidate lacks the promoted records"));
            }
            case AppendEntriesRequestProto request
            when promises.listensTo(request.getLeaderTerm()) ->
                LeaderFields.of(request).ifPresent(note -> promises.heard(request.getLeaderTerm(), note));
            default -> {}
        }
        return next.handle(call);
    }
}
