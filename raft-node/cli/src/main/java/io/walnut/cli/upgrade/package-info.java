/** {@code walnut upgrade}. */
@NullMarked
package io.walnut.cli.upgrade;

import org.jspecify.annotations.NullMarked;
