/**
 * The command line {@code walnut} with one package for each command. {@link io.walnut.cli.WalnutCli} lists them.
 *
 * <pre>
 * WalnutCli -> command (a package each) -> client, node, engine
 *                   |
 *                   +-> options -> output (streams, formats, exit codes) -> credentials
 * </pre>
 */
@NullMarked
package io.walnut.cli;

import org.jspecify.annotations.NullMarked;
