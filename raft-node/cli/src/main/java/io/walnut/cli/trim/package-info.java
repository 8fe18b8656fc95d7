/** {@code walnut trim}. */
@NullMarked
package io.walnut.cli.trim;

import org.jspecify.annotations.NullMarked;
