package io.walnut.node.http;

import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpRequest;
import io.walnut.node.http.api.Request;
import io.walnut.node.net.GatedConnection;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A request of Netty, as the API sees it. */
record ApiRequest(HttpRequest request, String target, GatedConnection socket, Channel channel) implements Request {
    @Override
    public String method() {
        return request.method().name();
    }

    @Override
    public @Nullable String header(String name) {
        return request.headers().get(name);
    }

    @Override
    public Caller caller() throws AccessRefusedException {
        return socket.identify(header("Authorization"));
    }

    @Override
    public String address() {
        return socket.address();
    }

    @Override
    public String refused(String call, AccessRefusedException reason) {
        return socket.refused(call, reason);
    }

    @Override
    public CompletableFuture<?> closed() {
        CompletableFuture<Boolean> closed = new CompletableFuture<>();
        var _ = channel.closeFuture().addListener(_ -> closed.complete(true));
        return closed;
    }
}
