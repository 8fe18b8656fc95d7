package io.walnut.node.raft.state;

import org.apache.ratis.proto.RaftProtos.LogEntryProto;

/** Tells {@link WalnutStateMachine} which commands the Raft group skips because one of them cannot be applied. See ADR 54. */
public interface SkipRule {
    /** Completes an error message that ends with "see". */
    String RUNBOOK = "'An entry cannot be applied' in docs/operate/runbooks.md";

    /** Returns whether the command at this index must wait until the group has decided about it. Does not block. */
    boolean holds(long index);

    /**
     * Returns whether the command at this index is skipped. Called once for each command, in order. Does not block.
     *
     * @throws IllegalStateException if this member has treated an earlier command differently than the group
     */
    boolean skips(long index);

    /**
     * Called when a configuration entry is applied.
     *
     * @throws IllegalStateException if it lists commands as skipped that this member has applied
     */
    void applied(LogEntryProto configuration);

    /** Called when the state has been loaded from a snapshot with this configuration entry. */
    void loaded(LogEntryProto configuration);

    /**
     * Returns whether this member has skipped commands that no applied configuration lists yet. The group may still decide to apply
     * them, so nothing may depend on the skip. For any thread.
     */
    boolean isTentative();

    /** Stores that applying a command has thrown. Blocks. */
    void failed(long term, long index);
}
