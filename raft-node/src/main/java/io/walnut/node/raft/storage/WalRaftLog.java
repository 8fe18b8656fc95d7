package io.walnut.node.raft.storage;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.metrics.AppendTraces;
import io.walnut.node.raft.entry.Entry;
import io.walnut.node.raft.entry.SkipAttribute;
import io.walnut.node.raft.storage.VisibleEntries.Bounds;
import io.walnut.node.raft.vote.VoteStore;
import io.walnut.node.task.CriticalSection;
import io.walnut.node.task.Environment;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.WalStorageFullException;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto.LogEntryBodyCase;
import org.apache.ratis.protocol.exceptions.AlreadyClosedException;
import org.apache.ratis.server.impl.Applier;
import org.apache.ratis.server.impl.RaftLogSeam;
import org.apache.ratis.server.metrics.RaftLogMetricsBase;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.LogEntryHeader;
import org.apache.ratis.server.raftlog.RaftLogBase;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.util.AutoCloseableLock;
import org.apache.ratis.util.TimeDuration;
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
 * <p>An I/O failure is final: futures fail, the state machine is notified with {@code notifyLogFailed}, and the log
 * closes. A follower survives a full disk while it appends ({@link LeaderEntries}). A leader stops accepting commands
 * before its disk is full ({@code FreeSpaceMonitor}).
 *
 * <p>Threads: {@code append}, {@code truncate}, {@code purge} and {@code onSnapshotInstalled} exclude each other by the write
 * lock of the base class. Reads and commits never wait for that lock, because its holder may be waiting for the disk. If the
 * WAL has too much in flight, appends block.
 */
public final class WalRaftLog extends RaftLogBase implements Applier.Cache {
    private static final Logger LOG = LoggerFactory.getLogger(WalRaftLog.class);

    /** The entry of a {@link Command.Upgrade} has fewer than 80 bytes. */
    private static final int MAX_UPGRADE_ENTRY_BYTES = 128;

    private final RaftLogSeam.Division division;
    private final RaftStorage storage;
    private final VoteStore votes;
    private final Wal wal;
    private final SnapshotSource snapshots;
    private final RaftLogMetricsBase metrics;
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    private final AtomicBoolean closed = new AtomicBoolean();
    private final Environment environment;
    private final Trimmer trimmer;
    private final FollowerRetention followerRetention;
    private final LogStart start;
    private final LeaderEntries leaderEntries;
    private final AcknowledgedEntries acknowledged;
    private final DroppedSegments dropped;
    private final VisibleEntries visible; // changed by the holder of the write lock
    private final FlushIndex flushed;
    private final DiskCalls diskCalls;

    /** Held while the commit index moves. Taken after the write lock. */
    private final Object committing = new Object();

    /** The thread that is currently advancing the commit index as leader, or null. */
    private volatile @Nullable Thread committingLeader;

    /** Passes a configuration entry to Ratis. Set when the log is opened. */
    private volatile Consumer<LogEntryProto> onConfiguration = _ -> {};

    private WalRaftLog(
            RaftLogSeam.Division division,
            RaftStorage storage,
            RaftProperties properties,
            VoteStore votes,
            Wal wal,
            SnapshotSource snapshots,
            Damage damage,
            Environment environment) {
        super(division.memberId(), division.snapshotIndex(), properties);
        this.visible = new VisibleEntries(getName(), wal, damage, environment::nanoTime);
        this.flushed = new FlushIndex(wal, visible, division.commitEvent());
        this.diskCalls = new DiskCalls(environment::nanoTime);
        this.division = division;
        this.storage = storage;
        this.environment = environment;
        this.votes = votes;
        this.wal = wal;
        this.snapshots = snapshots;
        this.metrics = new RaftLogMetricsBase(division.memberId());
        this.start = new LogStart(wal, snapshots, visible);
        this.leaderEntries = new LeaderEntries(this, division, visible, flushed);
        this.acknowledged = new AcknowledgedEntries(
                getName(),
                visible,
                flushed,
                () -> isOpened() ? getLastCommittedIndex() : INVALID_LOG_INDEX,
                division.currentTerm());
        this.trimmer = new Trimmer(getName(), wal, snapshots, environment, this::fail);
        this.dropped = new DroppedSegments(storage.getStorageDir().getRoot().toPath());
        this.followerRetention = new FollowerRetention(environment::nanoTime);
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
        return create(division, storage, properties, wal, snapshots, damage, Environment.system());
    }

