package io.walnut.cli.backup;

import com.google.common.collect.Collections2;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.bootstrap.RestoredMember;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.wal.BatchTooLargeException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackIds;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Restores the state at an index or a time. It loads the last backup before that point, or begins with nothing, and then replays
 * entries from the segments of the next backup. If one of them is missing, it fails rather than restore another point.
 */
public final class Restore implements AutoCloseable {

    private final Archive archive;
    private final List<BackupId> ids;
    private final long toIndex;
    private final @Nullable Instant toTime;

    /** The positions in {@code ids} of the backups that have already been compared with their predecessor. */
    private final Set<Integer> compared = new HashSet<>();

    /** The entries of a backup do not follow those of the one before it. */
    static final class OtherLineException extends IOException {
        private static final long serialVersionUID = 1;

        OtherLineException(String message) {
            super(message);
        }
    }

    /** The index counts only if there is no time. */
    Restore(Archive archive, List<BackupId> ids, long toIndex, @Nullable Instant toTime) {
        this.archive = archive;
        this.ids = ids;
        this.toIndex = toIndex;
        this.toTime = toTime;
    }

    /**
     * Builds the directory of a member, and returns the last entry of the old cluster in it.
     *
     * @param scratch a directory on the same file system, which the caller deletes
     * @param allowIncomplete whether to go on without the packs of which no backup has a good copy
     */
    public long into(RaftOptions options, Path scratch, PackCopies copies, boolean allowIncomplete)
            throws IOException, InterruptedException {
        long index = index(scratch);
        int before = countUpTo(index);
        List<Backup> used = new ArrayList<>();
        try (RestoredMember member = new RestoredMember(options)) {
            if (before > 0) {
                used.add(archive.read(ids.get(before - 1)));
                load(used.getLast(), member, scratch.resolve("base"));
            }
            if (member.index() < index) {
                used.add(read(before));
            }
            BackupPacks packs = new BackupPacks(archive, used);
            try (BackupEntries entries = new BackupEntries(archive, scratch);
                    var substitutes = new Substitutes(
                            archive, packs, before > 0 ? used.getFirst() : null, scratch.resolve("original"))) {
                while (member.index() < index) {
                    WalRecord entry = entries.read(used.getLast(), member.index() + 1);
                    Optional<Command> substitute =
                            substitutes.of(used.getLast(), member.index() + 1, EntryBytes.command(entry.payload()));
                    if (substitute.isPresent()) {
                        member.addInstead(entry, substitute.get());
                    } else {
                        member.add(entry);
                    }
                }
            }
            var present = new PackIds();
            for (Pack pack : member.neededPacks()) {
                if (packs.has(pack)) {
                    present.add(pack.id());
                } else if (!allowIncomplete) {
                    throw new DamagedBackupException("backup " + used.getFirst().id() + " lacks " + pack.name()
                            + " (--allow-incomplete restores everything else)");
                }
            }
            copies.copy(
                    Collections2.filter(member.neededPacks(), pack -> present.contains(pack.id())),
                    packs::read,
                    allowIncomplete);
            copies.deleteSurplus(packs);
            member.adoptPacks();
            member.finish();
            return index;
        } catch (BatchTooLargeException e) {
            throw new IOException("an entry is too large for the new cluster; give it the old limits with --set", e);
        }
    }

    /**
     * Opens the state at the chosen point for reading one log or topic.
     *
     * @param search whether to ignore the point, and to take the last state of the log that the backups can provide
     */
    LogSearch.Found stateWith(LogSearch.Wanted log, boolean search, Path scratch)
            throws IOException, InterruptedException {
        try (var finder = new LogSearch(archive, ids, this, log, scratch)) {
            return search ? finder.last() : finder.at(index(scratch));
        }
    }

    /** Returns the last range of entries after an index that the backups are not known to have, such as "from index 3 to 9". */
    Optional<String> gapAfter(long index) throws IOException {
        for (int position = ids.size() - 1; position >= countUpTo(index); position--) {
            Backup.Replay replay = archive.read(ids.get(position)).replay();
            long previous = position == 0 ? -1 : ids.get(position - 1).index();
            long known = replay != null && replay.fromIndex() == previous ? replay.toIndex() : previous;
            if (known < ids.get(position).index()) {
                return Optional.of("from index " + (Math.max(known, index) + 1) + " to "
                        + ids.get(position).index());
            }
        }
        return Optional.empty();
    }

