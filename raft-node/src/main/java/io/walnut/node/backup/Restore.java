package io.walnut.node.backup;

import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.RestoredMember;
import io.walnut.node.raft.log.EntryBytes;
import io.walnut.node.raft.log.EntryTag;
import io.walnut.node.raft.snapshot.SnapshotImage;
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
    private final long toIndex;
    private final Instant toTime;
    private final @Nullable BackupId base;

    /** Null if the base is the point itself. */
    private final @Nullable BackupId next;

    /** One of the two limits has its largest value. */
    Restore(Archive archive, List<BackupId> ids, long toIndex, Instant toTime) throws IOException {
        this.archive = archive;
        this.toIndex = toIndex;
        this.toTime = toTime;
        int before = (int) ids.stream()
                .takeWhile(id -> id.index() <= toIndex && !id.time().isAfter(toTime))
                .count();
        this.base = before == 0 ? null : ids.get(before - 1);
        boolean exact = base != null && (base.index() == toIndex || base.time().equals(toTime));
        if (!exact && before == ids.size()) {
            throw new IOException("the newest backup ends before that point, at index "
                    + ids.getLast().index() + " and " + ids.getLast().time()
                    + "; make another backup, or leave out the option to restore this one");
        }
        this.next = exact ? null : ids.get(before);
    }

    /**
     * Builds the directory of a member, and returns the last entry of the old cluster in it.
     *
     * @param scratch a directory on the same file system, which the caller deletes
     */
    public long into(RaftOptions options, Path scratch) throws IOException, InterruptedException {
        try (RestoredMember member = new RestoredMember(options)) {
            if (base != null) {
                load(archive.read(base), member, scratch.resolve("base"));
            }
            if (next != null && next.index() > member.index()) {
                try (Wal entries = Wal.open(scratch.resolve("entries"), options.wal())) {
                    adopt(next, member.index(), entries, scratch.resolve("next"));
                    replay(entries, member);
                }
            }
            long index = member.index();
            if (index < 0) {
                throw new IOException("the cluster had no logs at " + toTime + "; choose a later time");
            }
            member.finish();
            return index;
        } catch (BatchTooLargeException e) {
            throw new IOException("an entry is too large for the new cluster; give it the old limits with --set", e);
        }
    }

    private void load(Backup backup, RestoredMember member, Path directory) throws IOException, InterruptedException {
        Set<String> needed = Set.copyOf(SnapshotImage.read(
                        archive.fetch(backup.files().subList(0, 1), directory).getFirst())
                .segments());
        var _ = archive.fetch(
                backup.files().stream()
                        .filter(stored -> needed.contains(stored.file().name()))
                        .toList(),
                directory);
        member.load(directory);
    }

    /** Fetches the segments from the one with entry {@code from} on. */
    private void adopt(BackupId id, long from, Wal entries, Path directory) throws IOException, InterruptedException {
        List<Backup.Stored> segments = new ArrayList<>();
        for (Backup.Stored stored : archive.read(id).files().stream().skip(1).toList()) {
            if (stored.fromLsn() <= from) {
                segments.clear();
            }
            if (stored.fromLsn() <= toIndex) {
                segments.add(stored);
            }
        }
        if (segments.isEmpty() || segments.getFirst().fromLsn() > from + 1) {
            throw missing(from + 1);
        }
        entries.adoptVerified(archive.fetch(segments, directory), Math.min(id.index(), toIndex) + 1);
    }

    private void replay(Wal entries, RestoredMember member) throws IOException {
        Optional<WalRecord> shared =
                member.index() < entries.startLsn() ? Optional.empty() : entry(entries, member.index());
        if (shared.isPresent() && !member.endsWith(shared.get())) {
            throw new IOException("backups " + base + " and " + next
                    + " come from different clusters; restore one of them with --backup");
        }
        long last = toTime.equals(Instant.MAX) ? toIndex : lastInTime(entries, member.index());
        for (long lsn = member.index() + 1; lsn <= last; lsn++) {
            member.add(require(entries, lsn));
        }
    }

    /** Trims and removals of logs carry no time. Those after the last entry that is in time are left out, which keeps more. */
    private long lastInTime(Wal entries, long after) throws IOException {
        long last = after;
        for (long lsn = after + 1; lsn < entries.endLsn(); lsn++) {
            Optional<ByteBuffer> command =
                    EntryBytes.command(require(entries, lsn).payload());
            long timeMs = command.isPresent() ? timeMs(command.get()) : 0;
            if (timeMs > toTime.toEpochMilli()) {
                break;
            }
            last = timeMs > 0 ? lsn : last;
        }
        return last;
    }

    /** Returns the time that the leader gave the command, or 0. */
    private static long timeMs(ByteBuffer command) throws IOException {
        return switch (decode(command)) {
            case Command.Append append -> append.timestampMs();
            case Command.Transaction transaction -> transaction.timestampMs();
            case Command.Create create -> create.timestampMs();
            case Command.Configure configure -> configure.timestampMs();
            case Command.Lease lease -> lease.timestampMs();
            case Command.Expire expire -> expire.timestampMs();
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

    private WalRecord require(Wal entries, long lsn) throws IOException {
        WalRecord entry = entry(entries, lsn).orElseThrow(() -> missing(lsn));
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

    private IOException missing(long lsn) {
        return new IOException("that point needs entry " + lsn + ", which the node had deleted before backup " + next
                + "; the nearest points are " + (lsn > 0 ? "--to-index " + (lsn - 1) + " and " : "") + "--backup "
                + next);
    }

    @Override
    public void close() {
        archive.close();
    }
}
