/**
 * Reads the records of named logs from the index and the Raft log, whatever protocol asked for them. Start at {@link
 * io.walnut.node.read.PageReader}.
 */
@NullMarked
package io.walnut.node.read;

import org.jspecify.annotations.NullMarked;
