/** The commands {@code wal bench}, {@code bench cluster} and {@code bench soak}, which measure the engine and local nodes. */
@NullMarked
package io.walnut.cli.bench.cluster;

import org.jspecify.annotations.NullMarked;
