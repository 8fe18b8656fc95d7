package io.walnut.cli.backup;

import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.vote.DurableFiles;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.Wal;
import io.walnut.wal.WalGapException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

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

    /** Reads an entry for the sake of its live records. The cleaner may have reduced it. */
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
        WalRecord entry = readStored(backup, lsn);
        if (EntryTag.isReduced(entry.tag())) {
            throw missing(backup, lsn);
        }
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
}
