package io.walnut.node.tier;

import io.walnut.node.task.Environment;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.ExtentReader;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;

/** What tiered storage needs from its member of the Raft group. */
interface TierMember {
    Environment environment();

    /** Returns the applied state. After a snapshot has been installed, this is another object. */
    LogStateMachine state();

    /** Reads and verifies a command in the WAL. */
    ByteBuffer readCommand(long lsn) throws IOException;

    /** Returns when the command has been applied here. After a {@link CompletionException}, it may or may not take effect. */
    void commit(Command command);

    /**
     * Returns the time of the cluster. A delay must begin at this time and not at {@link Round#nowMs}, because a slow store can make a
     * round take long. Throws a {@link CompletionException} if this member no longer leads.
     */
    long nowMs();

    /** Marks the older values in other partitions that this trim would uncover, and returns the trim to commit. See {@code TopicTrims}. */
    Command.Retain prepare(long nowMs, Command.Retain.Due trim) throws IOException;

    /** Returns whether a disk of the cluster is nearly full. */
    boolean isShortOfSpace();

    /** Returns whether records are refused for lack of disk space. */
    boolean isFull();

    default ExtentReader extents() {
        return new ExtentReader(state(), this::readCommand);
    }

    /** Returns the voters if the store is a directory, which they might not share, and otherwise none. */
    List<String> votersInDirectory();

    /**
     * What a leader knows at the start of a round of work.
     *
     * @param history the committed history id of the cluster
     * @param nowMs the time of the cluster
     */
    record Round(String history, long term, long nowMs) {
        /** Returns whether this much time has passed since an earlier round, or the clock was set back by as much. */
        boolean isAfter(long sinceMs, Duration duration) {
            return Math.abs(nowMs - sinceMs) >= duration.toMillis();
        }
    }
}
