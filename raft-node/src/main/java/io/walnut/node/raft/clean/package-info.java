/** Frees the space of dead records and of padding, and joins small segments. See ADR 46. */
@NullMarked
package io.walnut.node.raft.clean;

import org.jspecify.annotations.NullMarked;
