/** {@code walnut restore}. */
@NullMarked
package io.walnut.cli.restore;

import org.jspecify.annotations.NullMarked;
