/** {@code walnut tail}. */
@NullMarked
package io.walnut.cli.tail;

import org.jspecify.annotations.NullMarked;
