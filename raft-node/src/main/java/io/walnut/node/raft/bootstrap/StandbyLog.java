package io.walnut.node.raft.bootstrap;

import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.members.StoredMembers;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.storage.SnapshotFit;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.Optional;
import org.apache.ratis.statemachine.SnapshotInfo;

/** The latest snapshot of a stopped standby, and the entries that follow it. Not thread-safe. */
final class StandbyLog implements AutoCloseable {
    private final String nodeId;
    private final SnapshotStore snapshots;
    private final Wal wal;

    /** Recovers from a crash as a start of the node would. */
    StandbyLog(RaftOptions standby) throws IOException {
        this.nodeId = standby.nodeId();
        this.snapshots = new SnapshotStore(standby.groupDirectory());
        snapshots.open();
        this.wal = Wal.open(standby.groupDirectory().resolve("wal"), standby.wal());
    }

    private long snapshotIndex() {
        SnapshotInfo snapshot = snapshots.getLatestSnapshot();
        return snapshot == null ? -1 : snapshot.getIndex();
    }

    /**
     * Returns the last entry, or -1. Entries that are not known to be committed count too: the leader may have acknowledged them just
     * before the link failed.
     */
    long lastIndex() throws IOException {
        if (wal.startLsn() > snapshotIndex() + 1) {
            throw new WalCorruptException("the log begins at entry " + wal.startLsn()
                    + ", but no usable snapshot covers the entries before it");
        }
        SnapshotInfo snapshot = snapshots.getLatestSnapshot();
        return switch (snapshot == null ? SnapshotFit.CONTINUES : SnapshotFit.of(wal, snapshot.getTermIndex())) {
            case CONTINUES -> wal.endLsn() - 1;
            case DIFFERS -> snapshotIndex(); // received, but not adopted yet
            case UNKNOWN -> throw new WalCorruptException("entry " + snapshotIndex() + " is damaged");
        };
    }

    /** Returns this member according to its latest configuration. Empty if it has not received the entry that added it. */
    Optional<Member> self() throws IOException {
        for (long index = lastIndex(); index > snapshotIndex(); index--) {
            if (EntryTag.isConfiguration(wal.tag(index))) {
                return StoredMembers.find(EntryBytes.decode(wal.read(index).payload()), nodeId);
            }
        }
        return snapshots.configuration().flatMap(entry -> StoredMembers.find(entry, nodeId));
    }

    /** Links the snapshot, and copies the later entries. */
    void copyTo(RestoredMember member) throws IOException {
        SnapshotInfo snapshot = snapshots.getLatestSnapshot();
        if (snapshot != null) {
            member.load(Objects.requireNonNull(
                    snapshot.getFiles().getFirst().getPath().getParent()));
        }
        for (long last = lastIndex(); member.index() < last; ) {
            WalRecord entry = wal.read(member.index() + 1);
            requireReplayable(entry);
            member.add(entry);
        }
    }

    /** The state would skip a command that it does not know, and later records would then get other offsets. */
    private static void requireReplayable(WalRecord entry) throws IOException {
        if (!EntryTag.isOfNode(entry.tag())) {
            throw new WalCorruptException("entry " + entry.lsn() + " is lost");
        }
        Optional<ByteBuffer> command = EntryBytes.command(entry.payload());
        try {
            if (command.isPresent()
                    && Command.decode(command.get()) instanceof Command.Upgrade(long version)
                    && version > StateVersion.latest()) {
                throw new UnsupportedVersionException(
                        "entry " + entry.lsn() + " needs version " + version + " of the state; use a newer Walnut");
            }
        } catch (MalformedException e) {
            throw new IOException(
                    "cannot replay entry " + entry.lsn() + ": " + e.getMessage() + "; use the Walnut that wrote it", e);
        }
    }

    @Override
    public void close() throws IOException {
        wal.close();
    }
}
