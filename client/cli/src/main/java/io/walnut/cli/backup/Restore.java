package io.walnut.cli.backup;

import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.bootstrap.RestoredMember;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.vote.DurableFiles;
import io.walnut.wal.BatchTooLargeException;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.Wal;
import io.walnut.wal.WalGapException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.LogIndex;
import io.walnut.wal.logs.MalformedException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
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
     */
    public long into(RaftOptions options, Path scratch) throws IOException, InterruptedException {
        long index = toTime == null ? toIndex : indexAt(toTime, options, scratch);
        if (index < 0) {
            throw new IOException("the cluster had no logs at " + toTime + "; choose a later time");
        }
        if (index > ids.getLast().index()) {
            throw tooLate();
        }
        int before = (int) ids.stream().filter(id -> id.index() <= index).count();
        try (RestoredMember member = new RestoredMember(options)) {
            if (before > 0) {
                load(archive.read(ids.get(before - 1)), member, scratch.resolve("base"));
            }
            if (member.index() < index) {
                Backup next = read(before);
                try (Wal entries = Wal.open(scratch.resolve("entries"), options.wal())) {
                    adopt(next, member.index() + 1, index, entries, scratch);
                    while (member.index() < index) {
                        member.add(require(next, entries, member.index() + 1));
                    }
                }
            }
            member.finish();
            return index;
        } catch (BatchTooLargeException e) {
            throw new IOException("an entry is too large for the new cluster; give it the old limits with --set", e);
        }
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
    private Backup read(int position) throws IOException {
        Backup backup = archive.read(ids.get(position));
        if (position > 0 && !archive.read(ids.get(position - 1)).precedes(backup.history())) {
            throw new IOException("backups " + ids.get(position - 1) + " and " + backup.id()
                    + " come from different clusters; restore one of them with --backup");
        }
        return backup;
    }

    /** Replaces {@code entries} with the segments of a backup that hold the entries {@code first} to {@code last}. */
    private void adopt(Backup backup, long first, long last, Wal entries, Path scratch)
            throws IOException, InterruptedException {
        List<Backup.Stored> segments = new ArrayList<>();
        for (Backup.Stored stored : backup.segments()) {
            if (stored.fromLsn() <= first) {
                segments.clear();
            }
            if (stored.fromLsn() <= last) {
                segments.add(stored);
            }
        }
        if (segments.isEmpty() || segments.getFirst().fromLsn() > first) {
            throw missing(backup, first);
        }
        Path fetched = scratch.resolve("fetched");
        entries.adoptVerified(archive.fetch(segments, fetched), last + 1);
        DurableFiles.deleteTree(fetched);
    }

    /** Trims and removals of logs carry no time. Those after the last entry that is in time are left out, which keeps more. */
    private long indexAt(Instant time, RaftOptions options, Path scratch) throws IOException, InterruptedException {
        int before =
                (int) ids.stream().takeWhile(id -> !id.time().isAfter(time)).count();
        long index = before == 0 ? -1 : ids.get(before - 1).index();
        long lsn = index + 1;
        try (Wal entries = Wal.open(scratch.resolve("entries"), options.wal())) {
            for (int position = before; position < ids.size(); position++) {
                Backup next = read(position);
                long last = ids.get(position).index();
                if (lsn <= last) {
                    adopt(next, lsn, last, entries, scratch);
                }
                for (; lsn <= last; lsn++) {
                    Optional<ByteBuffer> command =
                            EntryBytes.command(require(next, entries, lsn).payload());
                    long timeMs = command.isPresent() ? timeMs(command.get()) : 0;
                    if (timeMs > time.toEpochMilli()) {
                        return index;
                    }
                    index = timeMs > 0 ? lsn : index;
                }
                if (next.completeMs() >= time.toEpochMilli()) {
                    return index;
                }
            }
        }
        throw tooLate();
    }

    private IOException tooLate() {
        return new IOException(
                "no backup is known to reach that point; make another one, or leave out the option to restore "
                        + ids.getLast());
    }

    /** Returns the time that the leader gave the command, or 0. */
    private static long timeMs(ByteBuffer command) throws IOException {
        return switch (decode(command)) {
            case Command.Append append -> append.timestampMs();
            case Command.Transaction transaction -> transaction.timestampMs();
            case Command.Create create -> create.timestampMs();
            case Command.Configure configure -> configure.timestampMs();
            case Command.CreateSeries create -> create.timestampMs();
            case Command.GrowSeries grow -> grow.timestampMs();
            case Command.EndTransaction end -> end.timestampMs();
            case Command.Lease lease -> lease.timestampMs();
            case Command.Expire expire -> expire.timestampMs();
            case Command.Retain retain -> retain.timestampMs();
            default -> 0;
        };
    }

    private static Command decode(ByteBuffer command) throws IOException {
        try {
            return Command.decode(command);
        } catch (MalformedException e) {
            throw new IOException("cannot replay an entry: " + e.getMessage() + "; use the Walnut that wrote it", e);
        }
    }

    private static WalRecord require(Backup backup, Wal entries, long lsn) throws IOException, InterruptedException {
        if (Thread.interrupted()) { // reads of the WAL ignore interrupts, and a replay can take long
            throw new InterruptedException();
        }
        WalRecord entry = entry(entries, lsn).orElseThrow(() -> missing(backup, lsn));
        Optional<ByteBuffer> command = EntryBytes.command(entry.payload());
        // The state would pass over what it does not know.
        if (command.isPresent()
                && decode(command.get()) instanceof Command.Upgrade(long version)
                && version > LogIndex.VERSION) {
            throw new UnsupportedVersionException(
                    "entry " + lsn + " needs version " + version + " of the state; use a newer Walnut");
        }
        return entry;
    }

    /** Empty if the cleaner has removed the entry, or an operator has accepted its loss. */
    private static Optional<WalRecord> entry(Wal entries, long lsn) throws IOException {
        try {
            return Optional.of(entries.read(lsn)).filter(entry -> EntryTag.isOfNode(entry.tag()));
        } catch (WalGapException e) {
            return Optional.empty();
        }
    }

    private static IOException missing(Backup backup, long lsn) {
        return new IOException("that point needs entry " + lsn + ", which the node had deleted before backup "
                + backup.id() + "; the nearest points are " + (lsn > 0 ? "--to-index " + (lsn - 1) + " and " : "")
                + "--backup " + backup.id());
    }

    @Override
    public void close() {
        archive.close();
    }
}
