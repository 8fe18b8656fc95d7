/** The commands {@code walnut alarm ...}. */
@NullMarked
package io.walnut.cli.alarm;

import org.jspecify.annotations.NullMarked;
