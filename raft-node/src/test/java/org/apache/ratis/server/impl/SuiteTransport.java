package org.apache.ratis.server.impl;

import io.walnut.node.raft.transport.Roster;
import io.walnut.node.raft.transport.WalnutRpc;
import io.walnut.node.raft.transport.wire.PeerVersions;
import io.walnut.node.security.AccessControl;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.InstantSource;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.rpc.SupportedRpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.util.NetUtils;
import org.jspecify.annotations.Nullable;

/**
 * Puts our transport and appender between the servers of Ratis's own test suites. Each server keeps Ratis's gRPC port for the
 * suites' clients, and gets a second port for the other servers.
 */
public final class SuiteTransport implements ServerFactory {
    /** {@code ours} or {@code stock}. If unset, our log gets our transport, and Ratis's log gets Ratis's. Ours needs our log. */
    static final String PROPERTY = "walnut.ratis.transport";

    private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
    /** By gRPC port, so that a restarted server gets the same one. */
    private static final Map<Integer, Integer> PEER_PORTS = new ConcurrentHashMap<>();

    private final ServerFactory grpc;
    private volatile @Nullable ServerFactory ours;

    private SuiteTransport(ServerFactory grpc) {
        this.grpc = grpc;
    }

    /** Called by {@link ServerFactory#cast}, which {@link SuiteLog} has rewritten. */
    public static ServerFactory wrap(ServerFactory factory) {
        if (factory.getRpcType() != SupportedRpcType.GRPC) {
            throw new IllegalStateException("found a suite for " + factory.getRpcType()
                    + ", expected one for gRPC; run its WithGrpc variant, or set -D" + PROPERTY + "=stock");
        }
        return new SuiteTransport(factory);
    }

    private static int peerPort(int grpcPort) {
        return PEER_PORTS.computeIfAbsent(grpcPort, _ -> NetUtils.getFreePort());
    }

    private static RaftPeer atPeerPort(RaftPeer peer) {
        int port = peerPort(NetUtils.createSocketAddr(peer.getAddress()).getPort());
        return RaftPeer.newBuilder(peer)
                .setAddress(LOOPBACK.getHostAddress() + ":" + port)
                .build();
    }

    @Override
    public RpcType getRpcType() {
        return grpc.getRpcType();
    }

    @Override
    public RaftServerRpc newRaftServerRpc(RaftServer server) {
        // As in RaftKeys: our transport syncs what was appended in its own thread.
        RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(server.getProperties(), false);
        var setup = new WalnutRpc.Setup(
                new InetSocketAddress(LOOPBACK, peerPort(GrpcConfigKeys.Server.port(server.getProperties()))),
                AccessControl.plaintext("suite"),
                new PeerVersions(() -> 1),
                List.of(new SuiteInjections(server)),
                Roster.NONE,
                0,
                InstantSource.system());
        ServerFactory factory = new WalnutRpc().newFactory(setup.parameters());
        ours = factory;
        return new Both(grpc.newRaftServerRpc(server), factory.newRaftServerRpc(server));
    }

    @Override
    public LogAppender newLogAppender(RaftServer.Division server, LeaderState state, FollowerInfo follower) {
        return Objects.requireNonNull(ours).newLogAppender(server, state, follower);
    }

    /** The gRPC side never learns the address of another server, so it cannot send anything there. */
    private record Both(RaftServerRpc clients, RaftServerRpc peers) implements RaftServerRpc {
        @Override
        public void start() throws IOException {
            peers.start();
            clients.start();
        }

        @Override
        public RpcType getRpcType() {
            return clients.getRpcType();
        }

        @Override
        public InetSocketAddress getInetSocketAddress() {
            return clients.getInetSocketAddress();
        }

        @Override
        public InetSocketAddress getClientServerAddress() {
            return clients.getClientServerAddress();
        }

        @Override
        public InetSocketAddress getAdminServerAddress() {
            return clients.getAdminServerAddress();
        }

        @Override
        public void addRaftPeers(Collection<RaftPeer> added) {
            peers.addRaftPeers(added.stream().map(SuiteTransport::atPeerPort).toList());
        }

        @Override
        public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
            return peers.requestVote(request);
        }

        @Override
        public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request) throws IOException {
            return peers.appendEntries(request);
        }

        @Override
        public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request) throws IOException {
            return peers.installSnapshot(request);
        }

        @Override
        public StartLeaderElectionReplyProto startLeaderElection(StartLeaderElectionRequestProto request)
                throws IOException {
            return peers.startLeaderElection(request);
        }

        @Override
        public void handleException(RaftPeerId peer, Exception failure, boolean reconnect) {
            peers.handleException(peer, failure, reconnect);
        }

        @Override
        public void notifyNotLeader(RaftGroupId group) {
            peers.notifyNotLeader(group);
            clients.notifyNotLeader(group);
        }

        @Override
        public void close() throws IOException {
            try (clients) {
                peers.close();
            }
        }
    }
}
