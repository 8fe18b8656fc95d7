/** {@code walnut bench}: measures appends to a cluster, and reads from it. */
@NullMarked
package io.walnut.cli.bench;

import org.jspecify.annotations.NullMarked;
