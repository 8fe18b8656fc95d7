/**
 * A segment in memory, active or sealed, the index of its frames, a reader for them, and the limit on open segments. Also the
 * names of the other files in a log's directory, and their atomic replacement. Imports only the formats, compression and the
 * storage interface.
 */
@NullMarked
package io.walnut.wal.internal.segment;

import org.jspecify.annotations.NullMarked;
