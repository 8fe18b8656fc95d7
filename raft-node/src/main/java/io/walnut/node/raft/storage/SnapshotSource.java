package io.walnut.node.raft.storage;

import io.walnut.wal.Wal;
import java.io.IOException;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.jspecify.annotations.Nullable;

/** The state machine's snapshots, as the log needs them. */
public interface SnapshotSource {

    /** Returns the term and index of the latest valid snapshot. */
    Optional<TermIndex> latest();

    /** Returns the latest valid snapshot with its files, if it has any. */
    default @Nullable SnapshotInfo getLatestSnapshot() {
        return null;
    }

    /** Returns the configuration entry in force at the latest snapshot. */
    Optional<LogEntryProto> configuration() throws IOException;

    /**
     * Makes a received snapshot durable and the latest one. To be called after Ratis has moved the snapshot into place.
     */
    void afterInstall() throws IOException;

    /**
     * Replaces the whole log with the segments that came with the latest snapshot. Nothing old is deleted before the snapshot
     * is durable, and the old segments are kept as {@link DroppedSegments}. On return, the log durably ends with the snapshot's last entry.
     */
    void adoptInto(Wal wal) throws IOException;

    /**
     * Tells the state machine, which waits for this call, that the log now continues where the installed snapshot ends. From
     * now on, the records that the snapshot refers to can be read.
     *
     * @param failure why the log cannot continue, or null if it does
     */
    void installed(@Nullable Throwable failure);

    /** Returns the lowest LSN that a kept snapshot or a live named log needs. Everything below may be trimmed. */
    long trimFloor();

    /** Returns the first entry that the next backup needs whole, or {@link Long#MAX_VALUE}. */
    default long keptForBackups() {
        return Long.MAX_VALUE;
    }

    /** Whether this is the latest snapshot, and has the segments of the WAL as they were after the last repair. */
    default boolean isCurrent(SnapshotInfo snapshot) {
        return true;
    }
}
