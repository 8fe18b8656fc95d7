package io.walnut.node.raft.storage;

import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalGapException;
import java.io.IOException;
import org.apache.ratis.proto.RaftProtos.LogEntryProto.LogEntryBodyCase;
import org.apache.ratis.server.protocol.TermIndex;

/** Whether a WAL continues where a snapshot ends. It does not if the snapshot was received and is not adopted yet. */
public enum SnapshotFit {
    CONTINUES,
    DIFFERS,
    /** The snapshot's last entry is damaged in the WAL, and no other entry shows what it was. */
    UNKNOWN;

    public static SnapshotFit of(Wal wal, TermIndex snapshot) throws IOException {
        long index = snapshot.getIndex();
        if (index < wal.startLsn() || index >= wal.endLsn()) {
            return wal.startLsn() == index + 1 ? CONTINUES : DIFFERS;
        }
        for (long at = index; at < wal.endLsn(); at++) {
            long tag = tag(wal, at);
            // A later entry confirms a damaged one if it has the same term, or marks it as committed.
            if (EntryTag.term(tag) == snapshot.getTerm()) {
                return CONTINUES;
            }
            if (at == index && tag != RecentTags.UNKNOWN) {
                return DIFFERS;
            }
            if (EntryTag.kind(tag) == LogEntryBodyCase.METADATAENTRY
                    && EntryBytes.decode(wal.read(at).payload())
                                    .getMetadataEntry()
                                    .getCommitIndex()
                            >= index) {
                return CONTINUES;
            }
        }
        // If no readable entry follows, the last readable one must have the snapshot's term. The repair fetches the
        // rest.
        long last = wal.endLsn() - 1;
        while (last > wal.startLsn() && tag(wal, last) == RecentTags.UNKNOWN) {
            last--;
        }
        return EntryTag.term(tag(wal, last)) == snapshot.getTerm() ? CONTINUES : UNKNOWN;
    }

    private static long tag(Wal wal, long index) throws WalException {
        try {
            return wal.tag(index);
        } catch (WalCorruptException | WalGapException e) {
            return RecentTags.UNKNOWN;
        }
    }
}
