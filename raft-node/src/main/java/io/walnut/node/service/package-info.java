/**
 * Everything that clients can do with logs, independent of the protocol. Start at {@link io.walnut.node.service.NodeService}.
 *
 * <pre>
 *   gRPC, HTTP          authenticate the caller, and translate requests, results and errors
 *       |  CallContext: caller, deadline
 *       v
 *   *Operations         permissions, audit, quotas, limits, checksums, read barriers, metrics
 *       |
 *       v
 *   LogLeader, LogReplica    implemented in service.raft, which refuses writes when disks or heaps are full
 * </pre>
 *
 * <p>Every operation fails with a {@link io.walnut.node.service.call.ServiceException}. Operations block, so a protocol calls them in
 * virtual threads. The exception is {@link io.walnut.node.service.append.AppendSequence}, which an event loop can call.
 *
 * <p>The subpackages depend on each other in one direction only. The service layer does not import gRPC, the generated protocol classes,
 * Netty or JSON. It uses the Protobuf library only to scan batches, which are stored in that encoding.
 */
@NullMarked
package io.walnut.node.service;

import org.jspecify.annotations.NullMarked;
