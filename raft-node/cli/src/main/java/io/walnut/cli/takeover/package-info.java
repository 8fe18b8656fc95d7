/** {@code walnut takeover}. */
@NullMarked
package io.walnut.cli.takeover;

import org.jspecify.annotations.NullMarked;
