/** The command {@code get}. */
@NullMarked
package io.walnut.cli.get;

import org.jspecify.annotations.NullMarked;
