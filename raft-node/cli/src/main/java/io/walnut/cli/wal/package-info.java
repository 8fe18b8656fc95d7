/** The commands {@code walnut wal ...}, which examine and repair the log of a node or program. */
@NullMarked
package io.walnut.cli.wal;

import org.jspecify.annotations.NullMarked;
