package io.walnut.node.raft;

import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.clean.SpacePressure;
import io.walnut.node.raft.health.WalSize;
import io.walnut.node.raft.repair.DamagedStart;
import io.walnut.node.raft.repair.StorageMaintenance;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.state.AppliedSignal;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.node.raft.state.StateStorage;
import io.walnut.node.raft.storage.Damage;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.SharedEntries;
import io.walnut.node.raft.storage.TermHistory;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.vote.VoteStore;
import io.walnut.node.read.AcceptedLossException;
import io.walnut.node.task.Environment;
import io.walnut.node.task.SharedSync;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.command.BatchReader;
import io.walnut.wal.logs.command.Command.AppendItem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.RaftLogSeam;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.util.function.CheckedConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A member's files: the WAL, the snapshots and the history of terms, together with the damage found in them and the thread that
 * repairs it. Opens them in the right order, and hands the WAL to the Raft log, which closes it. Thread-safe.
 */
public final class RaftGroupStorage implements StateStorage {
    private static final Logger LOG = LoggerFactory.getLogger(RaftGroupStorage.class);

    private final ReplicatedState state;
    private final Predicate<ByteBuffer> hasTime; // created once, because every applied entry needs it
    private final Path directory;
    private final SharedEntries sharedEntries =
            new SharedEntries(Runtime.getRuntime().maxMemory() / 48);
    private final WalOptions walOptions;
    private final DamagedStart.Opener opener;
    private final AppliedSignal applied;
    private final CheckedConsumer<RaftServer.Division, IOException> onLogInstalled;

    private final SnapshotStore snapshots;
    private final Damage damage;
    final TermHistory terms;
    private final StorageMaintenance maintenance;

    private volatile @Nullable Wal wal;
    private volatile @Nullable WalRaftLog log;
    private volatile @Nullable WalSize walSize;
    private volatile LongSupplier freeBytes = () -> Long.MAX_VALUE;

    /**
     * Creates the storage without opening it.
     *
     * @param directory the directory of the Raft group
     * @param onLogInstalled the last step of {@link #open}; it may throw to refuse the start
     */
    public RaftGroupStorage(
            ReplicatedState state,
            Path directory,
            WalOptions walOptions,
            AppliedSignal applied,
            CheckedConsumer<RaftServer.Division, IOException> onLogInstalled) {
        this(state, directory, walOptions, Wal::open, applied, onLogInstalled);
    }

    RaftGroupStorage(
            ReplicatedState state,
            Path directory,
            WalOptions walOptions,
            DamagedStart.Opener opener,
            AppliedSignal applied,
            CheckedConsumer<RaftServer.Division, IOException> onLogInstalled) {
        this.opener = opener;
        this.state = state;
        this.hasTime = state::hasTime;
        this.directory = directory;
        this.walOptions = walOptions;
        this.applied = applied;
        this.onLogInstalled = onLogInstalled;
        this.snapshots = new SnapshotStore(directory);
        this.damage = new Damage(directory.resolve("wal").toString());
        this.terms = new TermHistory(directory);
        this.maintenance = new StorageMaintenance(damage);
        snapshots.onSuspect(damage::suspect);
        snapshots.keepForBackups(this::keptForBackups);
    }

    // ---- opening

    @Override
    public void open(RaftServer server, RaftGroupId groupId, RaftStorage storage, Consumer<SnapshotPoint> onLoaded)
            throws IOException {
        RaftServer.Division division = server.getDivision(groupId);
        Path group = storage.getStorageDir().getRoot().toPath();
        snapshots.open();
        Wal opened = new DamagedStart(group, walOptions, snapshots, opener)
                .open(damage, server.getId(), division.getRaftConf().getCurrentPeers());
        wal = opened;
        try {
            terms.open(opened.endLsn());
            loadLatest().ifPresent(onLoaded);
            if (damage.isRepairable()) {
                VoteStore.recover(
                        group,
                        groupId.getUuid(),
                        server.getId().toString(),
                        storage.getMetadataFile(),
                        opened.endLsn() == 0);
            }
            RaftLogSeam.install(
                    server,
                    groupId,
                    seam -> WalRaftLog.create(seam, storage, server.getProperties(), opened, snapshots, damage));
            log = (WalRaftLog) division.getRaftLog();
            log().acknowledgedEntries().setTerms(terms);
            onLogInstalled.accept(division);
            opened.bypassPageCacheWhile(log()::tryBypassPageCache);
            opened.overlapWritesAfter(SharedSync.GAP);
        } catch (IOException | RuntimeException e) {
            opened.close();
            throw e;
        }
    }

    /**
     * Starts scrubbing, repairing and cleaning. Call this when Ratis runs.
     *
     * @param history returns the id that distinguishes this group from others with the same cluster id
     */
    void startMaintenance(
            RaftServer.Division division,
            Supplier<String> history,
            LongSupplier freeBytes,
            Duration eraseWithin,
            Consumer<Throwable> onBroken) {
        this.freeBytes = freeBytes;
        WalRaftLog open = log;
        if (open != null) {
            maintenance.start(
                    new MemberStore(
                            new RatisConsensus(division),
                            open,
                            state,
                            snapshots,
                            terms,
                            directory,
                            walOptions.segmentBytes(),
                            history,
                            pressure(freeBytes),
                            eraseWithin),
                    Environment.system(),
                    onBroken);
        }
    }

    /** Returns the version of the state that these files need, including a switch that is not applied yet. Does not block. */
    int stateVersion() {
        WalRaftLog open = log;
        return Math.max(state.version(), open == null ? 0 : open.stateVersion());
    }

