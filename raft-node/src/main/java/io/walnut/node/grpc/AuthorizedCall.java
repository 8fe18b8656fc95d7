package io.walnut.node.grpc;

import com.google.protobuf.Message;
import io.grpc.ForwardingServerCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.ServiceDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.walnut.node.net.GatedConnection;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Permission;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Authenticates one call and creates its {@link CallContext}. The calls for operators do not pass through the operations of the service
 * layer, so this class asks their context to authorize and audit them.
 */
final class AuthorizedCall<Q, A> extends ForwardingServerCall.SimpleForwardingServerCall<Q, A> {
    private static final Metadata.Key<String> AUTHORIZATION =
            Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);

    private final CallRule rule;
    private final GatedConnection socket;
    private final CallContext context;
    private final GrpcErrors errors;

    /** The request of an operator, once it is authorized. */
    private volatile @Nullable Message adminRequest;

    private volatile @Nullable ServiceException refusal;

    private AuthorizedCall(
            ServerCall<Q, A> call, CallRule rule, GatedConnection socket, CallContext context, GrpcErrors errors) {
        super(call);
        this.rule = rule;
        this.socket = socket;
        this.context = context;
        this.errors = errors;
    }

    /** Returns the service with all its calls authenticated, and with their requests parsed by {@link RequestParser}. */
    static ServerServiceDefinition guard(ServerServiceDefinition service, GrpcErrors errors) {
        List<ServerMethodDefinition<?, ?>> methods = new ArrayList<>();
        service.getMethods().forEach(method -> methods.add(guard(method, errors)));
        return define(service.getServiceDescriptor(), methods);
    }

    /** Returns a service with the name and the schema of another one, but with these methods. */
    static ServerServiceDefinition define(ServiceDescriptor like, Collection<ServerMethodDefinition<?, ?>> methods) {
        var descriptor = ServiceDescriptor.newBuilder(like.getName()).setSchemaDescriptor(like.getSchemaDescriptor());
        methods.forEach(method -> descriptor.addMethod(method.getMethodDescriptor()));
        var service = ServerServiceDefinition.builder(descriptor.build());
        methods.forEach(service::addMethod);
        return service.build();
    }

    private static <Q, A> ServerMethodDefinition<RequestParser.Parsed<Q>, A> guard(
            ServerMethodDefinition<Q, A> plain, GrpcErrors errors) {
        MethodDescriptor<Q, A> method = plain.getMethodDescriptor();
        CallRule rule = CallRule.of(method);
        return ServerMethodDefinition.create(
                method.toBuilder(new RequestParser<>(method.getRequestMarshaller()), method.getResponseMarshaller())
                        .build(),
                (call, headers) -> {
                    ClientConnection connection = ClientConnection.of(call);
                    GatedConnection socket = connection.socket;
                    try {
                        Caller caller = socket.identify(headers.get(AUTHORIZATION));
                        if (rule != CallRule.OPEN || caller.may(Permission.STATUS, "")) {
                            caller.require(Permission.STATUS, "");
                            socket.admit(caller);
                        }
                        connection.begin(call);
                        @SuppressWarnings("unchecked") // a call only sends answers; its listener gets the requests
                        var answers = (ServerCall<Q, A>) (ServerCall<?, A>) call;
                        CallContext context = CallContexts.create(call, headers, caller, socket);
                        var guarded = new AuthorizedCall<>(answers, rule, socket, context, errors);
                        return guarded
                        .new Requests(CallContexts.start(context, guarded, headers, plain.getServerCallHandler()));
                    } catch (AccessRefusedException e) {
                        String message = socket.refused(CallContexts.nameOf(call), e);
                        end(call, errors.status(ServiceException.accessRefused(e, message)));
                        connection.refusedCall();
                    } catch (ServiceException e) {
                        end(call, errors.status(e));
                    }
                    return new ServerCall.Listener<>() {};
                });
    }

    private static void end(ServerCall<?, ?> call, StatusRuntimeException error) {
        call.close(error.getStatus(), error.getTrailers());
    }

    private void authorize(Q request) throws ServiceException {
        switch (rule) {
            case SERVICE_LAYER -> {}
            case OPEN, STATUS -> context.requireValidToken();
            case ADMIN -> {
                context.authorize(adminOperation(), "");
                adminRequest = (Message) request;
            }
        }
    }

    private ServiceOperation adminOperation() {
        return getMethodDescriptor().isSafe() ? ServiceOperation.INSPECT_CLUSTER : ServiceOperation.CHANGE_CLUSTER;
    }

    @Override
    public void close(Status status, Metadata trailers) {
        Message request = adminRequest;
        if (request != null) {
            context.withRequest(() -> AuditedRequest.text(request))
                    .audit(adminOperation(), "", status.isOk() ? null : GrpcErrors.codeIn(trailers));
        }
        ServiceException refused = refusal;
        if (refused == null || !status.isOk()) {
            super.close(status, trailers);
        } else {
            end(delegate(), errors.status(refused));
        }
    }

    private Q unwrap(RequestParser.Parsed<Q> parsed) throws ServiceException {
        try {
            return parsed.get();
        } catch (ServiceException e) {
            throw ServiceException.of(
                    e.code(),
                    socket.refused(
                            CallContexts.nameOf(this), new AccessRefusedException(String.valueOf(e.getMessage()))));
        }
    }

    private final class Requests extends ServerCall.Listener<RequestParser.Parsed<Q>> {
        private final ServerCall.Listener<Q> service;

        Requests(ServerCall.Listener<Q> service) {
            this.service = service;
        }

        @Override
        public void onMessage(RequestParser.Parsed<Q> parsed) {
            if (refusal != null) {
                return;
            }
            try {
                Q request = unwrap(parsed);
                authorize(request);
                service.onMessage(request);
            } catch (ServiceException e) {
                refusal = e;
                if (getMethodDescriptor().getType().clientSendsOneMessage()) {
                    end(AuthorizedCall.this.delegate(), errors.status(e));
                } else {
                    service.onHalfClose(); // the service answers the earlier requests, and then closes the call
                }
            }
        }

        @Override
        public void onHalfClose() {
            if (refusal == null) {
                service.onHalfClose();
            }
        }

        @Override
        public void onCancel() {
            service.onCancel();
        }

        @Override
        public void onComplete() {
            service.onComplete();
        }

        @Override
        public void onReady() {
            service.onReady();
        }
    }
}