    /** Creates a log that takes its clock and its threads from {@code environment}. */
    public static WalRaftLog create(
            RaftLogSeam.Division division,
            RaftStorage storage,
            RaftProperties properties,
            Wal wal,
            SnapshotSource snapshots,
            Damage damage,
            Environment environment)
            throws IOException {
        Path group = storage.getStorageDir().getRoot().toPath();
        VoteStore votes = VoteStore.open(
                group,
                division.memberId().getGroupId().getUuid(),
                division.memberId().getPeerId().toString(),
                storage.getMetadataFile(),
                wal.endLsn() == 0);
        return new WalRaftLog(division, storage, properties, votes, wal, snapshots, damage, environment);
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
        onConfiguration = consumer;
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
        try (Entry serialized = Entry.of(entry)) {
            return appendOwn(serialized, false);
        }
    }

    /**
     * Appends an entry of this member as the leader. The caller must hold the division's lock.
     *
     * @param staged whether the caller calls {@link #sync} soon
     * @return completes when the entry is durable. If it fails, so does the log
     */
    public CompletableFuture<Long> appendOwn(Entry entry, boolean staged) {
        try {
            return write(List.of(entry), staged);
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
     * Makes all entries durable in the calling thread, which must hold no lock. No other thread writes staged ones, or
     * those of a {@link LeaderRequest}. Afterwards the caller must let a leader commit.
     */
    public void sync() {
        flushed.sync();
    }

    /** Returns whether the last entries from a leader came with a {@link LeaderRequest}. For tests. */
    public boolean lastRequestWasKnown() {
        return leaderEntries.lastRequestWasKnown();
    }

    /**
     * Hands each entry to the WAL and makes it visible. Each entry is a batch of its own, because the WAL verifies and copies a
     * whole batch to read one record. A follower that replays its log would otherwise read every batch as often as it has
     * entries.
     *
     * @throws WalStorageFullException if there is no space for an entry. It and those after it are not in the log and were never
     *     visible
     */
    CompletableFuture<Long> write(List<Entry> entries, boolean staged) throws WalStorageFullException {
        try (AutoCloseableLock _ = writeLock()) {
            checkLogState();
            Batch batch = new Batch();
            for (Entry entry : entries) {
                requireInOrder(entry);
                storeNeededVersion(entry);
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
            flushed.catchUp();
        }
    }

    /** Makes the checks of {@link #validateLogEntry}, which would need a parsed entry. */
    private void requireInOrder(Entry entry) {
        TermIndex last = Objects.requireNonNullElse(visible.lastTermIndex(), TermIndex.INITIAL_VALUE);
        if (entry.kind() != LogEntryBodyCase.METADATAENTRY
                && (entry.term() < last.getTerm()
                        || entry.index() != Math.max(last.getIndex(), getSnapshotIndex()) + 1)) {
            throw new IllegalStateException(getName() + ": " + entry + " does not follow the last entry " + last
                    + " and the snapshot at " + getSnapshotIndex());
        }
    }

    /** Locks out the releases that would misread an entry, before that entry reaches the disk. */
    private void storeNeededVersion(Entry entry) throws WalStorageFullException {
        try {
            long version = neededVersion(entry);
            if (version >= StateVersion.OLDER_RELEASES_REFUSED && version <= StateVersion.latest()) {
                // This is the proposer's thread, which a stopping node interrupts.
                CriticalSection.run(() -> votes.requireStateVersion((int) version));
            }
        } catch (IOException e) {
            // The WAL is untouched whatever the cause, so a follower can refuse the entry as on a full disk.
            throw new WalStorageFullException("cannot store the version of the state: " + e, e);
        }
    }

    private long neededVersion(Entry entry) throws IOException {
        if (entry.kind() == LogEntryBodyCase.CONFIGURATIONENTRY) {
            return SkipAttribute.isIn(entry.parse()) ? StateVersion.SKIPPED_ENTRIES : 0;
        }
        return entry.size() > MAX_UPGRADE_ENTRY_BYTES
                ? 0
                : EntryBytes.command(entry.bytes())
                        .map(Command.Upgrade::versionIn)
                        .orElse(0L);
    }

    /** Returns the highest version of the state, from 4 on, that an entry of this log has needed, committed or not; otherwise 0. */
    public int stateVersion() {
        return votes.stateVersion();
    }

    // ---- committing

    /**
     * Needs no write lock, because no leader truncates an entry that is about to be committed. A leader also commits entries that only its
     * followers have synced; see ADR 52.
     */
    @Override
    public boolean updateCommitIndex(long majorityIndex, long currentTerm, boolean isLeader) {
        synchronized (committing) {
            // Stops before a damaged entry, which could be neither applied nor, once committed, replaced by a snapshot.
            long readable = visible.damage.firstFrom(getLastCommittedIndex() + 1) - 1;
            committingLeader = isLeader ? Thread.currentThread() : null;
            try {
                return super.updateCommitIndex(Math.min(majorityIndex, readable), currentTerm, isLeader);
            } finally {
                committingLeader = null;
                traces().reached(AppendTrace.Step.COMMIT, getLastCommittedIndex());
            }
        }
    }

    /** Only {@link #updateCommitIndex} calls this, and continues without the lock. */
    @Override
    public @Nullable AutoCloseableLock tryWriteLock(TimeDuration timeout) {
        return null;
    }

    @Override
    public void updateSnapshotIndex(long index) {
        try (AutoCloseableLock _ = writeLock()) {
            synchronized (committing) {
                super.updateSnapshotIndex(index);
            }
        }
    }

    /** Returns the traces of the appends in flight. */
    public AppendTraces traces() {
        return flushed.traces;
    }

    // ---- reading

    @Override
    public @Nullable Entry serializedIfCached(long index) {
        return visible.cached(index);
    }

    @Override
    public @Nullable Entry serialized(long index) throws IOException {
        checkLogState();
        return visible.serialized(index, index <= getLastCommittedIndex());
    }

    /** The condition for {@link Wal#bypassPageCacheWhile}. */
    public boolean tryBypassPageCache() {
        return visible.bypass.tryBypass();
    }

    /**
     * Copies up to {@code maxLength} bytes of a recent entry from memory, if reading them from the WAL might wait for the disk. Readers
     * must try this first, because the member stops bypassing the page cache when it learns that they have fallen behind.
     */
    public Optional<ByteBuffer> copyIfBypassed(long index, int position, int maxLength) {
        return visible.copyIfBypassed(index, position, maxLength);
    }

    /** Returns whether records near the end of the log have been read in the last seconds. */
    public boolean hasReaders() {
        return visible.hasReaders();
    }

    @Override
    public void applied(long index) {
        visible.applied(index);
    }

    @Override
    public @Nullable LogEntryProto get(long index) throws RaftLogIOException {
        checkLogState();
        try {
            return visible.get(index);
        } catch (IOException e) {
            throw new RaftLogIOException(getName() + ": cannot read entry " + index, e);
        }
    }

    @Override
    public EntryWithData getEntryWithData(long index) throws RaftLogIOException {
        LogEntryProto entry = get(index);
        if (entry == null) {
            throw new RaftLogIOException(getName() + ": no entry " + index + " in " + visible.bounds());
        }
        return newEntryWithData(entry, null);
    }

    @Override
    public @Nullable TermIndex getTermIndex(long index) {
        checkLogState();
        return visible.termIndex(index);
    }

    @Override
    public LogEntryHeader[] getEntries(long startIndex, long endIndex) {
        checkLogState();
        return visible.headers(startIndex, endIndex);
    }

    @Override
    public long getStartIndex() {
        Bounds now = visible.bounds();
        return now.isEmpty() ? INVALID_LOG_INDEX : now.first();
    }

    @Override
    public @Nullable TermIndex getLastEntryTermIndex() {
        checkLogState();
        return visible.lastTermIndex();
    }

    /**
     * Returns the last durable entry, which is the leader's share in a majority. Ratis also uses it as the limit of {@link
     * #updateCommitIndex}, after it has found that majority. For a leader, that limit is the end of the log instead.
     */
    @Override
    public long getFlushIndex() {
        return Thread.currentThread().equals(committingLeader) ? visible.last() : flushed.get();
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

    /** Removes all entries from {@code index} on. Called with the write lock. */
    void truncateFrom(long index) throws IOException {
        Bounds old = visible.bounds();
        if (index <= old.last()) {
            Bounds remaining = new Bounds(old.first(), index - 1, old.before());
            flushed.shrink(() -> wal.truncateAfter(index - 1), remaining, index - 1);
            visible.cacheLastTag();
        }
    }

    /** Keeps the last entry visible, because a leader without any entry sends snapshots forever. */
    @Override
    protected CompletableFuture<Long> purgeImpl(long index) {
        try (AutoCloseableLock _ = writeLock()) {
            Bounds old = visible.bounds();
            long upTo = Math.min(Math.min(index, old.last() - 1), followerRetention.firstKept() - 1);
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

    /** Whether this snapshot may replace the log of a follower now. See {@link Damage#allowsSnapshotFor}. */
    public boolean maySend(SnapshotInfo snapshot, String follower) {
        return visible.damage.allowsSnapshotFor(follower) && snapshots.isCurrent(snapshot);
    }

    /** Returns the followers for which the log keeps entries until they have caught up. */
    public FollowerRetention catchingUp() {
        return followerRetention;
    }

    @Override
    public CompletableFuture<Long> onSnapshotInstalled(long lastSnapshotIndex) {
        try (AutoCloseableLock _ = writeLock()) {
            TermIndex snapshot = start.fromInstalled(lastSnapshotIndex, flushed, acknowledged);
            updateSnapshotIndex(lastSnapshotIndex);
            updatePurgeIndex(lastSnapshotIndex);
            visible.damage.logReplaced();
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

    // ---- repairs and cleaning, which also use the entries that Ratis no longer sees

    public Wal wal() {
        return wal;
    }

    public Damage damage() {
        return visible.damage;
    }

    /** Returns the first entry that Ratis sees, and may send to a follower. */
    public long firstVisible() {
        return visible.bounds().first();
    }

    /** Returns a counter of truncations. If two calls return the same even number, no entry was removed or replaced between them. */
    public long shrinks() {
        return flushed.shrinks.get();
    }

    /** Returns some entries from {@code index} on, at growing distances, and the last one. Unreadable ones are left out. */
    public List<TermIndex> samplesFrom(long index) {
        List<TermIndex> samples = new ArrayList<>();
        long last = visible.last();
        for (long distance = 0; index + distance < last; distance = Math.max(1, 4 * distance)) {
            sample(index + distance, samples);
        }
        sample(last, samples);
        return samples;
    }

    private void sample(long index, List<TermIndex> samples) {
        try {
            long tag = visible.peekTag(index);
            if (tag != EntryTag.ACCEPTED_LOSS) {
                samples.add(EntryTag.termIndex(tag, index));
            }
        } catch (WalException e) {
            // With fewer samples a repair can verify fewer copies, but it never accepts a wrong one.
        }
    }

    /** Returns whether a record holds a configuration, which needs {@link #restored}. */
    public static boolean isConfiguration(WalRecord record) {
        return EntryTag.kind(record.tag()) == LogEntryProto.LogEntryBodyCase.CONFIGURATIONENTRY;
    }

    /** Tells Ratis of a configuration that could not be read when the log was opened. */
    public void restored(WalRecord configuration) throws IOException {
        LogEntryProto entry = EntryBytes.decode(configuration.payload());
        var _ = division.lock().holding(() -> {
            if (entry.getIndex() > getLastCommittedIndex()
                    && samplesFrom(entry.getIndex()).contains(TermIndex.valueOf(entry))) {
                onConfiguration.accept(entry);
            }
            return entry;
        });
    }

    /** Drops a follower's entries from the first damaged one that is not committed here. The leader then sends a snapshot. Returns whether it has. */
    public boolean dropDamagedTail() {
        return division.lock().holding(() -> {
            try (AutoCloseableLock _ = writeLock()) {
                long index = visible.damage.firstFrom(getLastCommittedIndex() + 1);
                // The term of the new last entry must be known. If that entry is damaged too, the repair turns to it
                // first.
                boolean drops = index <= visible.last() && visible.skipUnreadable(index - 1) == index - 1;
                if (drops) {
                    withoutVote(index, () -> truncateImpl(index).join());
                }
                return drops;
            }
        });
    }

    /**
     * Runs a truncation at a damaged entry. The entries after it may be committed, and may be the last good copies, so this first keeps
     * their segments and gives up the vote.
     */
    void withoutVote(long index, FlushIndex.WalChange truncation) {
        if (index <= getLastCommittedIndex()) {
            throw new IllegalStateException("entry " + index + " is committed and waits for its repair");
        }
        try {
            dropped.keep(wal, index);
            acknowledged.withoutVote(truncation);
        } catch (IOException e) {
            throw new UncheckedIOException("cannot drop the damaged entry " + index, e);
        }
    }

    // ---- votes and acknowledged entries

    /** Both copies of the vote are durable on return. */
    @Override
    public void persistMetadata(RaftStorageMetadata metadata) throws IOException {
        try (var _ = diskCalls.begin()) {
            votes.persist(metadata);
        }
    }

    public DiskCalls diskCalls() {
        return diskCalls;
    }

    /** Returns whether a vote could not be stored since the last call. */
    public boolean takeVoteFailure() {
        return votes.takeFailure();
    }

    @Override
    public RaftStorageMetadata loadMetadata() {
        return votes.load();
    }

    /** Returns the link to the record of the entries that this member and its followers have acknowledged. */
    public AcknowledgedEntries acknowledgedEntries() {
        return acknowledged;
    }

    // ---- failing and closing

    /**
     * Fails the log permanently. The failure is reported from a separate thread, because the caller may hold any lock or be the WAL's own thread.
     */
    void fail(Throwable cause) {
        if (closed.get() || !failure.compareAndSet(null, cause)) {
            return;
        }
        LOG.error("{}: the log has failed", getName(), cause);
        Runnable report = () -> {
            flushed.fail(cause);
            division.stateMachine().event().notifyLogFailed(cause, null);
            try {
                close();
            } catch (IOException e) {
                LOG.warn("{}: close after a failure", getName(), e);
            }
        };
        environment.threads(getName() + "-failed").newThread(report).start();
    }

    @Override
    public void close() throws IOException {
        if (!closed.compareAndSet(false, true)) {
            return;
        }
        acknowledged.close(failure.get() == null);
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
