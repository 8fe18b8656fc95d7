package io.walnut.node.grpc;

import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.Status;
import io.walnut.node.grpc.admin.RecoveryService;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.RequestMemory;
import io.walnut.protocol.v1.ErrorDetail;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.NullUnmarked;

/** Calls the gRPC handlers for logs and topics in the caller's thread. */
@NullUnmarked
public final class SocketlessServer {
    private final NodeService service;
    private final Map<String, ServerMethodDefinition<?, ?>> methods = new HashMap<>();

    /** The response is null unless the status is OK. */
    public record Answer(Object response, Status status, Metadata trailers) {
        /** Returns null unless a node has refused the call. */
        public ErrorDetail error() {
            return trailers.get(GrpcErrors.TRAILER);
        }
    }

    public SocketlessServer(NodeService service, Function<String, String> addressOfNode) {
        this.service = service;
        var errors = new GrpcErrors(id -> Optional.of(addressOfNode.apply(id)));
        Stream.of(
                        new LogService(service, errors, false).bindService(),
                        new TopicService(service, errors).bindService(),
                        new RecoveryService(service.restores(), errors).bindService())
                .flatMap(definition -> definition.getMethods().stream())
                .forEach(method -> methods.put(method.getMethodDescriptor().getFullMethodName(), method));
    }

    /** Serves a unary call, and blocks until it has ended. */
    public Answer serve(MethodDescriptor<?, ?> method, Object request, CallContext context)
            throws InterruptedException, ExecutionException {
        @SuppressWarnings("unchecked") // the client has chosen the method for this request
        var definition = (ServerMethodDefinition<Object, Object>) methods.get(method.getFullMethodName());
        var call = new UnaryCall(definition.getMethodDescriptor());
        try (RequestMemory.Share memory = service.memory().newShare()) {
            ServerCall.Listener<Object> handler = CallContexts.start(
                    context.withMemory(memory), call, new Metadata(), definition.getServerCallHandler());
            handler.onMessage(request);
            handler.onHalfClose();
            return call.answer.get();
        }
    }

    private static final class UnaryCall extends ServerCall<Object, Object> {
        final CompletableFuture<Answer> answer = new CompletableFuture<>();
        private final MethodDescriptor<Object, Object> method;
        private Object response;

        UnaryCall(MethodDescriptor<Object, Object> method) {
            this.method = method;
        }

        @Override
        public void request(int count) {}

        @Override
        public void sendHeaders(Metadata headers) {}

        @Override
        public void sendMessage(Object message) {
            response = message;
        }

        @Override
        public void close(Status status, Metadata trailers) {
            answer.complete(new Answer(response, status, trailers));
        }

        @Override
        public boolean isCancelled() {
            return false;
        }

        @Override
        public MethodDescriptor<Object, Object> getMethodDescriptor() {
            return method;
        }
    }
}
