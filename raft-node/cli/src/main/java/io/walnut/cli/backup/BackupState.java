package io.walnut.cli.backup;

import com.google.common.base.Throwables;
import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.objects.CorruptObjectException;
import io.walnut.node.objects.MissingObjectException;
import io.walnut.node.pack.DamagedPackException;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.read.AcceptedLossException;
import io.walnut.node.read.ArchiveReader;
import io.walnut.node.read.PageReader;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** The logs at a point of the backups. Downloads the index, but a segment or a part of a pack only when a read needs it. Not thread-safe. */
final class BackupState implements AutoCloseable {
    private static final long HEAP_BATCHES = 500_000;
    private static final int MAINTAIN_EVERY = 1024;
    private static final int PAGE_BYTES = 1 << 20;
    private static final int PAGE_RECORDS = 16_384;
    private static final long CACHE_BYTES = 16 << 20;
    /** Longer than all attempts of a request together. */
    private static final Duration READ_TIMEOUT = Duration.ofMinutes(15);

    private final Archive archive;
    private final Path directory;
    private final LogsState replicated;
    private final BackupEntries entries;
    /** The backups that hold the entries, by the last entry that is taken from each. */
    private final NavigableMap<Long, Backup> backups = new TreeMap<>();

    private final Cache<Long, ByteBuffer> extentPages = CacheBuilder.newBuilder()
            .concurrencyLevel(1)
            .maximumWeight(CACHE_BYTES)
            .<Long, ByteBuffer>weigher((_, command) -> command.capacity())
            .build();

    private BackupPacks packs;
    private @Nullable Substitutes substitutes;
    private @Nullable ArchiveReader archived;
    private long lastLsn = -1;
    private ByteBuffer lastCommand = ByteBuffer.allocate(0);

    /** @param directory a new directory, which closing deletes */
    BackupState(Archive archive, Path directory) throws IOException {
        this.archive = archive;
        this.packs = new BackupPacks(archive, List.of());
        this.directory = Files.createDirectories(directory);
        this.replicated = new LogsState(directory, HEAP_BATCHES);
        this.entries = new BackupEntries(archive, directory);
        this.substitutes = new Substitutes(archive, packs, null, directory.resolve("original"));
    }

    /** Returns a state that replays every command as the cluster has applied it. Some of its archived records may be unreadable. */
    static BackupState withoutSubstitutes(Archive archive, Path directory) throws IOException {
        var state = new BackupState(archive, directory);
        state.substitutes = null;
        return state;
    }

    void load(Backup backup) throws IOException, InterruptedException {
        Path image = archive.fetch(backup.imageAndIndexFiles(), directory.resolve("snapshot"))
                .getFirst();
        backups.put(SnapshotImage.load(image, replicated).index(), backup);
        packs = new BackupPacks(archive, List.of(backup));
        if (substitutes != null) {
            substitutes = new Substitutes(archive, packs, backup, directory.resolve("original"));
        }
    }

    /** Applies the entries of a later backup, up to {@code index}. */
    void replay(Backup later, long index) throws IOException, InterruptedException {
        while (index() < index) {
            var _ = applyNext(later);
        }
    }

    /** Applies one entry of a later backup, and returns the result of its command. */
    Optional<ByteBuffer> applyNext(Backup later) throws IOException, InterruptedException {
        return apply(later, next(later));
    }

    /** Returns the id of the log with this name or, if there is none, that of partition 0 of the topic. */
    Optional<Long> idOf(String name) {
        return state().logs()
                .describe(name)
                .or(() ->
                        state().topics().partitions(name) > 0 ? state().logs().describe(name + "/0") : Optional.empty())
                .map(LogInfo::id);
    }

    /** Returns the log with this name or, if there is none, the partitions of the topic with this name. Some may be missing until {@link #upgrade}. */
    List<LogInfo> logsOf(String name) {
        return state().logs()
                .describe(name)
                .map(List::of)
                .orElseGet(() -> IntStream.range(0, state().topics().partitions(name))
                        .mapToObj(number -> state().logs().describe(name + "/" + number))
                        .flatMap(Optional::stream)
                        .toList());
    }

    private Optional<ByteBuffer> next(Backup later) throws IOException, InterruptedException {
        return EntryBytes.command(entries.read(later, index() + 1).payload());
    }

    private Optional<ByteBuffer> apply(Backup later, Optional<ByteBuffer> command)
            throws IOException, InterruptedException {
        long lsn = index() + 1;
        Optional<Command> substitute = substitutes == null ? Optional.empty() : substitutes.of(later, lsn, command);
        Optional<ByteBuffer> result =
                substitute.map(Command::encode).or(() -> command).map(bytes -> replicated.apply(lsn, bytes));
        backups.values().removeIf(backup -> backup.id().equals(later.id()));
        backups.put(lsn, later);
        if (lsn % MAINTAIN_EVERY == 0) {
            while (replicated.maintain(Long.MAX_VALUE)) {}
        }
        return result;
    }

