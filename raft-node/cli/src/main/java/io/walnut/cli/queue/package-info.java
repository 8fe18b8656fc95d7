/** {@code walnut queue}. */
@NullMarked
package io.walnut.cli.queue;

import org.jspecify.annotations.NullMarked;
