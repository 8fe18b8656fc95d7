/**
 * Runs clusters of node processes on this machine, for the commands {@code up}, {@code down} and {@code demo} and for process
 * tests. Start at {@link io.walnut.cli.local.LocalCluster}. This package uses the server only as a program with a configuration
 * file, an HTTP port and signals.
 */
@NullMarked
package io.walnut.cli.local;

import org.jspecify.annotations.NullMarked;
