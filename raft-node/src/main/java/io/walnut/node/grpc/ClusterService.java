package io.walnut.node.grpc;

import io.grpc.stub.StreamObserver;
import io.walnut.node.security.Permission;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.StatusRequest;
import io.walnut.protocol.v1.StatusResponse;

/** The gRPC service that reports what this node knows about its cluster. */
final class ClusterService extends ClusterServiceGrpc.ClusterServiceImplBase {
    private final NodeLogs logs;

    ClusterService(NodeLogs logs) {
        this.logs = logs;
    }

    @Override
    public void status(StatusRequest request, StreamObserver<StatusResponse> client) {
        StatusResponse.Builder status = logs.status().toBuilder();
        if (status.hasDisk()
                && !AuthorizedCall.caller()
                        .map(caller ->
                                caller.may(Permission.DESCRIBE, status.getDisk().getOldestLog()))
                        .orElse(true)) {
            status.getDiskBuilder().clearOldestLog();
        }
        client.onNext(status.build());
        client.onCompleted();
    }
}