    StorageMaintenance maintenance() {
        return maintenance;
    }

    Damage damage() {
        return damage;
    }

    WalRaftLog log() {
        return Objects.requireNonNull(log, "not open");
    }

    Wal wal() {
        return Objects.requireNonNull(wal, "not open");
    }

    // ---- entries

    /**
     * Reads the command of an applied entry from the log.
     *
     * @param release if not null, the result may be a view of a mapped segment, as with {@link Wal#borrow}
     * @throws io.walnut.wal.WalTrimmedException if the entry was trimmed because nothing needed it any more
     * @throws IOException if the entry cannot be read or has no command
     */
    ByteBuffer readCommand(long lsn, @Nullable Consumer<Runnable> release) throws IOException {
        Optional<ByteBuffer> recent = copyIfBypassed(lsn, 0, Integer.MAX_VALUE);
        ByteBuffer entry = recent.isPresent()
                ? recent.get()
                : damage.readOrRecord(
                        lsn, () -> release == null ? wal().read(lsn).payload() : wal().borrow(lsn, release));
        if (!entry.hasRemaining()) {
            throw new AcceptedLossException(lsn);
        }
        ByteBuffer command =
                EntryBytes.command(entry).orElseThrow(() -> new IOException("entry " + lsn + " has no command"));
        sharedEntries.learn(lsn, entry, command);
        return command;
    }

    private Optional<ByteBuffer> copyIfBypassed(long lsn, int position, int maxLength) {
        WalRaftLog open = log;
        return open == null ? Optional.empty() : open.copyIfBypassed(lsn, position, maxLength);
    }

    private Optional<ByteBuffer> readPart(long lsn, int position, int length) throws WalException {
        Optional<ByteBuffer> recent = copyIfBypassed(lsn, position, length);
        return recent.isPresent() ? recent : wal().readUnverified(lsn, position, length);
    }

    /** Returns a source of batches that works like {@link #readCommand}, but reads only a part of an entry where it can. */
    BatchReader.Source batches(@Nullable Consumer<Runnable> release) {
        return new BatchReader.Source() {
            @Override
            public ByteBuffer readCommand(long lsn) throws IOException {
                return RaftGroupStorage.this.readCommand(lsn, release);
            }

            @Override
            public @Nullable AppendItem readBatch(long logId, BatchLocation location) throws IOException {
                try {
                    return sharedEntries.read(RaftGroupStorage.this::readPart, logId, location);
                } catch (WalException e) {
                    return null; // reading the whole entry reports the cause, and records any damage
                }
            }
        };
    }

    @Override
    public void recordTerm(TermIndex previous, TermIndex next) {
        terms.applied(previous, next);
    }

    @Override
    public void recordCommand(long term, long index, ByteBuffer command) {
        terms.fingerprints.applied(term, index, command, hasTime);
    }

    /** A failure must not prevent a snapshot, which may be needed to free space. The maintenance thread retries and reports it. */
    @Override
    public void storeTerms() {
        try {
            if (damage.isRepairable()) {
                terms.store();
            }
        } catch (IOException e) {
            LOG.debug("{}: cannot store the history of terms", directory, e);
        }
    }

    // ---- snapshots

    @Override
    public SnapshotStore snapshots() {
        return snapshots;
    }

    @Override
    public void writeSnapshot(SnapshotPoint point, ReplicatedState.Capture capture) throws IOException {
        storeTerms(); // after a restart, the entries in the snapshot are not applied again
        snapshots.take(point.last(), point.configuration(), capture, wal());
    }

    @Override
    public void beforeInstall() throws IOException {
        terms.fingerprints.clear();
        snapshots.beforeInstall();
    }

    @Override
    public Optional<SnapshotPoint> loadInstalled() throws IOException {
        snapshots.awaitInstalled();
        terms.fingerprints.clear(); // again, because entries were applied until now
        return loadLatest();
    }

    private Optional<SnapshotPoint> loadLatest() throws IOException {
        return snapshots
                .loadLatest(state)
                .map(image -> new SnapshotPoint(TermIndex.valueOf(image.term(), image.index()), image.configuration()));
    }

    // ---- disk space

    /** Called by a timer, because it takes the lock of the WAL, and a status request must be answered even while the disk hangs. */
    void measureWal() {
        Wal open = wal;
        if (open != null) {
            walSize = new WalSize(open.stats().bytesOnDisk(), unneededBytes(open));
        }
    }

    /** Returns the result of the last {@link #measureWal}. */
    Optional<WalSize> walSize() {
        return Optional.ofNullable(walSize);
    }

    /** Returns the lowest LSN that the state or the next backup needs. */
    long neededLsn() {
        return Math.min(state.neededLsn(), keptForBackups());
    }

    private long keptForBackups() {
        return state instanceof LogsState logs && !isShortOfSpace()
                ? logs.keptForBackups(System.currentTimeMillis())
                : Long.MAX_VALUE;
    }

    /** See {@link SpacePressure#isShort}. */
    boolean isShortOfSpace() {
        return pressure(freeBytes).isShort(walSize().map(WalSize::bytes).orElse(0L));
    }

    /** Returns whether the segments that the state does not need add up to at least one full segment. */
    boolean hasMuchToFree() {
        Wal open = wal;
        return open != null && unneededBytes(open) >= walOptions.segmentBytes();
    }

    SpacePressure pressure(LongSupplier freeBytes) {
        return new SpacePressure(state, freeBytes, walOptions.segmentBytes());
    }

    private long unneededBytes(Wal open) {
        return open.bytesBelow(Math.min(applied.index(), neededLsn()));
    }
}
