/** The Raft log, stored in the WAL: {@code LeaderEntries -> WalRaftLog -> Wal -> FlushIndex}. */
@NullMarked
package io.walnut.node.raft.storage;

import org.jspecify.annotations.NullMarked;
