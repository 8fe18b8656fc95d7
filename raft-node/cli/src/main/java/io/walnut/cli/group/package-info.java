/** {@code walnut group ...}. */
@NullMarked
package io.walnut.cli.group;

import org.jspecify.annotations.NullMarked;
