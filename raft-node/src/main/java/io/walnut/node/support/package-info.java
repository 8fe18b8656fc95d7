/** What a node adds to a support bundle: its version, configuration, threads and latest log lines. */
@NullMarked
package io.walnut.node.support;

import org.jspecify.annotations.NullMarked;
