/** The commands {@code wal bench}, {@code bench cluster} and {@code bench soak}, which measure the engine and local nodes. */
@NullMarked
package io.walnut.node.bench;

import org.jspecify.annotations.NullMarked;
