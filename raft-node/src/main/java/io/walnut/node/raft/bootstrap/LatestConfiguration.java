package io.walnut.node.raft.bootstrap;

import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.wal.Wal;
import java.io.IOException;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.statemachine.SnapshotInfo;

/** Finds the configuration entry of a stopped member. */
final class LatestConfiguration {
    private LatestConfiguration() {}

    /** Returns the last one up to {@code lastIndex}, from the log or else from the latest snapshot. */
    static Optional<LogEntryProto> in(SnapshotStore snapshots, Wal wal, long lastIndex) throws IOException {
        SnapshotInfo snapshot = snapshots.getLatestSnapshot();
        for (long index = lastIndex; index > (snapshot == null ? -1 : snapshot.getIndex()); index--) {
            if (EntryTag.isConfiguration(wal.tag(index))) {
                return Optional.of(EntryBytes.decode(wal.read(index).payload()));
            }
        }
        return snapshots.configuration();
    }
}
