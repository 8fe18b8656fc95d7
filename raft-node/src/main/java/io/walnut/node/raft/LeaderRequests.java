package io.walnut.node.raft;

import io.walnut.node.raft.transport.PeerRequests;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;

/** Carries requests from a follower to the leader over the peer port. Their bytes mean nothing to Raft. Thread-safe. */
public final class LeaderRequests {
    private static final String REQUEST = "forward";

    private volatile @Nullable Responder responder;

    /** Answers requests, several at a time. May block. The sender gets the message of an exception. */
    @FunctionalInterface
    public interface Responder {
        byte[] answer(byte[] request) throws IOException;
    }

    /** Returns the options of a member that answers these requests. */
    public RaftOptions servedBy(RaftOptions options) {
        PeerCall.Interceptor answers = PeerRequests.serve(REQUEST, (_, request) -> {
            Responder current = responder;
            if (current == null) {
                throw new IOException("it is starting");
            }
            return ByteString.copyFrom(current.answer(request.toByteArray()));
        });
        return options.withPeerCalls(
                Stream.concat(options.peerCalls().stream(), Stream.of(answers)).toList());
    }

    public void answerWith(Responder responder) {
        this.responder = responder;
    }

    /** Sends a request. The future fails after the timeout of the transport. Code that depends on it must not block. */
    public CompletableFuture<byte[]> send(RaftGroupNode self, String leader, byte[] request) {
        return PeerRequests.call(self.division(), leader, REQUEST, ByteString.copyFrom(request))
                .thenApply(ByteString::toByteArray);
    }
}
