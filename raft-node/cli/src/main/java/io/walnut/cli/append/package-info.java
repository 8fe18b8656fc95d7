/** {@code walnut append}. */
@NullMarked
package io.walnut.cli.append;

import org.jspecify.annotations.NullMarked;
