/** {@code walnut find}. */
@NullMarked
package io.walnut.cli.find;

import org.jspecify.annotations.NullMarked;
