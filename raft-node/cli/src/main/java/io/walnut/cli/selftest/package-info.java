/** {@code walnut selftest ...}: checks of the disk and the network. */
@NullMarked
package io.walnut.cli.selftest;

import org.jspecify.annotations.NullMarked;
