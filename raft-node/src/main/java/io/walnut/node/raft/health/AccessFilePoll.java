package io.walnut.node.raft.health;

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

/** Asks the other members which access file they have. Members that are down or run an older version are left out. */
public final class AccessFilePoll {
    public static final Duration EVERY = Duration.ofSeconds(3);
    private static final String REQUEST = "access-fingerprint";

    private AccessFilePoll() {}

    public static PeerCall.Interceptor answers(AccessControl access) {
        return PeerRequests.serve(
                REQUEST, (_, _) -> ByteString.copyFromUtf8(access.copies().own()));
    }

    /** Begins a round, and does not wait for it. */
    public static void ask(RaftServer.Division division, AccessControl access) {
        if (!access.usesTls() || division.getInfo().getLeaderId() == null) {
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
                        (_, _) -> access.copies().compare(Map.copyOf(answers), members.size()),
                        Thread::startVirtualThread);
    }
}
