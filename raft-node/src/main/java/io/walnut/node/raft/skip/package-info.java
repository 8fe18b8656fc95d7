/**
 * The way out when applying a command throws: the Raft group skips that command and those behind it, none of which was acknowledged. {@link
 * io.walnut.node.raft.skip.EntrySkipping} runs the procedure on each member, and {@link io.walnut.node.raft.skip.SkipDecision} says when
 * it is safe. See ADR 54.
 */
@NullMarked
package io.walnut.node.raft.skip;

import org.jspecify.annotations.NullMarked;
