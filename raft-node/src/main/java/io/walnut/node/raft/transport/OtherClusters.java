package io.walnut.node.raft.transport;

import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.transport.wire.Warnings;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/** Refuses and logs the requests of nodes of another cluster. The usual reason is a mistake in the configuration. */
public final class OtherClusters implements PeerCall.Interceptor {
    private final String nodeId;
    private final RaftGroupId groupId;
    private final Warnings warnings = new Warnings(OtherClusters.class);

    public OtherClusters(String nodeId, RaftGroupId groupId) {
        this.nodeId = nodeId;
        this.groupId = groupId;
    }

    @Override
    public CompletableFuture<? extends MessageLite> intercept(PeerCall call, PeerCall.Handler next) {
        RaftRpcRequestProto header = switch (call.request()) {
            case AppendEntriesRequestProto entries -> entries.getServerRequest();
            case RequestVoteRequestProto vote -> vote.getServerRequest();
            default -> null; // follows one of the above, and Ratis refuses it
        };
        if (header == null || header.getRaftGroupId().getId().equals(groupId.toByteString())) {
            return next.handle(call);
        }
        String reason = "node=" + nodeId + ": refused a request of node " + call.from()
                + ", which belongs to another cluster; if it should be a member of this one, set the same cluster.id on both";
        warnings.warn(reason);
        return CompletableFuture.failedFuture(new IOException(reason));
    }
}
