/**
 * The index of many named logs in one WAL. It maps names and offsets to LSNs.
 *
 * <pre>
 *  Command --bytes--&gt; WAL record at an LSN --&gt; LogStateMachine.apply(lsn, command) --&gt; Result
 *                                                   |
 *                     offset of a log --&gt; BatchLocation(lsn, slot) --&gt; WAL record, item number slot
 * </pre>
 *
 * The index is deterministic: the same commands at the same LSNs lead to the same state and the same results. It is used by
 * the state machine of a node, behind Raft, and by the embedded store, without Raft. Applying a command does no I/O: {@link
 * io.walnut.wal.logs.machine.IndexMaintenance} moves the locations of batches into files, and each replica decides for itself when. Of the
 * rest of the engine, this package uses only the storage interface.
 */
@NullMarked
package io.walnut.wal.logs;

import org.jspecify.annotations.NullMarked;
