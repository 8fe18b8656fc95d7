/**
 * The gRPC services on a node's client port.
 *
 * <pre>
 *   LogService     -- limits, checksum --> AppendBatcher          append, append stream
 *                  -- names -------------> LogLookup              asks the leader before reporting a log as missing
 *                  -- commands ----------> NodeLogs               create, seal, trim, delete
 *                  -- ReadSession -------> NodeLogs               read, tail: one virtual thread per call
 *   ClusterService ----------------------> NodeLogs               status
 * </pre>
 *
 * <p>Only this package depends on gRPC. It reaches the rest of the node through {@link io.walnut.node.grpc.NodeLogs}, and
 * {@link io.walnut.node.grpc.GrpcErrors} converts every failure into an {@code ErrorDetail}.
 */
@NullMarked
package io.walnut.node.grpc;

import org.jspecify.annotations.NullMarked;
