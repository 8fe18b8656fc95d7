/**
 * A node's member of the Raft group. Apache Ratis runs the protocol, our WAL stores the log, and the named logs are the state
 * machine. This package assembles the member ({@code RaftStart}) from the packages below it, and is its facade ({@link
 * io.walnut.node.raft.RaftGroupNode}).
 *
 * <pre>
 *   RaftWrites -> Ratis division -> WalRaftLog -> Wal (index = LSN)
 *                        |  committed
 *                        v
 *               WalnutStateMachine -> io.walnut.wal.logs (offsets -> LSN) -> LogView
 * </pre>
 *
 * <p>The Raft log is also the store for records: each node writes an entry once, and applying it only updates an index in memory.
 * Only this package, its subpackages and our few classes in packages of Ratis depend on Ratis. The rest of the node does not see
 * any of its types.
 */
@NullMarked
package io.walnut.node.raft;

import org.jspecify.annotations.NullMarked;
