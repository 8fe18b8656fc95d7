/**
 * The Raft log, stored in the WAL. Start at {@link io.walnut.node.raft.storage.WalRaftLog}.
 *
 * <pre>
 *   a leader's own entry ---------------------+
 *   entries from the leader -> LeaderEntries -+-> WalRaftLog -> VisibleEntries -> Wal
 *
 *   a sync of the Wal -> FlushIndex -> Ratis commits
 * </pre>
 */
@NullMarked
package io.walnut.node.raft.storage;

import org.jspecify.annotations.NullMarked;
