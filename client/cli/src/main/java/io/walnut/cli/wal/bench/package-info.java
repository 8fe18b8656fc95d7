/** {@code walnut wal bench}: benchmarks of the engine and of alternatives to it. The rows are those of {@code docs/reference/performance.md}. */
@NullMarked
package io.walnut.cli.wal.bench;

import org.jspecify.annotations.NullMarked;