    /** Ends the replay and prepares the state for reading. Must be called before any read. */
    void finish() {
        abortTransactions();
        archived = new ArchiveReader(packs, CACHE_BYTES, READ_TIMEOUT, Environment.system());
    }

    /** Aborts the open transactions, as a restore of the whole cluster does. */
    void abortTransactions() {
        long lsn = index();
        for (TransactionInfo known : state().transactions().all()) {
            if (known.status() == TransactionInfo.Status.OPEN) {
                ByteBuffer _ = replicated.apply(
                        ++lsn, new Command.EndTransaction(0, known.id(), known.producer(), false).encode());
            }
        }
    }

    /** Upgrades a finished state to a version whose topics are stored and have all their partitions. */
    void upgrade() {
        ByteBuffer _ = replicated.apply(
                Math.max(index() + 1, state().nextLsn()), new Command.Upgrade(StateVersion.WHOLE_TOPICS).encode());
    }

    /** Returns the last entry, or -1. */
    long index() {
        return backups.isEmpty() ? -1 : backups.lastKey();
    }

    /** Returns the backup that holds the last entry. */
    Backup backup() {
        return backups.lastEntry().getValue();
    }

    LogStateMachine state() {
        return replicated.state();
    }

    /** Reads a page at an offset below the end of the log. */
    RecordPage read(LogInfo log, long offset) throws IOException {
        return read(log, offset, log.endOffset(), false);
    }

    /** @param skipsLost whether to return an empty page for lost records */
    RecordPage read(LogInfo log, long offset, long toOffset, boolean skipsLost) throws IOException {
        return read(log, offset, toOffset, skipsLost, 1);
    }

    /** Reads a page that is smaller by a divisor. */
    RecordPage read(LogInfo log, long offset, long toOffset, boolean skipsLost, int divisor) throws IOException {
        var query = new PageReader.Query(
                offset, toOffset, Math.ceilDiv(PAGE_RECORDS, divisor), Math.ceilDiv(PAGE_BYTES, divisor), null);
        try {
            return pages(log.id(), offset)
                    .read(log.id(), query)
                    .filter(page -> page.nextOffset() > offset)
                    .orElseThrow(() -> new DamagedBackupException("the index has no batch there"));
        } catch (IOException e) {
            String message =
                    "cannot read offset " + offset + " of log '" + log.name() + "' from the backup: " + e.getMessage();
            if (e instanceof PageReader.UnreadableException unreadable
                    && Throwables.getCausalChain(e).stream()
                            .anyMatch(cause -> cause instanceof AcceptedLossException
                                    || cause instanceof MissingObjectException
                                    || cause instanceof BackupEntries.MissingEntryException)) {
                if (skipsLost) {
                    return RecordPage.empty(unreadable.endOffset);
                }
                message += ". To go on without these records, add --skip-to " + unreadable.endOffset
                        + ", or --skip-lost for all that are lost";
            }
            throw Throwables.getCausalChain(e).stream()
                            .anyMatch(cause -> cause instanceof DamagedBackupException
                                    || cause instanceof DamagedPackException
                                    || cause instanceof CorruptObjectException
                                    || cause instanceof MissingObjectException)
                    ? new DamagedBackupException(message)
                    : new IOException(message, e);
        }
    }

    /** Returns a reader for one read at an offset. */
    PageReader pages(long logId, long offset) {
        boolean isArchived = offset < state().archive().extents(logId).endOffset();
        return new PageReader(
                this::state, isArchived ? this::extentPage : this::command, Objects.requireNonNull(archived));
    }

    /** Partitions that are read in turn would otherwise download the segments with their pages of extents in turn. */
    private ByteBuffer extentPage(long lsn) throws IOException {
        ByteBuffer command = extentPages.getIfPresent(lsn);
        if (command == null) {
            command = command(lsn);
            extentPages.put(lsn, command);
        }
        return command.duplicate();
    }

    /** Returns the command of an entry. Caches the last one, because the batches of an entry are read consecutively. */
    private ByteBuffer command(long lsn) throws IOException {
        if (lsn != lastLsn) {
            lastCommand = fetch(lsn);
            lastLsn = lsn;
        }
        return lastCommand.duplicate();
    }

    private ByteBuffer fetch(long lsn) throws IOException {
        try {
            return EntryBytes.command(entries.readStored(
                                    Objects.requireNonNull(backups.ceilingEntry(lsn))
                                            .getValue(),
                                    lsn)
                            .payload())
                    .orElseThrow(() -> new DamagedBackupException("entry " + lsn + " holds no command"));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }

    @Override
    public void close() throws IOException {
        try (replicated;
                entries;
                var _ = substitutes) {
            if (archived != null) {
                archived.close();
            }
        }
        DurableFiles.deleteTree(directory);
    }
}
