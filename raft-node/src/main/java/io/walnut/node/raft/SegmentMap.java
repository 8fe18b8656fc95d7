package io.walnut.node.raft;

import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.wal.SealedFiles;
import io.walnut.wal.Wal;
import io.walnut.wal.WalStats;
import java.util.ArrayList;
import java.util.List;

/**
 * The segments of a member's WAL, oldest first. An LSN is the index of its Raft entry.
 *
 * @param startLsn the WAL is trimmed up to here
 * @param neededLsn no log needs the entries before this one
 */
public record SegmentMap(long startLsn, long neededLsn, long endLsn, List<Piece> pieces) {
    public enum Kind {
        SEALED,
        /** Rewritten without its dead entries. */
        CLEANED,
        /** A range without a file. */
        HOLE,
        ACTIVE
    }

    /** One segment, or several adjacent ones. {@code toLsn} is exclusive. */
    public record Piece(Kind kind, long fromLsn, long toLsn, long bytes, int files) {}

    /** Takes the lock of the WAL, and thus blocks while the disk hangs. */
    public static SegmentMap of(RaftGroupNode raft) {
        WalRaftLog log = (WalRaftLog) raft.division().getRaftLog();
        Wal wal = log.wal();
        List<Piece> pieces = new ArrayList<>();
        for (SealedFiles.Part part : wal.sealedFiles().parts()) {
            Kind kind = part.isHole() ? Kind.HOLE : part.hasGaps() ? Kind.CLEANED : Kind.SEALED;
            pieces.add(new Piece(kind, part.lsns().from(), part.lsns().to(), part.bytes(), part.isHole() ? 0 : 1));
        }
        WalStats stats = wal.stats();
        long activeFrom = pieces.isEmpty() ? stats.startLsn() : pieces.getLast().toLsn();
        pieces.add(new Piece(
                Kind.ACTIVE, Math.min(activeFrom, stats.endLsn()), stats.endLsn(), stats.activeSegmentBytes(), 1));
        long needed = Math.clamp(raft.logs().pages().state().batches().neededLsn(), stats.startLsn(), stats.endLsn());
        return new SegmentMap(stats.startLsn(), needed, stats.endLsn(), pieces);
    }

    /** Returns this map with at most {@code most} pieces, which must be 2 or more. The active segment stays alone. */
    public SegmentMap condensed(int most) {
        List<Piece> sealed = pieces.subList(0, pieces.size() - 1);
        int step = Math.max(1, Math.ceilDiv(sealed.size(), most - 1));
        List<Piece> fewer = new ArrayList<>();
        for (int i = 0; i < sealed.size(); i += step) {
            fewer.add(merged(sealed.subList(i, Math.min(sealed.size(), i + step))));
        }
        fewer.add(pieces.getLast());
        return new SegmentMap(startLsn, neededLsn, endLsn, fewer);
    }

    private static Piece merged(List<Piece> adjacent) {
        Kind first = adjacent.getFirst().kind();
        return new Piece(
                adjacent.stream().allMatch(piece -> piece.kind() == first) ? first : Kind.SEALED,
                adjacent.getFirst().fromLsn(),
                adjacent.getLast().toLsn(),
                adjacent.stream().mapToLong(Piece::bytes).sum(),
                adjacent.stream().mapToInt(Piece::files).sum());
    }
}
