package io.walnut.node.raft.transport;

import io.walnut.node.net.ConnectionGate;
import io.walnut.node.raft.entry.Entry;
import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.Loop;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.transport.wire.PeerLink;
import io.walnut.node.raft.transport.wire.PeerPort;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.apache.ratis.client.impl.ClientProtoUtils;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftClientRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.ReadIndexReplyProto;
import org.apache.ratis.proto.RaftProtos.ReadIndexRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.util.IOUtils;
import org.apache.ratis.util.TimeDuration;
import org.jspecify.annotations.Nullable;

/** The connections of one member, and their threads. Thread-safe. */
final class PeerTransport implements RaftServerRpc {
    /** The timeout of a request grows by a millisecond for this many bytes, so that large requests succeed on a slow network. */
    private static final int BYTES_PER_MILLI = 256;
    /** The last part of a snapshot is answered when all of it is durable. */
    private static final Duration INSTALLATION = Duration.ofMinutes(1);

    /** Sends heartbeats and serves the control connections. Never waits. */
    final Loop control;

    final SendingLoops sending;
    /** Reads a follower's entries, syncs them and answers. */
    private final Loop storing;

    private final FollowerSyncs syncs = new FollowerSyncs();
    /** Sends {@link PeerRequests}. */
    private final Loop asking = new Loop("peer-ask");

    final ReadConfirmations reads = new ReadConfirmations();
    final SnapshotThrottle snapshotThrottle;

    private final RaftServer server;
    final WalnutRpc.Setup setup;
    private final ConnectionGate gate;
    private final Duration timeout;
    /** At most one task for each link. */
    private final ExecutorService blocking;

    private final Map<RaftPeerId, String> addresses = new ConcurrentHashMap<>();
    private final Map<Route, PeerLink> links = new ConcurrentHashMap<>();
    private volatile @Nullable PeerPort port;

    /** See {@link Successors#refuseLeadershipWhile}. */
    volatile BooleanSupplier refusesLeadership = () -> false;

    private record Route(RaftPeerId to, Lane lane) {}

    PeerTransport(RaftServer server, WalnutRpc.Setup setup) {
        this.server = server;
        this.setup = setup;
        this.snapshotThrottle = new SnapshotThrottle(setup.snapshotBytesPerSecond(), System::nanoTime);
        this.gate = PeerPort.newGate(setup.access());
        this.timeout = Duration.ofMillis(
                RaftServerConfigKeys.Rpc.requestTimeout(server.getProperties()).toLong(TimeUnit.MILLISECONDS));
        this.control = new Loop("peer-control");
        this.sending = new SendingLoops();
        this.storing = new Loop("peer-store");
        this.blocking = Executors.newCachedThreadPool(
                Thread.ofPlatform().daemon().name("peer-connect").factory());
    }

    @Override
    public void start() throws IOException {
        PeerService service = new PeerService(server, storing, syncs, reads, setup.roster());
        PeerCall.Handler last =
                call -> call.request() instanceof StartLeaderElectionRequestProto && refusesLeadership.getAsBoolean()
                        ? CompletableFuture.failedFuture(cannotLead())
                        : service.handle(call);
        PeerCall.Handler ofAll = chain(setup.interceptors(), last);
        PeerCall.Handler ofRaft = chain(
                setup.interceptors().stream()
                        .filter(each -> !(each instanceof PeerRequests.Server))
                        .toList(),
                last);
        port = new PeerPort(
                server.getId().toString(),
                gate,
                setup.versions(),
                setup.address(),
                control,
                storing,
                call -> (call.request() instanceof RaftClientRequestProto ? ofAll : ofRaft).handle(call),
                new LeaderLossThread(server, this)::disconnected);
    }

    private static PeerCall.Handler chain(List<PeerCall.Interceptor> interceptors, PeerCall.Handler last) {
        PeerCall.Handler handler = last;
        for (PeerCall.Interceptor interceptor : interceptors.reversed()) {
            PeerCall.Handler next = handler;
            handler = call -> interceptor.intercept(call, next);
        }
        return handler;
    }

    /** Sends a request. The future completes in the loop of the lane. */
    <R extends MessageLite> CompletableFuture<R> call(RaftPeerId to, Lane lane, MessageLite request, Class<R> type) {
        return call(to, lane, request, List.of(), type);
    }

    <R extends MessageLite> CompletableFuture<R> call(
            RaftPeerId to, Lane lane, MessageLite request, List<Entry> entries, Class<R> type) {
        return links.computeIfAbsent(new Route(to, lane), this::newLink)
                .call(
                        setup.roster().withSenderFields(request),
                        entries,
                        type,
                        timeoutFor(request).plusMillis(Entry.size(entries) / BYTES_PER_MILLI));
    }

