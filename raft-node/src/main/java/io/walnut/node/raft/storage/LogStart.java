package io.walnut.node.raft.storage;

import io.walnut.node.raft.storage.VisibleEntries.Bounds;
import io.walnut.node.raft.vote.LostEntryDetector;
import io.walnut.node.raft.vote.RaftGroupKind;
import io.walnut.node.raft.vote.StartRefusedException;
import io.walnut.node.raft.vote.StartRefusedException.Reason;
import io.walnut.wal.SealedFiles;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto.LogEntryBodyCase;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.jspecify.annotations.Nullable;

/** Fits the WAL to the latest snapshot when the log is opened or a snapshot is installed, and finds the entries that Ratis needs at the start. */
final class LogStart {
    /** A start reads at most this much in search of reduced entries. */
    private static final long MAX_SEARCHED_BYTES = 64 << 20;

    private final Wal wal;
    private final SnapshotSource snapshots;
    private final VisibleEntries visible;

    LogStart(Wal wal, SnapshotSource snapshots, VisibleEntries visible) {
        this.wal = wal;
        this.snapshots = snapshots;
        this.visible = visible;
    }

    /**
     * Makes the entries visible, and passes configurations and the last metadata entry to {@code consumer}.
     *
     * @param storedTerm the latest term that this member has seen
     * @return the last durable entry
     */
    long run(
            long lastIndexInSnapshot,
            RaftGroupId groupId,
            Path groupDirectory,
            long storedTerm,
            Consumer<LogEntryProto> consumer)
            throws IOException {
        TermIndex snapshot = snapshots.latest().orElse(null);
        snapshots.configuration().ifPresent(consumer);
        SnapshotFit fit = SnapshotFit.atStart(wal, snapshots, groupDirectory);
        if (snapshot != null && fit == SnapshotFit.UNKNOWN) {
            // This throws and so refuses the start, because an adoption could drop acknowledged entries.
            long _ = wal.tag(snapshot.getIndex());
        }
        if (fit != SnapshotFit.CONTINUES) {
            // A crash came between the publication of an installed snapshot and its adoption.
            snapshots.adoptInto(wal);
        }
        boolean endsUnreadable =
                visible.damage.isRepairable() && keepsUnreadableEnd(snapshot, storedTerm, groupDirectory);
        long start = wal.startLsn();
        long end = wal.endLsn();
        if (start > lastIndexInSnapshot + 1) {
            throw new StartRefusedException(
                    Reason.SNAPSHOT_MISSING,
                    groupDirectory,
                    "the log begins at " + start + ", but the last snapshot ends at " + lastIndexInSnapshot);
        }
        // Some entries before the snapshot stay visible, for followers that were away briefly.
        // A promoted Raft group hides entry 0, so an empty member gets a snapshot: all promoted records or none.
        long preserved = RaftGroupKind.of(groupId.getUuid()) == RaftGroupKind.PROMOTED
                ? Math.clamp(lastIndexInSnapshot, 0, FollowerRetention.PRESERVED_ENTRIES)
                : FollowerRetention.PRESERVED_ENTRIES;
        long first = Math.max(
                knowsTermBefore(start, lastIndexInSnapshot) ? start : start + 1, lastIndexInSnapshot + 1 - preserved);
        if (first <= lastIndexInSnapshot && !isIntact(Math.max(start, first - 1), lastIndexInSnapshot)) {
            first = lastIndexInSnapshot + 1;
        }
        TermIndex before = first > start && first <= lastIndexInSnapshot
                ? EntryTag.termIndex(wal.tag(first - 1), first - 1)
                : snapshot;
        visible.setBounds(new Bounds(first, end - 1, before));
        visible.cacheTagsFrom(Math.max(first, lastIndexInSnapshot));
        if (first <= lastIndexInSnapshot) {
            // It may be the last entry, whose term must be known even if it is damaged later.
            long _ = visible.cacheTag(lastIndexInSnapshot);
        }
        loadTail(Math.max(first, lastIndexInSnapshot + 1), end, consumer);
        if (endsUnreadable) {
            visible.setTermOfLast(storedTerm);
        }
        return Math.max(end - 1, lastIndexInSnapshot);
    }

