package io.walnut.node.raft;

import io.walnut.node.raft.transport.PeerRequests;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.security.AccessControl;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/** Asks the other members which access file they have. Those that are down, or too old to answer, are left out. */
final class AccessFilePoll {
    static final Duration EVERY = Duration.ofSeconds(3);
    private static final String REQUEST = "access-fingerprint";

    private AccessFilePoll() {}

    static PeerCall.Interceptor answers(AccessControl guard) {
        return PeerRequests.serve(
                REQUEST, (_, _) -> ByteString.copyFromUtf8(guard.copies().own()));
    }

    /** Begins a round, and does not wait for it. */
    static void ask(RaftServer.Division division, AccessControl guard) {
        if (!guard.usesTls() || division.getInfo().getLeaderId() == null) {
            return;
        }
        var members = division.getRaftConf().getCurrentPeers();
        Map<String, String> answers = new ConcurrentHashMap<>();
        var calls = members.stream()
                .filter(peer -> !peer.getId().equals(division.getId()))
                .map(peer -> peer.getId().toString())
                .map(id -> PeerRequests.call(division, id, REQUEST, ByteString.EMPTY)
                        .thenAccept(answer -> answers.put(id, answer.toStringUtf8())))
                .toArray(CompletableFuture<?>[]::new);
        var _ = CompletableFuture.allOf(calls)
                .orTimeout(EVERY.toMillis(), TimeUnit.MILLISECONDS)
                .whenCompleteAsync(
                        (_, _) -> guard.copies().compare(Map.copyOf(answers), members.size()),
                        Thread::startVirtualThread);
    }
}