    /** Returns the version of the state that a follower must support. */
    int stateVersion() {
        return setup.versions().stateVersion().getAsInt();
    }

    private Duration timeoutFor(MessageLite request) {
        if (request instanceof RaftClientRequestProto) {
            return PeerRequests.TIMEOUT;
        }
        return request instanceof InstallSnapshotRequestProto part
                        && part.getSnapshotChunk().getDone()
                ? INSTALLATION
                : timeout.plusMillis(request.getSerializedSize() / BYTES_PER_MILLI);
    }

    private PeerLink newLink(Route route) {
        return new PeerLink(
                switch (route.lane) {
                    case DATA -> sending.of(route.to);
                    case BULK, SNAPSHOT -> asking;
                    case CONTROL -> control;
                },
                gate,
                setup.versions(),
                blocking,
                route.lane,
                server.getId().toString(),
                route.to.toString(),
                () -> {
                    String address = Objects.requireNonNull(
                            setup.roster().address(route.to.toString()).orElse(addresses.get(route.to)),
                            () -> "no address of " + route.to);
                    int colon = address.lastIndexOf(':');
                    return new InetSocketAddress(
                            address.substring(0, colon), Integer.parseInt(address.substring(colon + 1)));
                });
    }

    private <R extends MessageLite> R await(RaftRpcRequestProto header, Lane lane, MessageLite request, Class<R> type)
            throws IOException {
        RaftPeerId to = RaftPeerId.valueOf(header.getReplyId());
        // The link ends the call earlier, unless this transport is closed meanwhile.
        return IOUtils.getFromFuture(
                call(to, lane, request, type),
                () -> "a call to " + to,
                TimeDuration.valueOf(2 * timeoutFor(request).toMillis(), TimeUnit.MILLISECONDS));
    }

    @Override
    public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
        if (refusesLeadership.getAsBoolean()) {
            throw cannotLead();
        }
        setup.roster().requireCandidacy();
        return setup.roster()
                .forCounting(await(request.getServerRequest(), Lane.CONTROL, request, RequestVoteReplyProto.class));
    }

    private IOException cannotLead() {
        return new IOException(
                "node " + server.getId() + " does not stand for election while its disk does not answer");
    }

    @Override
    public StartLeaderElectionReplyProto startLeaderElection(StartLeaderElectionRequestProto request)
            throws IOException {
        return await(request.getServerRequest(), Lane.CONTROL, request, StartLeaderElectionReplyProto.class);
    }

    @Override
    public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request) throws IOException {
        return await(request.getServerRequest(), Lane.DATA, request, AppendEntriesReplyProto.class);
    }

    @Override
    public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request) throws IOException {
        return await(request.getServerRequest(), Lane.DATA, request, InstallSnapshotReplyProto.class);
    }

    /** Asks a leader for {@link ReadConfirmations#confirm}. */
    CompletableFuture<Long> readIndex(RaftServer.Division asking, RaftPeerId leader) {
        var request = ReadIndexRequestProto.newBuilder()
                .setServerRequest(ClientProtoUtils.toRaftRpcRequestProtoBuilder(asking.getMemberId(), leader))
                .build();
        return call(leader, Lane.CONTROL, request, ReadIndexReplyProto.class)
                .thenApply(ReadIndexReplyProto::getReadIndex);
    }

    void disconnect(RaftPeerId peer) {
        for (Lane lane : Lane.values()) {
            Optional.ofNullable(links.remove(new Route(peer, lane))).ifPresent(PeerLink::close);
        }
    }

    /** These addresses count only for nodes that the {@link Roster} does not know. */
    @Override
    public void addRaftPeers(Collection<RaftPeer> peers) {
        peers.forEach(peer -> addresses.putIfAbsent(peer.getId(), peer.getAddress()));
    }

    @Override
    public void notifyNotLeader(RaftGroupId group) {
        control.execute(reads::check);
    }

    @Override
    public void handleException(RaftPeerId peer, Exception failure, boolean reconnect) {
        // Nothing to do: the next call connects again.
    }

    @Override
    public RpcType getRpcType() {
        return new WalnutRpc();
    }

    @Override
    public InetSocketAddress getInetSocketAddress() {
        return setup.address();
    }

    @Override
    public void close() {
        PeerPort open = port;
        if (open != null) {
            open.close();
        }
        blocking.shutdown();
        control.close(); // first, because it hands sockets to the storing loop
        sending.close();
        storing.close();
        syncs.close();
        asking.close();
    }
}
