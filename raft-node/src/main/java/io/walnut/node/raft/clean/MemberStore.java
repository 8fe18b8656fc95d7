package io.walnut.node.raft.clean;

import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.node.raft.storage.Damage;
import io.walnut.node.raft.storage.TermHistory;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.wal.Wal;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * What cleaning and repairs use of a running member.
 *
 * @param eraseWithin the deadline for dead records, or zero for none
 */
public record MemberStore(
        Consensus raft,
        WalRaftLog log,
        ReplicatedState state,
        SnapshotStore snapshots,
        TermHistory terms,
        Path directory,
        long segmentBytes,
        Supplier<String> history,
        SpacePressure pressure,
        Duration eraseWithin) {

    public Wal wal() {
        return log().wal();
    }

    public Damage damage() {
        return log().damage();
    }

    public long applied() {
        return raft.applied();
    }

    /** Returns the last index of the latest snapshot, or -1. */
    public long snapshotIndex() {
        return snapshots.latest().map(TermIndex::getIndex).orElse(-1L);
    }

    /** Returns entries that this member knows to be committed, and whose terms limit those of the entries in {@code [from, to)}. */
    public List<TermIndex> committedAround(long from, long to) {
        return Stream.concat(terms.around(from, to).stream(), snapshots.latest().stream())
                .toList();
    }

    /** Returns the first entry that a restart or a follower may need. Earlier ones matter only if they hold live batches. */
    public long floor() {
        return Math.min(log().firstVisible(), Math.min(snapshotIndex(), applied()));
    }

    /** Takes a snapshot of the present state and deletes the older ones, which need entries that are dead by now. */
    public long replaceSnapshots() throws IOException {
        long index = raft.takeSnapshot();
        snapshots.keepLatest();
        return index;
    }
}
