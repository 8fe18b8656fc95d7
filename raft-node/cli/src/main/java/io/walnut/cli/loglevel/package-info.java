/** {@code walnut log-level ...}. */
@NullMarked
package io.walnut.cli.loglevel;

import org.jspecify.annotations.NullMarked;
