package io.walnut.node.grpc;

import io.grpc.stub.StreamObserver;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.status.StatusMessages;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.StatusRequest;
import io.walnut.protocol.v1.StatusResponse;

/** The gRPC service that reports what this node knows about its cluster. */
final class ClusterService extends ClusterServiceGrpc.ClusterServiceImplBase {
    private final NodeService service;
    private final GrpcErrors errors;

    ClusterService(NodeService service, GrpcErrors errors) {
        this.service = service;
        this.errors = errors;
    }

    @Override
    public void status(StatusRequest request, StreamObserver<StatusResponse> client) {
        CallContext call = CallContexts.current();
        errors.answer(
                client,
                () -> StatusMessages.response(service.status(call)).toBuilder()
                        .setUnrestricted(!call.caller().access().checksPermissions())
                        .build());
    }
}
