package io.walnut.cli.backup;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.members.SkippedEntries;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.Wal;
import io.walnut.wal.WalGapException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Reads Raft entries from backups. Keeps one segment at a time on disk, so it suits reads in ascending order. Not thread-safe. */
final class BackupEntries implements AutoCloseable {
    /** For a WAL that only adopts segments. Its sizes limit what can be written, not what can be read. */
    private static final WalOptions READING = WalOptions.defaults()
            .withSizes(1 << 20, 64 << 10, 1 << 20)
            .withPastPageCache(false)
            .withSpareSegments(0);

    private final Archive archive;
    private final Path fetched;
    private final Wal entries;
    private String loadedBackup = "";

    /** The node had deleted an entry before the backup was made. */
    static final class MissingEntryException extends IOException {
        private static final long serialVersionUID = 1;

        MissingEntryException(String message) {
            super(message);
        }
    }

    BackupEntries(Archive archive, Path scratch) throws IOException {
        this.archive = archive;
        this.fetched = scratch.resolve("fetched");
        this.entries = Wal.open(scratch.resolve("entries"), READING);
    }

    /** Reads an entry whose live records are needed. The cleaner may have reduced the entry, so it may not be fit for a replay. */
    WalRecord readStored(Backup backup, long lsn) throws IOException, InterruptedException {
        if (Thread.interrupted()) { // reads of the WAL ignore interrupts, and a replay can take long
            throw new InterruptedException();
        }
        if (!backup.id().equals(loadedBackup) || lsn < entries.startLsn() || lsn >= entries.endLsn()) {
            load(backup, lsn);
        }
        return entry(lsn).orElseThrow(() -> missing(backup, lsn));
    }

    /** Reads an entry that is to be applied. Fails unless the backup has all of it. */
    WalRecord read(Backup backup, long lsn) throws IOException, InterruptedException {
        WalRecord stored = readStored(backup, lsn);
        if (EntryTag.isReduced(stored.tag())) {
            throw missing(backup, lsn);
        }
        WalRecord entry = new SkippedEntries(backup.skipped()).forReplay(stored);
        Optional<ByteBuffer> command = EntryBytes.command(entry.payload());
        // The state would pass over what it does not know.
        if (command.isPresent()
                && decode(command.get()) instanceof Command.Upgrade(long version)
                && version > StateVersion.latest()) {
            throw new UnsupportedVersionException(
                    "entry " + lsn + " needs version " + version + " of the state; use a newer Walnut");
        }
        return entry;
    }

    /**
     * The range of a segment's entries that can be replayed.
     *
     * @param endLsn the first entry that cannot be replayed, or the end of the segment
     * @param lastMs the time of the last entry before {@code endLsn} that has one, or 0
     */
    record Whole(long endLsn, long lastMs, Set<String> deleted) {}

    /** Looks at the entries of a verified segment in a range. */
    Whole wholeEntries(Path segment, long fromLsn, long toLsn) throws IOException {
        entries.adoptVerified(List.of(segment), toLsn);
        loadedBackup = "";
        Set<String> deleted = new HashSet<>();
        long end = fromLsn;
        for (; end < toLsn; end++) {
            WalRecord entry =
                    entry(end).filter(found -> !EntryTag.isReduced(found.tag())).orElse(null);
            if (entry == null) {
                break;
            }
            commandIfValid(entry).flatMap(BackupEntries::deletedName).ifPresent(deleted::add);
        }
        long lastMs = 0;
        for (long lsn = end - 1; lsn >= fromLsn && lastMs == 0; lsn--) {
            Optional<ByteBuffer> command = EntryBytes.command(entries.read(lsn).payload());
            lastMs = command.isPresent() ? timeMs(decode(command.get())) : 0;
        }
        return new Whole(end, lastMs, deleted);
    }

