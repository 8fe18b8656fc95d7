/** Connections between members: sockets, frames, the greeting, and calls with their answers. Knows no rule of Raft. */
@NullMarked
package io.walnut.node.raft.transport.wire;

import org.jspecify.annotations.NullMarked;
