/**
 * The gRPC protocol on a node's client port. Start at {@link io.walnut.node.grpc.GrpcServer}.
 *
 * <pre>
 *   ClientPort, ClientConnection      sockets, and the limits for connections and their memory
 *   AuthorizedCall, RequestParser     authenticate the caller, parse requests, and create the CallContext
 *   LogService, ClusterService        translate between messages and the operations of NodeService
 *   GrpcErrors                        translates a ServiceException into a status with an ErrorDetail
 * </pre>
 *
 * <p>Only this package and {@code admin} below it depend on gRPC. The rules for logs, such as permissions, limits and quotas, are in
 * {@code io.walnut.node.service}, and this package uses nothing below that layer.
 */
@NullMarked
package io.walnut.node.grpc;

import org.jspecify.annotations.NullMarked;