    /** Where segments overlap, the later one counts. */
    private void load(Backup backup, long lsn) throws IOException, InterruptedException {
        long end = Long.MAX_VALUE;
        for (Backup.Stored segment : backup.segments().reversed()) {
            if (segment.fromLsn() <= lsn && lsn < segment.toLsn()) {
                try {
                    entries.adoptVerified(archive.fetch(List.of(segment), fetched), Math.min(end, segment.toLsn()));
                } finally {
                    DurableFiles.deleteTree(fetched);
                }
                loadedBackup = backup.id();
                return;
            }
            if (segment.fromLsn() <= lsn) {
                break;
            }
            end = Math.min(end, segment.fromLsn());
        }
        throw missing(backup, lsn);
    }

    /** Empty if the cleaner has removed the entry, or an operator has accepted its loss. */
    private Optional<WalRecord> entry(long lsn) throws IOException {
        try {
            return Optional.of(entries.read(lsn)).filter(entry -> EntryTag.isOfNode(entry.tag()));
        } catch (WalGapException e) {
            return Optional.empty();
        }
    }

    private static IOException missing(Backup backup, long lsn) {
        return new MissingEntryException("that point needs entry " + lsn + ", which the node had deleted before backup "
                + backup.id() + "; the nearest points are " + (lsn > 0 ? "--to-index " + (lsn - 1) + " and " : "")
                + "--backup " + backup.id());
    }

    static Command decode(ByteBuffer command) throws IOException {
        try {
            return Command.decode(command);
        } catch (MalformedException e) {
            throw new IOException("cannot replay an entry: " + e.getMessage() + "; use the Walnut that wrote it", e);
        }
    }

    @Override
    public void close() throws IOException {
        entries.close();
    }

    /** A backup must not fail because of a command that the state has rejected. */
    private static Optional<Command> commandIfValid(WalRecord entry) {
        try {
            Optional<ByteBuffer> command = EntryBytes.command(entry.payload());
            return command.isEmpty() ? Optional.empty() : Optional.of(Command.decode(command.get()));
        } catch (MalformedException e) {
            return Optional.empty();
        }
    }

    /** Returns the log or topic that a command tries to delete. */
    private static Optional<String> deletedName(Command command) {
        return switch (command) {
            case Command.Delete delete -> Optional.of(delete.name());
            case Command.DeleteSeries delete -> Optional.of(delete.series().name());
            case Command.SoftDelete delete -> Optional.of(delete.series().name());
            default -> Optional.empty();
        };
    }

    /** Returns whether a command for {@code name} applies to a log, that is, whether it names the log itself or the log's topic. */
    static boolean covers(String name, String log) {
        return name.equals(log)
                || (LogName.partitionNumber(log) >= 0 && LogName.parent(log).equals(name));
    }

    /** Returns the time that the leader gave the command, or 0. */
    static long timeMs(Command command) {
        return switch (command) {
            case Command.Append append -> append.timestampMs();
            case Command.AtomicAppend atomic -> atomic.timestampMs();
            case Command.Create create -> create.timestampMs();
            case Command.Configure configure -> configure.timestampMs();
            case Command.ConfigureSeries configure -> configure.timestampMs();
            case Command.CreateSeries create -> create.timestampMs();
            case Command.GrowSeries grow -> grow.timestampMs();
            case Command.ConfigureTopicQueue queue -> queue.timestampMs();
            case Command.MoveTopicCursor move -> move.timestampMs();
            case Command.EndTransaction end -> end.timestampMs();
            case Command.Lease lease -> lease.timestampMs();
            case Command.Redeliver redeliver -> redeliver.timestampMs();
            case Command.UseQueues use -> use.timestampMs();
            case Command.Expire expire -> expire.timestampMs();
            case Command.Retain retain -> retain.timestampMs();
            case Command.SoftDelete delete -> delete.timestampMs();
            case Command.Undelete undelete -> undelete.timestampMs();
            case Command.Import imported -> imported.timestampMs();
            default -> 0;
        };
    }
}
