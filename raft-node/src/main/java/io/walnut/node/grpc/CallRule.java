package io.walnut.node.grpc;

import io.grpc.MethodDescriptor;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import io.walnut.protocol.v1.AccessServiceGrpc;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.GroupServiceGrpc;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.QueueServiceGrpc;
import io.walnut.protocol.v1.TopicServiceGrpc;

/** How the calls of a gRPC service are authorized. A server with a service that has no rule does not start. */
enum CallRule {
    /** Needs no credentials, but wrong ones are refused. */
    OPEN,
    /** Needs a caller that may see the status. */
    STATUS,
    /** Like {@link #STATUS} at the start of the call. The service layer then authorizes and audits each request. */
    SERVICE_LAYER,
    /** Needs an admin. */
    ADMIN;

    static CallRule of(MethodDescriptor<?, ?> method) {
        return switch (String.valueOf(method.getServiceName())) {
            case LogServiceGrpc.SERVICE_NAME,
                    TopicServiceGrpc.SERVICE_NAME,
                    GroupServiceGrpc.SERVICE_NAME,
                    QueueServiceGrpc.SERVICE_NAME,
                    AccessServiceGrpc.SERVICE_NAME,
                    ClusterServiceGrpc.SERVICE_NAME -> SERVICE_LAYER;
            case ServerReflectionGrpc.SERVICE_NAME -> STATUS;
            case HealthGrpc.SERVICE_NAME -> OPEN;
            case String name when name.startsWith("walnut.admin.") -> ADMIN;
            default ->
                throw new IllegalStateException(
                        method.getFullMethodName() + " has no rule; say in CallRule how it is authorized");
        };
    }
}
