/**
 * Gathers the appends of many clients and logs into Raft entries, and writes these and all other commands to the Raft group.
 *
 * <pre>
 *   append(batch) --over budget--> waiting: as many bytes again, first in, first out; beyond that OVERLOADED
 *        |  admitted
 *        v
 *     gathered --(fewer than N entries in flight)--> EntryLog.append(batches) --applied--> future of each batch
 * </pre>
 *
 * <p>Batches that arrive while N entries are in flight form the next entry. So a single append is sent at once, and a busy node
 * makes large entries, without a timer. Only {@link io.walnut.node.append.CommandLog} knows the Raft group.
 */
@NullMarked
package io.walnut.node.append;

import org.jspecify.annotations.NullMarked;
