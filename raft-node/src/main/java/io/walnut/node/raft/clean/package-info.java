/** Frees the space of dead entries that lie between live ones. See ADR 31. */
@NullMarked
package io.walnut.node.raft.clean;

import org.jspecify.annotations.NullMarked;
