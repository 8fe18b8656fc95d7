/** A segment in memory, active or sealed, the index of its frames, a reader for them, and the limit on open segments. */
@NullMarked
package io.walnut.wal.segment;

import org.jspecify.annotations.NullMarked;
