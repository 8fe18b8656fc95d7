/**
 * Moves old records to an object store, and maintains what is there. Start at {@link io.walnut.node.tier.TieredStorage}; ADR 42 has the design.
 *
 * <pre>
 *  WAL -- Archiver ------+
 *                        +-- PackPublisher: put, read back, commit -- unused -- PackSweeper: wait, commit, delete
 *  packs -- PackRewriter +
 * </pre>
 *
 * The leader does the I/O and proposes the result. Each step is safe even if the member has long been deposed.
 */
@NullMarked
package io.walnut.node.tier;

import org.jspecify.annotations.NullMarked;
