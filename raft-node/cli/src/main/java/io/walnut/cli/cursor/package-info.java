/** {@code walnut cursor ...}. */
@NullMarked
package io.walnut.cli.cursor;

import org.jspecify.annotations.NullMarked;
