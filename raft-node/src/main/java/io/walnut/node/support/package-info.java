/** The commands {@code walnut selftest ...} and {@code walnut config ...}, and what a node adds to a support bundle. */
@NullMarked
package io.walnut.node.support;

import org.jspecify.annotations.NullMarked;
