/** What the replicated state knows about archived records: the packs in the object store, and the extents that each log has in them.
 * These are immutable values, and depend on nothing else in the engine. */
@NullMarked
package io.walnut.wal.logs.archive;

import org.jspecify.annotations.NullMarked;
