package io.walnut.node.raft.transport;

import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.transport.wire.PeerVersions;
import io.walnut.node.security.AccessControl;
import java.net.InetSocketAddress;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.jspecify.annotations.Nullable;

/** Our transport between members (ADR 26). Public because Ratis creates it by reflection, from the name in {@code raft.rpc.type}. */
public final class WalnutRpc implements RpcType {
    private static final String SETUP = "walnut.transport";

    /**
     * What a transport needs beyond Ratis's configuration.
     *
     * @param address where the peer port listens
     * @param interceptors for the requests of other members, outermost first
     * @param snapshotBytesPerSecond the limit for sending snapshots, to all followers together; 0 for no limit
     * @param clock the time of day, with which a leader compares that of its followers
     */
    public record Setup(
            InetSocketAddress address,
            AccessControl access,
            PeerVersions versions,
            List<PeerCall.Interceptor> interceptors,
            Roster roster,
            long snapshotBytesPerSecond,
            InstantSource clock) {
        /** Returns the parameters for Ratis's server. */
        public Parameters parameters() {
            Parameters parameters = new Parameters();
            parameters.put(SETUP, this, Setup.class);
            return parameters;
        }
    }

    @Override
    public String name() {
        return WalnutRpc.class.getName();
    }

    @Override
    public ServerFactory newFactory(Parameters parameters) {
        return new Factory(parameters.getNonNull(SETUP, Setup.class));
    }

    /** There is one per server. */
    private static final class Factory implements ServerFactory {
        private final Setup setup;
        private volatile @Nullable PeerTransport transport;

        Factory(Setup setup) {
            this.setup = setup;
        }

        @Override
        public RpcType getRpcType() {
            return new WalnutRpc();
        }

        @Override
        public RaftServerRpc newRaftServerRpc(RaftServer server) {
            PeerTransport created = new PeerTransport(server, setup);
            transport = created;
            return created;
        }

        @Override
        public LogAppender newLogAppender(RaftServer.Division server, LeaderState state, FollowerInfo follower) {
            return new FollowerAppender(server, state, follower, Objects.requireNonNull(transport));
        }
    }
}
