/** {@code walnut promote}. */
@NullMarked
package io.walnut.cli.promote;

import org.jspecify.annotations.NullMarked;