    /** Returns the last entry of the chosen point. */
    long index(Path scratch) throws IOException, InterruptedException {
        long index = toTime == null ? toIndex : indexAt(toTime, scratch);
        if (index < 0) {
            throw new IOException("the cluster had no logs at " + toTime + "; choose a later time");
        }
        if (index > ids.getLast().index()) {
            throw tooLate();
        }
        return index;
    }

    int countUpTo(long index) {
        return (int) ids.stream().filter(id -> id.index() <= index).count();
    }

    private void load(Backup backup, RestoredMember member, Path directory) throws IOException, InterruptedException {
        Set<String> needed = Set.copyOf(SnapshotImage.readHeader(
                        archive.fetch(backup.files().subList(0, 1), directory).getFirst())
                .files());
        var _ = archive.fetch(
                backup.files().stream()
                        .filter(stored -> needed.contains(stored.file().name()))
                        .toList(),
                directory);
        member.load(directory);
    }

    /** Reads a backup whose entries are to follow those of the one before it. */
    Backup read(int position) throws IOException, InterruptedException {
        Backup backup = archive.read(ids.get(position));
        if (position > 0 && !archive.read(ids.get(position - 1)).precedes(backup.history())) {
            throw new IOException("backups " + ids.get(position - 1) + " and " + backup.id()
                    + " come from different clusters; restore one of them with --backup");
        }
        Backup.Replay replay = backup.replay();
        if (position > 0 && replay != null && !replay.continues(ids.get(position - 1))) {
            throw new OtherLineException(
                    "backup " + backup.id() + " is not known to continue " + ids.get(position - 1)
                            + ", as when a cluster has been put back to older volumes; restore one of them with --backup, or a point that is not between them");
        }
        if (position > 0 && replay == null && compared.add(position)) {
            OptionalLong differing = BackupOverlap.compare(archive, ids.get(position - 1), backup)
                    .differingEntry();
            if (differing.isPresent()) {
                throw new OtherLineException(
                        "backup " + backup.id() + " does not continue " + ids.get(position - 1)
                                + ": they have different entries at index " + differing.getAsLong()
                                + ", as when a cluster has been put back to older volumes; restore one of them with --backup, or a point that is not between them");
            }
        }
        return backup;
    }

    /** Returns the index to restore for a point in time. */
    private long indexAt(Instant time, Path scratch) throws IOException, InterruptedException {
        int before =
                (int) ids.stream().takeWhile(id -> !id.time().isAfter(time)).count();
        var point = new PointInTime(time, before == 0 ? -1 : ids.get(before - 1).index());
        // A backup that seems to reach the time may be from a clock that was ahead. The next one then has the rewind.
        long reachedMs = -1;
        try (BackupEntries entries = new BackupEntries(archive, scratch)) {
            for (int position = before; position < ids.size(); position++) {
                boolean confirms = reachedMs >= 0;
                Instant made = ids.get(position).time();
                Backup next;
                try {
                    next = read(position);
                    addEntries(point, entries, next, position);
                } catch (OtherLineException | DamagedBackupException | BackupEntries.MissingEntryException e) {
                    if (confirms) {
                        break;
                    }
                    throw e;
                }
                // A backup with --allow-stale does not say how far it is complete.
                boolean agrees = confirms && next.completeMs() == 0 && !made.isBefore(time);
                boolean reaches = (point.isPassed() || next.completeMs() >= time.toEpochMilli() || agrees)
                        && ids.stream()
                                .skip(position + 1L)
                                .noneMatch(id -> id.time().isBefore(made));
                reachedMs = reaches ? Math.max(made.toEpochMilli(), next.completeMs()) : -1;
                if (reaches && confirms) {
                    break;
                }
                if (reaches) {
                    point.leaveOutWhatHasNoTime();
                }
            }
        }
        if (reachedMs < 0) {
            throw tooLate();
        }
        point.requireCertain(reachedMs);
        return point.index();
    }

    private void addEntries(PointInTime point, BackupEntries entries, Backup backup, int position)
            throws IOException, InterruptedException {
        try {
            for (long lsn = position == 0 ? 0 : ids.get(position - 1).index() + 1;
                    lsn <= ids.get(position).index();
                    lsn++) {
                Optional<ByteBuffer> command =
                        EntryBytes.command(entries.read(backup, lsn).payload());
                if (command.isPresent()) {
                    point.add(lsn, BackupEntries.decode(command.get()));
                }
            }
        } catch (BackupEntries.MissingEntryException e) {
            if (!point.isPassed()) {
                throw e;
            }
        }
    }

    private IOException tooLate() {
        return new IOException(
                "no backup is known to reach that point; make another one, or leave out the option to restore "
                        + ids.getLast());
    }

    @Override
    public void close() {
        archive.close();
    }
}
