package io.walnut.node.raft.transport;

import io.walnut.node.net.RateLimitedWarnings;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftClientRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.ReadIndexRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.jspecify.annotations.Nullable;

/** Refuses and logs the requests of nodes of another cluster, usually a mistake in the configuration, and those with a false sender. */
public final class OtherClusters implements PeerCall.Interceptor {
    private final String nodeId;
    private final RaftGroupId groupId;
    private final @Nullable RaftGroupId oldGroup;
    private final RateLimitedWarnings warnings = new RateLimitedWarnings(OtherClusters.class);

    public OtherClusters(String nodeId, RaftGroupId groupId) {
        this(nodeId, groupId, null);
    }

    /** @param oldGroup the Raft group whose standby this node was before a takeover, or null */
    public OtherClusters(String nodeId, RaftGroupId groupId, @Nullable UUID oldGroup) {
        this.oldGroup = oldGroup == null ? null : RaftGroupId.valueOf(oldGroup);
        this.nodeId = nodeId;
        this.groupId = groupId;
    }

    @Override
    public CompletableFuture<? extends MessageLite> intercept(PeerCall call, PeerCall.Handler next) {
        RaftRpcRequestProto header = switch (call.request()) {
            case AppendEntriesRequestProto entries -> entries.getServerRequest();
            case RequestVoteRequestProto vote -> vote.getServerRequest();
            case InstallSnapshotRequestProto part -> part.getServerRequest();
            case StartLeaderElectionRequestProto start -> start.getServerRequest();
            case ReadIndexRequestProto read -> read.getServerRequest();
            case RaftClientRequestProto own -> own.getRpcRequest();
            default -> null; // not a request, and refused later
        };
        if (header != null && !header.getRequestorId().toStringUtf8().equals(call.from())) {
            return refuse(call, "speaks in the name of another node");
        }
        if (header == null || header.getRaftGroupId().getId().equals(groupId.toByteString())) {
            return next.handle(call);
        }
        if (oldGroup != null && header.getRaftGroupId().getId().equals(oldGroup.toByteString())) {
            return refuse(
                    call,
                    "belongs to the cluster from which " + nodeId + " has taken over; stop the members of that cluster."
                            + " They can join the new one only with empty data directories");
        }
        return refuse(
                call,
                "belongs to another cluster; if it should be a member of this one, set the same cluster.id on both");
    }

    private CompletableFuture<MessageLite> refuse(PeerCall call, String why) {
        String reason = "node=" + nodeId + ": refused a request of node " + call.from() + ", which " + why;
        warnings.warn(reason);
        return CompletableFuture.failedFuture(new IOException(reason));
    }
}
