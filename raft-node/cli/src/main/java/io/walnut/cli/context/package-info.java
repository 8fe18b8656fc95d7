/** {@code walnut context ...}. */
@NullMarked
package io.walnut.cli.context;

import org.jspecify.annotations.NullMarked;
