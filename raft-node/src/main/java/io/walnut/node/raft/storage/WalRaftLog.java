package io.walnut.node.raft.storage;

import io.walnut.node.raft.entry.Entry;
import io.walnut.node.raft.state.Submission;
import io.walnut.node.raft.storage.VisibleEntries.Bounds;
import io.walnut.node.raft.vote.VoteStore;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.WalStorageFullException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto.LogEntryBodyCase;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.exceptions.AlreadyClosedException;
import org.apache.ratis.server.impl.RaftLogSeam;
import org.apache.ratis.server.metrics.RaftLogMetricsBase;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.util.AutoCloseableLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Raft log, stored in our WAL: index = LSN, one record per entry, tag = term and kind ({@link EntryTag}).
 *
 * <p>An append hands the entry to the WAL and returns. The entry is readable at once, and durable later ({@link FlushIndex}).
 *
 * <p>A purge moves only the first index that Ratis sees. Segments are deleted in the background when no snapshot and no named log
 * needs them ({@link SnapshotSource#trimFloor}).
 *
 * <p>An I/O failure ends the log for good: futures fail, the state machine is told by {@code notifyLogFailed}, and the log
 * closes. A follower survives a full disk while it appends ({@link LeaderEntries}). A leader stops accepting commands
 * before its disk is full ({@code FreeSpaceMonitor}).
 *
 * <p>Threads: {@code append}, {@code truncate}, {@code purge} and {@code onSnapshotInstalled} exclude each other by the write
 * lock of the base class. Reads take no lock. If the WAL has too much in flight, appends block.
 */
public final class WalRaftLog extends ReadableLog {
    private static final Logger LOG = LoggerFactory.getLogger(WalRaftLog.class);

    private final RaftLogSeam.Division division;
    private final RaftStorage storage;
    private final VoteStore votes;
    private final Wal wal;
    private final SnapshotSource snapshots;
    private final RaftLogMetricsBase metrics;
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    private final AtomicBoolean closed = new AtomicBoolean();
    private final Trimmer trimmer;
    private final FollowerRetention catchingUp;
    private final LogStart start;
    private final LeaderEntries leaderEntries;
    private final AcknowledgedEntries promised;
    private final StoredEntries stored;

    private WalRaftLog(
            RaftLogSeam.Division division,
            RaftStorage storage,
            RaftProperties properties,
            VoteStore votes,
            Wal wal,
            SnapshotSource snapshots,
            Damage damage) {
        super(division, properties, wal, damage);
        this.division = division;
        this.storage = storage;
        this.votes = votes;
        this.wal = wal;
        this.snapshots = snapshots;
        this.metrics = new RaftLogMetricsBase(division.memberId());
        this.start = new LogStart(wal, snapshots, visible);
        this.leaderEntries = new LeaderEntries(getName(), division, visible, flushed, new TargetOfLeader());
        this.promised = new AcknowledgedEntries(
                getName(),
                visible,
                flushed,
                () -> isOpened() ? getLastCommittedIndex() : INVALID_LOG_INDEX,
                division.currentTerm());
        this.trimmer = new Trimmer(getName(), wal, snapshots, this::fail);
        this.stored = new StoredEntries(
                this,
                wal,
                division.lock(),
                new DroppedSegments(storage.getStorageDir().getRoot().toPath()));
        this.catchingUp = new FollowerRetention(System::nanoTime);
    }

    /**
     * Creates a log over {@code wal}, which it then owns. Call {@code open} before using it.
     *
     * @throws StartRefusedException if the stored vote cannot be trusted
     */
    public static WalRaftLog create(
            RaftLogSeam.Division division,
            RaftStorage storage,
            RaftProperties properties,
            Wal wal,
            SnapshotSource snapshots,
            Damage damage)
            throws IOException {
        Path group = storage.getStorageDir().getRoot().toPath();
        VoteStore votes = VoteStore.open(
                group,
                division.memberId().getGroupId().getUuid(),
                division.memberId().getPeerId().toString(),
                storage.getMetadataFile(),
                wal.endLsn() == 0);
        return new WalRaftLog(division, storage, properties, votes, wal, snapshots, damage);
    }

    @Override
    protected void openImpl(long lastIndexInSnapshot, Consumer<LogEntryProto> consumer) throws IOException {
        Path group = storage.getStorageDir().getRoot().toPath();
        flushed.start(start.run(
                lastIndexInSnapshot,
                division.memberId().getGroupId(),
                group,
                votes.load().getTerm(),
                consumer));
        flushed.followWal(this::fail);
        stored.onConfiguration = consumer;
        LOG.info(
                "{}: opened startLsn={} entries={} snapshot={}",
                getName(),
                wal.startLsn(),
                visible.bounds(),
                lastIndexInSnapshot);
    }

    // ---- appending

    @Override
    protected CompletableFuture<Long> appendEntryImpl(LogEntryProto entry, @Nullable TransactionContext context) {
        RaftClientRequest request = context == null ? null : context.getClientRequest();
        Submission submission = request != null && request.getMessage() instanceof Submission own ? own : null;
        if (submission != null) {
            traces().add(entry.getIndex(), submission.trace());
        }
        try (Entry serialized = Entry.of(entry)) {
            return write(List.of(serialized), submission != null && submission.isStaged());
        } catch (WalStorageFullException e) {
            fail(e); // Ratis relies on a leader's own append
            return CompletableFuture.failedFuture(e);
        }
    }

    @Override
    protected List<CompletableFuture<Long>> appendImpl(List<LogEntryProto> entries) {
        List<Entry> serialized = new ArrayList<>(entries.size());
        try {
            entries.forEach(entry -> serialized.add(Entry.of(entry)));
            return List.of(appendSerialized(serialized));
        } finally {
            serialized.forEach(Entry::close);
        }
    }

    /** Appends a leader's entries. The future completes with the index of the last one when all are durable. */
    public CompletableFuture<Long> appendSerialized(List<Entry> entries) {
        return leaderEntries.append(entries);
    }

    /**
     * Makes all entries durable in the calling thread, which must hold no lock. No other thread writes those of a staged
     * {@link Submission} or of a {@link LeaderRequest}. Afterwards the caller must let a leader commit.
     */
    public void sync() {
        flushed.sync();
    }

    /** Whether the last entries of a leader came with what is needed to check them again. For tests. */
    public boolean lastRequestWasKnown() {
        return leaderEntries.lastRequestWasKnown();
    }

    private final class TargetOfLeader implements LeaderEntries.Target {
        @Override
        public AutoCloseableLock writeLock() {
            return WalRaftLog.this.writeLock();
        }

        @Override
        public CompletableFuture<Long> write(List<Entry> entries) throws WalStorageFullException {
            return WalRaftLog.this.write(entries, LeaderRequest.running() != null);
        }

        @Override
        public void withoutVote(long index, FlushIndex.WalChange truncation) {
            stored.withoutVote(index, truncation);
        }

        @Override
        public boolean isCommitted(long index) {
            return index <= getLastCommittedIndex() || promised.forbidReplacing(index);
        }

        @Override
        public void truncateFrom(long index) throws WalStorageFullException {
            try {
                WalRaftLog.this.truncateFrom(index);
            } catch (WalStorageFullException e) {
                throw e;
            } catch (IOException e) {
                fail(e);
                throw new UncheckedIOException(getName() + ": cannot truncate the log at " + index, e);
            }
        }
    }

    /**
     * Hands each entry to the WAL and makes it visible. Each entry is a batch of its own, because the WAL verifies and copies a
     * whole batch to read one record. A follower that replays its log would otherwise read every batch as often as it has
     * entries.
     *
     * @throws WalStorageFullException if there is no room for an entry. It and those after it are not in the log and were never
     *     visible
     */
    private CompletableFuture<Long> write(List<Entry> entries, boolean staged) throws WalStorageFullException {
        try (AutoCloseableLock _ = writeLock()) {
            checkLogState();
            Batch batch = new Batch();
            for (Entry entry : entries) {
                // Ratis skips metadata entries, and reads only the term and the index of the others.
                if (entry.kind() != LogEntryBodyCase.METADATAENTRY) {
                    validateLogEntry(LogEntryProto.newBuilder()
                            .setTerm(entry.term())
                            .setIndex(entry.index())
                            .build());
                }
                visible.append(entry, batch, staged);
            }
            return flushed.whenDurable(entries.getLast().index());
        } catch (WalStorageFullException e) {
            throw e;
        } catch (VisibleEntries.MisplacedException e) {
            fail(e);
            throw e;
        } catch (WalException e) {
            fail(e);
            return CompletableFuture.failedFuture(e);
        } finally {
            flushed.notice();
        }
    }

    // ---- removing entries

    @Override
    protected CompletableFuture<Long> truncateImpl(long index) {
        try (AutoCloseableLock _ = writeLock()) {
            truncateFrom(index);
            return CompletableFuture.completedFuture(index);
        } catch (IOException e) {
            fail(e);
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Called with the write lock. */
    private void truncateFrom(long index) throws IOException {
        Bounds old = visible.bounds();
        if (index <= old.last()) {
            Bounds fresh = new Bounds(old.first(), index - 1, old.before());
            flushed.shrink(() -> wal.truncateAfter(index - 1), fresh, index - 1);
        }
    }

    /** Keeps the last entry visible, because a leader without any entry sends snapshots for ever. */
    @Override
    protected CompletableFuture<Long> purgeImpl(long index) {
        try (AutoCloseableLock _ = writeLock()) {
            Bounds old = visible.bounds();
            long upTo = Math.min(Math.min(index, old.last() - 1), catchingUp.firstKept() - 1);
            if (upTo >= old.first()) {
                visible.hideUpTo(upTo);
            }
            updateSnapshotIndexFromStateMachine();
            long first = visible.bounds().first();
            trimmer.trimBefore(first - 1);
            return CompletableFuture.completedFuture(first - 1);
        }
    }

    /** Also purges the entries kept for members that were away briefly. Such members are then sent a snapshot. */
    public void purgeAllBefore(long index) {
        CompletableFuture<Long> _ = purgeImpl(index);
    }

    /** The entries as the WAL has them, for repairs and cleaning. */
    public StoredEntries stored() {
        return stored;
    }

    /** Whether this snapshot may replace the log of a follower now. See {@link Damage#allowsSnapshotFor}. */
    public boolean maySend(SnapshotInfo snapshot, String follower) {
        return visible.damage.allowsSnapshotFor(follower) && snapshots.isCurrent(snapshot);
    }

    /** Followers whose next entries are kept. */
    public FollowerRetention catchingUp() {
        return catchingUp;
    }

    @Override
    public CompletableFuture<Long> onSnapshotInstalled(long lastSnapshotIndex) {
        try (AutoCloseableLock _ = writeLock()) {
            TermIndex snapshot = start.fromInstalled(lastSnapshotIndex, flushed, promised);
            updateSnapshotIndex(lastSnapshotIndex);
            updatePurgeIndex(lastSnapshotIndex);
            visible.damage.replacedLog();
            snapshots.installed(null);
            LOG.info("{}: installed snapshot {}; startLsn={}", getName(), snapshot, wal.startLsn());
            return CompletableFuture.completedFuture(lastSnapshotIndex);
        } catch (IOException | RuntimeException e) {
            snapshots.installed(e);
            fail(e);
            return CompletableFuture.failedFuture(e);
        }
    }

    @Override
    public RaftLogMetricsBase getRaftLogMetrics() {
        return metrics;
    }

    // ---- votes and promises

    /** Both copies are durable on return. */
    @Override
    public void persistMetadata(RaftStorageMetadata metadata) throws IOException {
        votes.persist(metadata);
    }

    /** Returns whether a vote could not be stored since the last call. */
    public boolean takeVoteFailure() {
        return votes.takeFailure();
    }

    @Override
    public RaftStorageMetadata loadMetadata() {
        return votes.load();
    }

    /** What this member has promised to keep, and what it tells its followers of theirs. */
    public AcknowledgedEntries promisedEntries() {
        return promised;
    }

    // ---- the end

    /**
     * Ends the log for good. Reported from a separate thread, because the caller may hold any lock or be the WAL's own thread.
     */
    private void fail(Throwable cause) {
        if (closed.get() || !failure.compareAndSet(null, cause)) {
            return;
        }
        LOG.error("{}: the log has failed", getName(), cause);
        Thread.ofPlatform().name(getName() + "-failed").start(() -> {
            flushed.fail(cause);
            division.stateMachine().event().notifyLogFailed(cause, null);
            try {
                close();
            } catch (IOException e) {
                LOG.warn("{}: close after a failure", getName(), e);
            }
        });
    }

    @Override
    public void close() throws IOException {
        if (!closed.compareAndSet(false, true)) {
            return;
        }
        promised.close(failure.get() == null);
        super.close();
        try (AutoCloseableLock _ = writeLock()) {
            visible.close();
            trimmer.close();
            wal.close();
        } finally {
            // If the disk fails now, the futures would otherwise never complete.
            flushed.fail(new AlreadyClosedException(getName() + ": closed before the entry was known to be durable"));
            metrics.unregister();
            storage.close();
        }
    }
}
