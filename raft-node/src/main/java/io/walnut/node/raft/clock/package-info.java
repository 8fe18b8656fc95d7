/** The time that a leader puts into commands. Depends on no other package of the node. */
@NullMarked
package io.walnut.node.raft.clock;

import org.jspecify.annotations.NullMarked;
