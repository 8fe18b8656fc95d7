package org.apache.ratis.server.impl;

import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.ratis.grpc.metrics.GrpcServerMetrics;
import org.apache.ratis.grpc.server.GrpcServicesImpl;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.apache.ratis.util.ProtoUtils;

/**
 * Runs the code with which Ratis's suites delay and block requests, at the points that our transport bypasses. That code sleeps. It
 * must not hold up the requests of other senders, so it never runs in the loop that all data connections share.
 */
final class SuiteInjections implements PeerCall.Interceptor {
    /** At most one thread for each connection. */
    private static final Executor THREADS = Executors.newCachedThreadPool(
            Thread.ofPlatform().daemon().name("suite-injection").factory());

    private final RaftServer server;
    /** For each data connection, completes when its newest request has been passed on. */
    private final Map<Long, CompletableFuture<?>> newest = new ConcurrentHashMap<>();

    SuiteInjections(RaftServer server) {
        this.server = server;
    }

    @Override
    @SuppressWarnings("FutureReturnValueIgnored") // nested on purpose: the next request must not wait for the answer
    public CompletableFuture<? extends MessageLite> intercept(PeerCall call, PeerCall.Handler next) {
        if (call.lane() == Lane.CONTROL) {
            return pass(call, next); // the connection has a thread of its own
        }
        PeerCall later = call.copy();
        var passed = newest.getOrDefault(call.connection(), CompletableFuture.completedFuture(call))
                .handleAsync((_, _) -> pass(later, next), THREADS);
        var _ = newest.put(call.connection(), passed);
        return passed.thenCompose(answer -> answer);
    }

    private CompletableFuture<MessageLite> pass(PeerCall call, PeerCall.Handler next) {
        RaftPeerId from = RaftPeerId.valueOf(call.from());
        boolean delayed =
                CodeInjectionForTesting.execute(GrpcServicesImpl.GRPC_SEND_SERVER_REQUEST, from, null, call.request());
        if (delayed && call.lane() == Lane.CONTROL && call.request() instanceof AppendEntriesRequestProto) {
            // testEnforceLeader needs the delay to add to the time between heartbeats, as it does in Ratis's appender.
            LockSupport.parkNanos(
                    RaftServerConfigKeys.Rpc.timeoutMin(server.getProperties()).toLong(TimeUnit.NANOSECONDS) / 2);
        }
        if (call.lane() == Lane.DATA && call.request() instanceof AppendEntriesRequestProto request) {
            TermIndex previous = request.hasPreviousLog() ? TermIndex.valueOf(request.getPreviousLog()) : null;
            CodeInjectionForTesting.execute(RaftServerImpl.APPEND_ENTRIES, server.getId(), from, previous, request);
            CodeInjectionForTesting.execute(RaftServerImpl.LOG_SYNC, server.getId(), null);
        }
        if (call.request() instanceof InstallSnapshotRequestProto part
                && part.getSnapshotChunk().getDone()) {
            // TestRaftSnapshotWithGrpc reads the counter of Ratis's appender.
            RaftGroupId group = ProtoUtils.toRaftGroupId(part.getServerRequest().getRaftGroupId());
            new GrpcServerMetrics(RaftGroupMemberId.valueOf(from, group).toString()).onInstallSnapshot();
        }
        return next.handle(call).thenApply(MessageLite.class::cast);
    }
}
