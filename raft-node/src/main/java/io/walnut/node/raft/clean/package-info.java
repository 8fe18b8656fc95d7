/** Frees the space of dead entries that lie between live ones, and joins small segments. See ADR 31. */
@NullMarked
package io.walnut.node.raft.clean;

import org.jspecify.annotations.NullMarked;
