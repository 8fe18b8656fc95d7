package io.walnut.node.raft.transport;

import io.walnut.node.raft.log.LeaderRequest;
import io.walnut.node.raft.snapshot.UnfinishedTransfers;
import io.walnut.node.raft.vote.EmptyCandidates;
import io.walnut.node.raft.vote.GroupKind;
import io.walnut.node.raft.vote.PromiseKeeper;
import io.walnut.node.raft.vote.VoteGuard;
import java.nio.file.Path;
import java.util.List;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.thirdparty.io.grpc.ServerInterceptor;

/** Configures the services that this member offers to the others, which are Ratis's own behind our interceptors. */
public final class PeerServices {
    private PeerServices() {}

    /**
     * Returns the parameters for Ratis's server. Also configures the connections that this process opens to other members.
     *
     * @param nodeId the id of this member
     * @param peerCalls further interceptors, outermost first
     * @param incoming where Ratis receives snapshots
     */
    public static Parameters parameters(
            String nodeId,
            RaftGroupId groupId,
            List<ServerInterceptor> peerCalls,
            Path incoming,
            UnreadyLeader unready,
            PromiseKeeper promises) {
        Parameters parameters = new Parameters();
        PeerChannels.configure();
        GrpcConfigKeys.Server.setServicesCustomizer(parameters, (builder, _) -> {
            // The interceptor that is added last is called first. LeaderRequest must run in the thread that appends the
            // entries.
            builder.intercept(LeaderRequest.INTERCEPTOR);
            builder.intercept(unready);
            builder.intercept(new VoteGuard(promises));
            if (GroupKind.of(groupId.getUuid()) == GroupKind.PROMOTED) {
                builder.intercept(new EmptyCandidates());
            }
            builder.intercept(new OtherClusters(nodeId, groupId));
            builder.intercept(new UnfinishedTransfers(incoming));
            peerCalls.reversed().forEach(builder::intercept);
            PeerChannels.serve(builder);
            return builder;
        });
        return parameters;
    }
}
