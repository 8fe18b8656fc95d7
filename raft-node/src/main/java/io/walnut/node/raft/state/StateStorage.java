package io.walnut.node.raft.state;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.function.Consumer;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.StateMachineStorage;

/**
 * The member's files, as {@link WalnutStateMachine} needs them. Ratis tells only the state machine when to open a member's storage
 * and when to take or install a snapshot, so the state machine passes these calls on.
 */
public interface StateStorage {
    /**
     * The point in the log that a snapshot stands for.
     *
     * @param last the last entry that the snapshot covers
     * @param configuration the serialized configuration entry that is in force at that entry
     */
    record SnapshotPoint(TermIndex last, ByteBuffer configuration) {}

    /**
     * Opens the files, loads the latest snapshot into the state, and installs the Raft log in the division.
     *
     * @param onLoaded called if there is a snapshot, after it has been loaded and before the log is installed
     */
    void open(RaftServer server, RaftGroupId groupId, RaftStorage storage, Consumer<SnapshotPoint> onLoaded)
            throws IOException;

    /** Returns the snapshots in the form that Ratis needs. */
    StateMachineStorage snapshots();

    /** Writes a snapshot of the captured state while entries are applied. It is durable on return. */
    void writeSnapshot(SnapshotPoint point, ReplicatedState.Capture capture) throws IOException;

    /** Makes a received snapshot durable before Ratis moves it into place. May be called again for the same snapshot. */
    void beforeInstall() throws IOException;

    /**
     * Waits until the log has adopted the installed snapshot, and then loads the snapshot into the state. Before that, the LSNs to
     * which the snapshot refers still have this member's old entries, which may never have been committed.
     */
    Optional<SnapshotPoint> loadInstalled() throws IOException;

    /** Records that an entry that is not a command has been applied, because it may begin a term. Does no I/O. */
    void recordTerm(TermIndex previous, TermIndex applied);

    /** Records a command that is about to be applied, because it may be among the first of its term. Does no I/O. */
    void recordCommand(long term, long index, ByteBuffer command);

    /** Stores what {@link #recordTerm} and {@link #recordCommand} have recorded. A failure is only logged. */
    void storeTerms();
}
