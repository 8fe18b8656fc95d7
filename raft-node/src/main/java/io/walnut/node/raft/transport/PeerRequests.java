package io.walnut.node.raft.transport;

import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.client.impl.ClientProtoUtils;
import org.apache.ratis.proto.RaftProtos.ClientMessageEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftClientRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.BytesValue;

/** Requests between members that Raft does not have. Each travels in Ratis's envelope for clients: a name, a newline, and the bytes. */
public final class PeerRequests {
    static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final int MAX_RUNNING = 16;

    /** Answers requests of one name, several at a time. May block. The sender gets the message of an exception. */
    @FunctionalInterface
    public interface Handler {
        ByteString answer(String from, ByteString request) throws IOException;
    }

    private PeerRequests() {}

    /** Sends a request. Code that depends on the future must not block. */
    public static CompletableFuture<ByteString> call(
            RaftServer.Division self, String to, String name, ByteString bytes) {
        return call(self, to, Lane.BULK, name, bytes);
    }

    static CompletableFuture<ByteString> call(
            RaftServer.Division self, String to, Lane lane, String name, ByteString bytes) {
        if (!(self.getRaftServer().getServerRpc() instanceof PeerTransport transport)) {
            return CompletableFuture.failedFuture(new IOException("this node has no peer port"));
        }
        RaftPeerId peer = RaftPeerId.valueOf(to);
        var request = RaftClientRequestProto.newBuilder()
                .setRpcRequest(ClientProtoUtils.toRaftRpcRequestProtoBuilder(self.getMemberId(), peer))
                .setMessage(ClientMessageEntryProto.newBuilder()
                        .setContent(prefix(name).concat(bytes)))
                .build();
        return transport.call(peer, lane, request, BytesValue.class).thenApply(BytesValue::getValue);
    }

    /** An interceptor that the requests of Raft itself need not pass. */
    interface Server extends PeerCall.Interceptor {}

    /** Returns an interceptor that answers the requests of this name. Its threads end when they are idle. */
    public static PeerCall.Interceptor serve(String name, Handler handler) {
        ByteString prefix = prefix(name);
        var threads = new ThreadPoolExecutor(
                MAX_RUNNING,
                MAX_RUNNING,
                2,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(MAX_RUNNING),
                Thread.ofPlatform().daemon().name("peer-" + name).factory(),
                (_, _) -> {
                    throw new IllegalStateException("too many requests at once; try again later");
                });
        threads.allowCoreThreadTimeOut(true);
        return (Server) (call, next) -> {
            if (!(call.request() instanceof RaftClientRequestProto request)
                    || !request.getMessage().getContent().startsWith(prefix)) {
                return next.handle(call);
            }
            ByteString bytes = request.getMessage().getContent().substring(prefix.size());
            return CompletableFuture.supplyAsync(
                    () -> {
                        try {
                            return BytesValue.of(handler.answer(call.from(), bytes));
                        } catch (IOException e) {
                            throw new CompletionException(e);
                        }
                    },
                    threads);
        };
    }

    private static ByteString prefix(String name) {
        return ByteString.copyFromUtf8(name + "\n");
    }
}
