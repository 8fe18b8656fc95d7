package io.walnut.node.raft.transport.wire;

import java.util.concurrent.CompletableFuture;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/**
 * A request that another member has sent.
 *
 * @param from the id of the sender
 * @param connection a number that is the same for all requests of one connection
 */
public record PeerCall(String from, Lane lane, long connection, MessageLite request) {
    /** Answers requests. May block. A failure is reported to the sender as a refusal, with its message. */
    @FunctionalInterface
    public interface Handler {
        CompletableFuture<? extends MessageLite> handle(PeerCall call);
    }

    /** Stands in front of a handler, which it may call in any thread, later, or never. */
    @FunctionalInterface
    public interface Interceptor {
        CompletableFuture<? extends MessageLite> intercept(PeerCall call, Handler next);
    }
}
