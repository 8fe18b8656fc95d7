package io.walnut.node.raft.members;

import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.VotingRule;
import io.walnut.node.security.AccessControl;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/**
 * With TLS, refuses the connections and requests of nodes that are neither known members nor the leader, with the exception that
 * {@link VotingRule#admitUnknownNode} makes for a node whose join this member has missed. Thread-safe.
 */
final class UnknownPeerFilter implements PeerCall.Interceptor {
    private final MemberView view;
    private final AccessControl access;

    UnknownPeerFilter(MemberView view, AccessControl access) {
        this.view = view;
        this.access = access;
    }

    /** Whether a node that is not known as a member may connect. */
    boolean mayConnect(String id) {
        Optional<String> leader = view.leader();
        // Its requests are checked one by one, so assume the best about them here.
        return leader.equals(Optional.of(id)) || admits(leader.isPresent(), true, hasHistory());
    }

    private boolean hasHistory() {
        MemberList own = view.own();
        return own.index() >= 0 && !own.history().isEmpty();
    }

    @Override
    public CompletableFuture<? extends MessageLite> intercept(PeerCall call, PeerCall.Handler next) {
        if (!access.usesTls() || isAllowed(call)) {
            return next.handle(call);
        }
        return CompletableFuture.failedFuture(
                new IOException(access.refused("", "a request (peer port)", access.notAMember(call.from()))));
    }

    private boolean isAllowed(PeerCall call) {
        Optional<String> leader = view.leader();
        if (leader.equals(Optional.of(call.from())) || view.contacts().contains(call.from())) {
            return true;
        }
        RaftRpcRequestProto header = switch (call.request()) {
            case RequestVoteRequestProto vote -> vote.getServerRequest();
            case AppendEntriesRequestProto entries -> entries.getServerRequest();
            default -> null;
        };
        return admits(leader.isPresent(), header != null, header != null && namesHistory(header));
    }

    private static boolean admits(boolean hasLeader, boolean electionRequest, boolean sameHistory) {
        return VotingRule.admitUnknownNode(hasLeader, electionRequest, sameHistory)
                        .effect()
                == VotingRule.Effect.CONTINUE;
    }

    private boolean namesHistory(RaftRpcRequestProto header) {
        return hasHistory()
                && SenderFields.of(header).history().equals(view.own().history());
    }
}
