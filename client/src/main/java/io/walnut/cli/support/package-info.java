/** The commands {@code walnut support-bundle} and {@code walnut log-level ...}. */
@NullMarked
package io.walnut.cli.support;

import org.jspecify.annotations.NullMarked;
