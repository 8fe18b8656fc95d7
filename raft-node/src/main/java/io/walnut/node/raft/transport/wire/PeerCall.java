package io.walnut.node.raft.transport.wire;

import io.walnut.node.raft.entry.Entry;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/**
 * A request that another member has sent.
 *
 * @param from the id of the sender
 * @param connection a number that is the same for all requests of one connection
 * @param entries the entries of an append request, which travel beside the request. They are valid until the first handler returns
 */
public record PeerCall(String from, Lane lane, long connection, MessageLite request, List<Entry> entries) {
    public PeerCall(String from, Lane lane, long connection, MessageLite request) {
        this(from, lane, connection, request, List.of());
    }

    /** Returns the same call with entries that stay valid. */
    public PeerCall copy() {
        return new PeerCall(from, lane, connection, request, Entry.copies(entries));
    }

    /** Answers requests. May block. A failure is reported to the sender as a refusal, with its message. */
    @FunctionalInterface
    public interface Handler {
        CompletableFuture<? extends MessageLite> handle(PeerCall call);
    }

    /** Runs before a handler. It may call the handler at once or not at all. To call it later or in another thread, it must pass a {@link #copy}. */
    @FunctionalInterface
    public interface Interceptor {
        CompletableFuture<? extends MessageLite> intercept(PeerCall call, Handler next);
    }
}
