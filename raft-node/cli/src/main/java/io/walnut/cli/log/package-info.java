/** {@code walnut log ...}. */
@NullMarked
package io.walnut.cli.log;

import org.jspecify.annotations.NullMarked;
