package io.walnut.node.raft;

import io.walnut.node.metrics.NodeEvents;
import io.walnut.node.raft.health.WalSize;
import io.walnut.node.raft.members.Membership;
import io.walnut.node.raft.repair.DamagedStart;
import io.walnut.node.raft.repair.StorageMaintenance;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.state.AppliedSignal;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.node.raft.state.Submission;
import io.walnut.node.raft.storage.Damage;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.TermHistory;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.vote.LostEntryDetector;
import io.walnut.node.raft.vote.VoteStore;
import io.walnut.node.read.AcceptedLossException;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.Applier;
import org.apache.ratis.server.impl.ElectionPause;
import org.apache.ratis.server.impl.RaftLogSeam;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.apache.ratis.util.function.CheckedSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adapts a {@link ReplicatedState} to Ratis's state machine. {@link #initialize} also opens the WAL and installs our log in the
 * division. Applying a command does no I/O.
 *
 * <p>Threads: one thread at a time applies commands, captures the state for snapshots and reloads it. Another one writes
 * the snapshots. Ratis calls {@link #pause} from a third, with the server's lock held.
 */
public final class WalnutStateMachine extends BaseStateMachine implements Applier.Commands, Applier.Snapshots {
    /**
     * A system property that keeps Ratis's own log, so that a benchmark can compare ours with it. There are no snapshots and no
     * checks of the vote then, and the benchmark needs a directory of its own. Not for any other use.
     */
    static final String STOCK_LOG_PROPERTY = "walnut.bench.stock-log";

    private static final Logger LOG = LoggerFactory.getLogger(WalnutStateMachine.class);

    private final ReplicatedState state;
    private final WalOptions walOptions;
    private final AppliedSignal applied;
    private final Consumer<Throwable> onLogFailed;

    /** Total size of the commands applied since the last snapshot. */
    private final AtomicLong bytesSinceSnapshot = new AtomicLong();

    private final SnapshotStore snapshots;
    private final Damage damage;
    final StorageMaintenance keeper;
    final TermHistory terms;
    private final LostEntryDetector promises;
    private volatile LongConsumer onChange = _ -> {};
    private volatile @Nullable Wal wal;
    private volatile @Nullable Membership membership;
    private volatile @Nullable WalSize walSize;
    private volatile @Nullable Duration snapshotPause;
    private volatile RaftServer.@Nullable Division stockLog;

    /** The configuration entry in force, serialized. Owned by the applying thread. */
    private ByteBuffer configuration = ByteBuffer.allocate(0);

    public WalnutStateMachine(
            ReplicatedState state,
            Path groupDirectory,
            WalOptions walOptions,
            AppliedSignal applied,
            Consumer<Throwable> onLogFailed) {
        this.snapshots = new SnapshotStore(groupDirectory);
        this.state = state;
        this.walOptions = walOptions;
        this.applied = applied;
        this.onLogFailed = onLogFailed;
        this.damage = new Damage(groupDirectory.resolve("wal").toString());
        this.promises = new LostEntryDetector(groupDirectory);
        this.keeper = new StorageMaintenance(damage);
        this.terms = new TermHistory(groupDirectory);
        promises.abstainWhile(keeper::whyAbstain);
        promises.standOnlyIf(keeper::mayLead);
        snapshots.onSuspect(damage::suspect);
    }

    // ---- lifecycle

    @Override
    public void initialize(RaftServer server, RaftGroupId groupId, RaftStorage storage) throws IOException {
        super.initialize(server, groupId, storage);
        getLifeCycle().startAndTransition(() -> open(server, groupId, storage), IOException.class);
    }

    private void open(RaftServer server, RaftGroupId groupId, RaftStorage storage) throws IOException {
        if (usesStockLog()) {
            LOG.warn("{}: {} is set: using Ratis's own log, for a benchmark", getId(), STOCK_LOG_PROPERTY);
            stockLog = server.getDivision(groupId);
            return;
        }
        Path group = storage.getStorageDir().getRoot().toPath();
        snapshots.open();
        Wal opened = new DamagedStart(group, walOptions, snapshots)
                .open(
                        damage,
                        server.getId(),
                        server.getDivision(groupId).getRaftConf().getCurrentPeers());
        wal = opened;
        try {
            terms.open(opened.endLsn());
            loadLatest();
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
                    division ->
                            WalRaftLog.create(division, storage, server.getProperties(), opened, snapshots, damage));
            keepPromises(server.getDivision(groupId));
        } catch (IOException | RuntimeException e) {
            opened.close();
            throw e;
        }
    }

    private void keepPromises(RaftServer.Division division) throws IOException {
        WalRaftLog log = (WalRaftLog) division.getRaftLog();
        boolean alone = Objects.requireNonNull(membership).checkDirectory();
        promises.open(log.promisedEntries(), alone, allowed -> ElectionPause.set(division, allowed));
        log.promisedEntries().keptBy(promises);
    }

    /** May be called again while paused, because Ratis pauses once per installation, even if the previous one never completed. */
    @Override
    public void pause() {
        try {
            snapshots.beforeInstall();
        } catch (IOException e) {
            throw new UncheckedIOException("cannot make the received snapshot durable", e);
        }
    }

    /**
     * Continues from an installed snapshot, in the thread that applies entries. Waits until the log has adopted the snapshot,
     * which Ratis starts in parallel. Before that, the LSNs to which the snapshot refers still have this member's old entries,
     * which may never have been committed.
     */
    @Override
    public void reinitialize() throws IOException {
        snapshots.awaitInstalled();
        loadLatest();
    }

    private void loadLatest() throws IOException {
        Optional<SnapshotImage> latest = snapshots.loadLatest(state);
        if (latest.isPresent()) {
            SnapshotImage image = latest.get();
            configuration = image.configuration();
            setLastAppliedTermIndex(TermIndex.valueOf(image.term(), image.index()));
            bytesSinceSnapshot.set(0);
            applied.advance(image.index());
        }
    }

    @Override
    public void close() {
        storeTerms();
        getLifeCycle().checkStateAndClose();
    }

    // ---- commands

    @Override
    public TransactionContext preAppendTransaction(TransactionContext transaction) {
        RaftClientRequest request = transaction.getClientRequest();
        if (request != null && request.getMessage() instanceof Submission submission) {
            submission.markAppended();
        }
        return transaction;
    }

    @Override
    public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
        LogEntryProto entry = transaction.getLogEntry();
        ByteString command = entry.getStateMachineLogEntry().getLogData();
        ByteBuffer result = apply(entry.getTerm(), entry.getIndex(), command.asReadOnlyByteBuffer());
        return CompletableFuture.completedFuture(Message.valueOf(UnsafeByteOperations.unsafeWrap(result)));
    }

    @Override
    public ByteBuffer apply(long term, long index, ByteBuffer command) {
        int size = command.remaining();
        ByteBuffer result = state.apply(index, command);
        bytesSinceSnapshot.addAndGet(size);
        updateLastAppliedTermIndex(term, index);
        applied.advance(index);
        onChange.accept(index);
        return result;
    }

    /** Every term begins with an entry that is not a command, so every change of term passes through here. */
    @Override
    public void notifyTermIndexUpdated(long term, long index) {
        terms.applied(getLastAppliedTermIndex(), TermIndex.valueOf(term, index));
        updateLastAppliedTermIndex(term, index);
        applied.advance(index);
    }

    @Override
    public void notifyConfigurationChanged(long term, long index, RaftConfigurationProto change) {
        configuration = LogEntryProto.newBuilder()
                .setTerm(term)
                .setIndex(index)
                .setConfigurationEntry(change)
                .build()
                .toByteString()
                .asReadOnlyByteBuffer();
        onChange.accept(index);
    }

    void checkDirectoryWith(Membership members) {
        membership = members;
    }

    /** Sets what is called with the index of each applied command and configuration. */
    void onChange(LongConsumer listener) {
        onChange = listener;
    }

    @Override
    public void notifyLogFailed(Throwable cause, @Nullable LogEntryProto failedEntry) {
        onLogFailed.accept(cause);
    }

    // ---- snapshots

    @Override
    public long takeSnapshot() throws IOException {
        return beginSnapshot().get();
    }

    /** Only captures the state. The result writes the snapshot while entries are applied; it is durable on return. */
    @Override
    public CheckedSupplier<Long, IOException> beginSnapshot() throws IOException {
        long begin = System.nanoTime();
        TermIndex at = getLastAppliedTermIndex();
        if (at.getIndex() < 0 || usesStockLog()) {
            return () -> RaftLog.INVALID_LOG_INDEX;
        }
        ByteBuffer members = configuration;
        long bytes = bytesSinceSnapshot.get();
        ReplicatedState.Capture capture = state.capture();
        snapshotPause = Duration.ofNanos(System.nanoTime() - begin);
        return () -> {
            try (capture) {
                storeTerms(); // no start applies these entries again
                snapshots.take(at, members, capture, wal());
            }
            bytesSinceSnapshot.updateAndGet(all -> Math.max(0, all - bytes));
            NodeEvents.snapshotTaken(at.getIndex(), System.nanoTime() - begin);
            LOG.info("{}: snapshot at {} took {} ms", getId(), at, (System.nanoTime() - begin) / 1_000_000);
            return at.getIndex();
        };
    }

    Optional<Duration> snapshotPause() {
        return Optional.ofNullable(snapshotPause);
    }

    /** A failure must not prevent a snapshot, which may be needed to free space. The storage thread retries and reports it. */
    private void storeTerms() {
        try {
            if (damage.isRepairable()) {
                terms.store();
            }
        } catch (IOException e) {
            LOG.debug("{}: cannot store the history of terms", getId(), e);
        }
    }

    @Override
    public SnapshotStore getStateMachineStorage() {
        return snapshots;
    }

    /** Deletes all snapshots except the latest. */
    void keepLatestSnapshot() throws IOException {
        snapshots.keepLatest();
    }

    /** Called by a timer, because it takes the lock of the WAL, and a status must be answered even while the disk hangs. */
    void measureWal() {
        Wal open = wal;
        if (open != null) {
            walSize = new WalSize(
                    open.stats().bytesOnDisk(), open.bytesBelow(Math.min(applied.index(), state.neededLsn())));
        }
    }

    Optional<WalSize> walSize() {
        return Optional.ofNullable(walSize);
    }

    /** Returns the lowest LSN that the state needs. Thread-safe. */
    long neededLsn() {
        return state.neededLsn();
    }

    /** Returns whether the segments that the state does not need have as many bytes as a full one. */
    boolean hasMuchToFree() {
        Wal open = wal;
        return open != null
                && open.bytesBelow(Math.min(applied.index(), state.neededLsn())) >= walOptions.segmentBytes();
    }

    /** Returns the directory in which Ratis receives snapshots. */
    Path snapshotsInTransfer() {
        return snapshots.getTmpDir().toPath();
    }

    /** Returns the record of what this member has acknowledged to the others. */
    LostEntryDetector promises() {
        return promises;
    }

    /** Returns the damaged places found in the log. */
    Damage damage() {
        return damage;
    }

    long bytesSinceSnapshot() {
        return bytesSinceSnapshot.get();
    }

    static boolean usesStockLog() {
        return Boolean.getBoolean(STOCK_LOG_PROPERTY);
    }

    /**
     * Reads the command of an applied entry from the log.
     *
     * @throws io.walnut.wal.WalTrimmedException if the entry was trimmed because nothing needed it any more
     * @throws IOException if the entry cannot be read or has no command
     */
    ByteBuffer readCommand(long lsn) throws IOException {
        return readCommand(lsn, null);
    }

    /** With {@code release}, the result may be a view as of {@link Wal#borrow}. */
    ByteBuffer readCommand(long lsn, @Nullable Consumer<Runnable> release) throws IOException {
        RaftServer.Division stock = stockLog;
        if (stock != null) {
            LogEntryProto entry = stock.getRaftLog().get(lsn);
            return Objects.requireNonNull(entry)
                    .getStateMachineLogEntry()
                    .getLogData()
                    .asReadOnlyByteBuffer();
        }
        ByteBuffer entry =
                damage.noticing(lsn, () -> release == null ? wal().read(lsn).payload() : wal().borrow(lsn, release));
        if (!entry.hasRemaining()) {
            throw new AcceptedLossException(lsn);
        }
        return EntryBytes.command(entry).orElseThrow(() -> new IOException("entry " + lsn + " has no command"));
    }

    Wal wal() {
        return Objects.requireNonNull(wal, "not initialized");
    }
}
