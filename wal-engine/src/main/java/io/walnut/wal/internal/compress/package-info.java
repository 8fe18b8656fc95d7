/** Compression and decompression of the records of a batch. Imports the compression libraries, and nothing of the engine. */
@NullMarked
package io.walnut.wal.internal.compress;

import org.jspecify.annotations.NullMarked;
