/**
 * The replicated state machine. {@link io.walnut.node.raft.state.WalnutStateMachine} receives committed entries from Ratis and
 * applies them to a {@link io.walnut.node.raft.state.ReplicatedState}, which is the named logs. The package also has the values that
 * callers get back for a command. It depends on no other package below {@code io.walnut.node.raft}.
 */
@NullMarked
package io.walnut.node.raft.state;

import org.jspecify.annotations.NullMarked;
