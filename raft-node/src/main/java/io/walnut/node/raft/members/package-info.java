/** Tracks and changes the members of the Raft group, and applies the voting rules to requests. Start at {@code Membership}. */
@NullMarked
package io.walnut.node.raft.members;

import org.jspecify.annotations.NullMarked;
