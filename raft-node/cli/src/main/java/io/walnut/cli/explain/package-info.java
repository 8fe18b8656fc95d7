/** {@code walnut explain ...}. The answers come from {@code io.walnut.node.explain}, which the console uses too. */
@NullMarked
package io.walnut.cli.explain;

import org.jspecify.annotations.NullMarked;
