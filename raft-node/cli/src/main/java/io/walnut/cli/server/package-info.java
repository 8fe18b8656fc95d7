/** {@code walnut server}. */
@NullMarked
package io.walnut.cli.server;

import org.jspecify.annotations.NullMarked;
