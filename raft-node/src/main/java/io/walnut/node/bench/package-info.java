/** The commands {@code walnut wal bench} and {@code walnut bench cluster}, which measure the engine and a local cluster. */
@NullMarked
package io.walnut.node.bench;

import org.jspecify.annotations.NullMarked;
