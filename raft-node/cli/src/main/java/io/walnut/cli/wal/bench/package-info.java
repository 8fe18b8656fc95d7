/** {@code walnut wal bench}: benchmarks of the engine and of alternatives to it. */
@NullMarked
package io.walnut.cli.wal.bench;

import org.jspecify.annotations.NullMarked;