    /** Continues the log after a snapshot that was installed while it was open. Returns the snapshot's last entry. */
    TermIndex fromInstalled(long lastIndexInSnapshot, FlushIndex flushed, AcknowledgedEntries acknowledged)
            throws IOException {
        snapshots.afterInstall();
        TermIndex snapshot = snapshots
                .latest()
                .filter(latest -> latest.getIndex() == lastIndexInSnapshot)
                .orElseThrow(() -> new IOException("the installed snapshot at " + lastIndexInSnapshot
                        + " is not valid; valid is " + snapshots.latest()));
        Bounds empty = new Bounds(lastIndexInSnapshot + 1, lastIndexInSnapshot, snapshot);
        FlushIndex.WalChange adoption =
                () -> flushed.shrink(() -> snapshots.adoptInto(wal), empty, lastIndexInSnapshot);
        switch (SnapshotFit.of(wal, snapshot)) {
            case CONTINUES -> visible.hideBefore(lastIndexInSnapshot + 1, snapshot);
            case DIFFERS -> adoption.run();
            case UNKNOWN -> acknowledged.withoutVote(adoption);
        }
        return snapshot;
    }

    /** Whether both entries can be read, and no entry between them was cleaned or lost. */
    private boolean isIntact(long from, long to) throws WalException {
        long searchedBytes = 0;
        for (SealedFiles.Part part : wal.sealedFiles().parts()) {
            long first = Math.max(from, part.lsns().from());
            long end = Math.min(to + 1, part.lsns().to());
            if (first < end && (part.isHole() || part.hasGaps())) {
                return false;
            }
            if (first < end && !wal.sealedFiles().isOriginal(part)) {
                searchedBytes += part.bytes()
                        * (end - first)
                        / (part.lsns().to() - part.lsns().from());
                if (searchedBytes > MAX_SEARCHED_BYTES
                        || LongStream.range(first, end).anyMatch(this::isReduced)) {
                    return false;
                }
            }
        }
        return hasTerm(from) && hasTerm(to);
    }

    private boolean isReduced(long index) {
        try {
            return EntryTag.isReduced(wal.tag(index));
        } catch (WalException e) {
            return false; // the repair handles the entry when a follower needs it
        }
    }

    private boolean hasTerm(long index) throws WalException {
        return (visible.damage.isRepairable() ? visible.readableTag(index) : wal.tag(index)) > EntryTag.ACCEPTED_LOSS;
    }

    /**
     * Handles unreadable entries at the end of the log. Ratis needs the term of the last entry, and so does a repair. That term lies
     * between the term of the last readable entry and the stored term, so it is known if the two are equal. Otherwise the entries are
     * dropped, and the member gives up its vote.
     *
     * @return whether the log ends with unreadable entries of the stored term
     */
    private boolean keepsUnreadableEnd(@Nullable TermIndex snapshot, long storedTerm, Path groupDirectory)
            throws IOException {
        TermIndex readable = snapshot;
        long last = wal.endLsn() - 1;
        for (; last > (snapshot == null ? RaftLog.INVALID_LOG_INDEX : snapshot.getIndex()); last--) {
            long tag = visible.readableTag(last);
            if (tag != RecentTags.UNKNOWN) {
                readable = EntryTag.termIndex(tag, last);
                break;
            }
        }
        if (last == wal.endLsn() - 1) {
            return false;
        }
        // A member without a vote may have lost its stored term, or the knowledge of where its log ended.
        if (readable != null && readable.getTerm() == storedTerm && !LostEntryDetector.hasForfeited(groupDirectory)) {
            return true;
        }
        LostEntryDetector.forfeitVote(groupDirectory);
        wal.truncateAfter(last);
        visible.damage.narrow(last + 1, Long.MAX_VALUE, OffsetRanges.NONE);
        return false;
    }

    /** The term of the entry before the first visible one must be known. */
    private static boolean knowsTermBefore(long start, long lastIndexInSnapshot) {
        return start == RaftLog.LEAST_VALID_LOG_INDEX || start == lastIndexInSnapshot + 1;
    }

    private void loadTail(long from, long end, Consumer<LogEntryProto> consumer) throws IOException {

        long lastMetadata = RaftLog.INVALID_LOG_INDEX;
        for (long index = from; index < end; index++) {
            LogEntryBodyCase kind = EntryTag.kind(visible.cacheTag(index));
            if (kind == LogEntryBodyCase.CONFIGURATIONENTRY) {
                consumer.accept(visible.load(index));
            } else if (kind == LogEntryBodyCase.METADATAENTRY && visible.damage.firstFrom(from) > index) {
                lastMetadata = index;
            }
        }
        if (lastMetadata != RaftLog.INVALID_LOG_INDEX) {
            consumer.accept(visible.load(lastMetadata));
        }
    }
}
