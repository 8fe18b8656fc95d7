/**
 * Many named logs in one WAL. This package has the values and encodings that its subpackages share, and the types that {@code
 * LogStore} exposes. Only the latter are API.
 *
 * <pre>
 *  Command --bytes--&gt; WAL record at an LSN --&gt; LogStateMachine.apply(lsn, command) --&gt; Result
 *                                                   |
 *                     offset of a log --&gt; BatchLocation(lsn, slot) --&gt; WAL record, item number slot
 *
 *  dependencies:  machine --&gt; image --&gt; state --&gt; command, index --&gt; this package --&gt; archive, gaps
 * </pre>
 *
 * The state machine is deterministic: the same commands at the same LSNs lead to the same state and the same results. A node uses it
 * behind Raft, and the embedded store without Raft. Applying a command does no I/O: {@code IndexMaintenance} moves the locations of
 * batches into files, and each replica decides for itself when. Of the rest of the engine, these packages use only the storage
 * interface.
 */
@NullMarked
package io.walnut.wal.logs;

import org.jspecify.annotations.NullMarked;
