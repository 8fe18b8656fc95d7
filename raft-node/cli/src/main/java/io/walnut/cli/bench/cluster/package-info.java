/** {@code walnut bench cluster} and {@code walnut bench soak}, which measure local nodes. */
@NullMarked
package io.walnut.cli.bench.cluster;

import org.jspecify.annotations.NullMarked;
