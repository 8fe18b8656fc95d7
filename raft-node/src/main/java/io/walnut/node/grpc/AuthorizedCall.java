package io.walnut.node.grpc;

import com.google.protobuf.Message;
import io.grpc.Context;
import io.grpc.Contexts;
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
import io.walnut.node.security.AuditLog;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Permission;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.protocol.v1.LogServiceGrpc;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/** Holds one call to its {@link CallRule}: at its start, for each request, and for each message of a read. */
final class AuthorizedCall<Q, A> extends ForwardingServerCall.SimpleForwardingServerCall<Q, A> {
    /** Not set for calls inside the process, which may do everything. */
    private static final Context.Key<Caller> CALLER = Context.key("caller");

    private static final Metadata.Key<String> AUTHORIZATION =
            Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);

    /** Not audited: they change nothing, and a flood of them would push real changes out of the files. */
    private static final Set<ErrorCode> NOT_TRIED = Set.of(
            ErrorCode.ERROR_CODE_NOT_LEADER, ErrorCode.ERROR_CODE_INVALID_ARGUMENT, ErrorCode.ERROR_CODE_OVERLOADED);

    private final CallRule<Q> rule;
    private final GatedConnection visitor;
    private final Caller caller;
    private final AuditLog audit;
    private final GrpcErrors errors;

    private volatile List<CallRule.Need> needs = List.of();
    private volatile @Nullable Message audited;
    private volatile @Nullable RequestException refusal;

    private AuthorizedCall(
            ServerCall<Q, A> call,
            CallRule<Q> rule,
            GatedConnection visitor,
            Caller caller,
            AuditLog audit,
            GrpcErrors errors) {
        super(call);
        this.rule = rule;
        this.visitor = visitor;
        this.caller = caller;
        this.audit = audit;
        this.errors = errors;
    }

    /** Returns who makes the current call, unless it comes from inside the process. */
    static Optional<Caller> caller() {
        return Optional.ofNullable(CALLER.get());
    }

    /** Returns the service with all its calls guarded, and with their requests parsed by {@link RequestParser}. */
    static ServerServiceDefinition guard(ServerServiceDefinition service, AuditLog audit, GrpcErrors errors) {
        List<ServerMethodDefinition<?, ?>> methods = new ArrayList<>();
        service.getMethods().forEach(method -> methods.add(guard(method, audit, errors)));
        var descriptor = ServiceDescriptor.newBuilder(
                        service.getServiceDescriptor().getName())
                .setSchemaDescriptor(service.getServiceDescriptor().getSchemaDescriptor());
        methods.forEach(method -> descriptor.addMethod(method.getMethodDescriptor()));
        var guarded = ServerServiceDefinition.builder(descriptor.build());
        methods.forEach(guarded::addMethod);
        return guarded.build();
    }

    private static <Q, A> ServerMethodDefinition<RequestParser.Parsed<Q>, A> guard(
            ServerMethodDefinition<Q, A> plain, AuditLog audit, GrpcErrors errors) {
        MethodDescriptor<Q, A> method = plain.getMethodDescriptor();
        CallRule<Q> rule = CallRule.of(method);
        return ServerMethodDefinition.create(
                method.toBuilder(new RequestParser<>(method.getRequestMarshaller()), method.getResponseMarshaller())
                        .build(),
                (call, headers) -> {
                    ClientConnection connection = ClientConnection.of(call);
                    try {
                        Caller caller = connection.visitor.identify(headers.get(AUTHORIZATION));
                        if (!rule.open() || caller.may(Permission.STATUS, "")) {
                            caller.require(Permission.STATUS, "");
                            connection.visitor.admit(caller);
                        }
                        if (method.equals(LogServiceGrpc.getListLogsMethod())) { // an empty list would hide the mistake
                            caller.requireSomeLog();
                        }
                        connection.begin(call);
                        @SuppressWarnings("unchecked") // a call only sends answers; its listener gets the requests
                        var answers = (ServerCall<Q, A>) (ServerCall<?, A>) call;
                        var guarded = new AuthorizedCall<>(answers, rule, connection.visitor, caller, audit, errors);
                        return guarded.new Requests(Contexts.interceptCall(
                                Context.current().withValue(CALLER, caller),
                                guarded,
                                headers,
                                plain.getServerCallHandler()));
                    } catch (AccessRefusedException e) {
                        end(call, errors.status(refused(connection.visitor, call, e)));
                        connection.refusedCall();
                    } catch (RequestException e) {
                        end(call, errors.status(e));
                    }
                    return new ServerCall.Listener<>() {};
                });
    }

    private static RequestException refused(
            GatedConnection visitor, ServerCall<?, ?> call, AccessRefusedException reason) {
        ErrorCode code = reason.who().isPresent()
                ? ErrorCode.ERROR_CODE_PERMISSION_DENIED
                : ErrorCode.ERROR_CODE_UNAUTHENTICATED;
        return RequestException.of(
                reason.isTemporary() ? ErrorCode.ERROR_CODE_UNAVAILABLE : code, visitor.refused(nameOf(call), reason));
    }

    static String nameOf(ServerCall<?, ?> call) {
        return String.valueOf(call.getMethodDescriptor().getBareMethodName());
    }

    private static void end(ServerCall<?, ?> call, StatusRuntimeException error) {
        call.close(error.getStatus(), error.getTrailers());
    }

    private void check() throws RequestException {
        if (caller.hasLapsed()) {
            throw RequestException.of(
                    ErrorCode.ERROR_CODE_UNAVAILABLE,
                    "the access token with which this call began is no longer valid; call again with the current one");
        }
        try {
            for (CallRule.Need need : needs) {
                caller.require(need.right(), need.log());
            }
        } catch (AccessRefusedException e) {
            throw refused(visitor, this, e);
        }
    }

    @Override
    public void sendMessage(A message) {
        if (!rule.open() && getMethodDescriptor().getType() == MethodDescriptor.MethodType.SERVER_STREAMING) {
            try {
                check();
            } catch (RequestException e) {
                throw new CompletionException(e); // the read ends its call with this
            }
        }
        super.sendMessage(message);
    }

    @Override
    public void close(Status status, Metadata trailers) {
        Message request = audited;
        if (request != null) {
            ErrorDetail error = trailers.get(GrpcErrors.TRAILER);
            if (error == null || !NOT_TRIED.contains(error.getCode())) {
                String outcome = error == null
                        ? status.getCode().name()
                        : error.getCode().name().replace("ERROR_CODE_", "");
                audit.changed(
                        caller.who(),
                        visitor.address(),
                        nameOf(this),
                        needs.getFirst().log(),
                        AuditedRequest.text(request),
                        outcome.toLowerCase(Locale.ROOT));
            }
        }
        RequestException refused = refusal;
        if (refused == null) {
            super.close(status, trailers);
        } else {
            end(delegate(), errors.status(refused));
        }
    }

    private Q unwrap(RequestParser.Parsed<Q> parsed) throws RequestException {
        try {
            return parsed.get();
        } catch (RequestException e) {
            throw RequestException.of(
                    e.detail().getCode(),
                    visitor.refused(
                            nameOf(this), new AccessRefusedException(e.detail().getMessage())));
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
                needs = rule.needs().apply(request);
                check();
                audited = audit.isOn() && rule.audited().test(request) ? (Message) request : null;
                service.onMessage(request);
            } catch (RequestException e) {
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
