/** {@code walnut read}. */
@NullMarked
package io.walnut.cli.read;

import org.jspecify.annotations.NullMarked;
