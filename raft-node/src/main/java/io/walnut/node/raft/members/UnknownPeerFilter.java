package io.walnut.node.raft.members;

import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.security.AccessControl;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/**
 * With TLS, lets a member that has missed a join elect and follow the new member. A majority that needs both would otherwise have
 * no leader.
 *
 * <p>While this member has no leader, an unknown node with a valid certificate may connect. It may only ask for a vote or send a
 * heartbeat, and must name the random id of this group's history, which it has if it was ever a member. Raft then judges its term
 * and its log. Once it leads, it may send everything. Thread-safe.
 */
final class UnknownPeerFilter implements PeerCall.Interceptor {
    private final MemberView view;
    private final AccessControl guard;

    UnknownPeerFilter(MemberView view, AccessControl guard) {
        this.view = view;
        this.guard = guard;
    }

    /** Whether a node that is not known as a member may connect. */
    boolean mayConnect(String id) {
        return view.leader().map(id::equals).orElseGet(this::hasHistory);
    }

    private boolean hasHistory() {
        MemberList own = view.own();
        return own.index() >= 0 && !own.history().isEmpty();
    }

    @Override
    public CompletableFuture<? extends MessageLite> intercept(PeerCall call, PeerCall.Handler next) {
        if (!guard.usesTls() || isAllowed(call)) {
            return next.handle(call);
        }
        return CompletableFuture.failedFuture(
                new IOException(guard.refused("", "a request (peer port)", guard.notAMember(call.from()))));
    }

    private boolean isAllowed(PeerCall call) {
        Optional<String> leader = view.leader();
        if (leader.equals(Optional.of(call.from())) || view.contacts().contains(call.from())) {
            return true;
        }
        return leader.isEmpty()
                && switch (call.request()) {
                    case RequestVoteRequestProto vote -> namesHistory(vote.getServerRequest());
                    case AppendEntriesRequestProto entries -> namesHistory(entries.getServerRequest());
                    default -> false;
                };
    }

    private boolean namesHistory(RaftRpcRequestProto header) {
        return hasHistory()
                && SenderFields.of(header).history().equals(view.own().history());
    }
}
