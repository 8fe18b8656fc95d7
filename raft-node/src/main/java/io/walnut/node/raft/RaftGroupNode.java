package io.walnut.node.raft;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.health.Leadership;
import io.walnut.node.raft.health.MemberHealth;
import io.walnut.node.raft.health.MemberWatch;
import io.walnut.node.raft.health.RaftStatus;
import io.walnut.node.raft.health.TermAndRole;
import io.walnut.node.raft.health.WalSize;
import io.walnut.node.raft.health.Watchdog;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.members.Membership;
import io.walnut.node.raft.members.MembershipChanges;
import io.walnut.node.raft.repair.StorageMaintenance;
import io.walnut.node.raft.state.Applied;
import io.walnut.node.raft.state.AppliedSignal;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.state.WalnutStateMachine;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.raft.vote.GroupKind;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.LeaderSeam;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.jspecify.annotations.Nullable;

/**
 * This node's member of the Raft group. Thread-safe.
 *
 * <p>Futures complete in shared threads, successful ones in the thread that applies entries. Code that depends on them must not
 * block.
 */
public final class RaftGroupNode implements AutoCloseable {
    private final RaftOptions options;
    private final RaftServer server;
    private final RaftServer.Division division;
    private final GroupRequests requests;
    private final Leadership leadership;
    private final GroupSnapshots snapshots;
    private final AppliedSignal applied;
    private final WalnutStateMachine stateMachine;
    private final GroupStorage storage;
    private final ScheduledExecutorService timer;
    private final Watchdog watchdog;
    private final Membership membership;
    private final MembershipChanges membershipChanges;
    private final MemberWatch watch;
    private final MemberHealth health;
    private final ClusterClock clock;

    // Both are null if a test has put another state behind the group.
    private final @Nullable LogView logs;
    private final @Nullable IndexThread indexThread;

    private final AtomicBoolean closed = new AtomicBoolean();

    RaftGroupNode(
            GroupStart parts,
            RaftServer server,
            RaftServer.Division division,
            Leadership leadership,
            MembershipChanges membershipChanges,
            MemberWatch watch,
            @Nullable IndexThread indexThread) {
        this.options = parts.options;
        this.stateMachine = parts.stateMachine;
        this.storage = parts.storage;
        this.applied = parts.applied;
        this.timer = parts.timer;
        this.watchdog = parts.watchdog;
        this.health = parts.health;
        this.membership = parts.members;
        this.membershipChanges = membershipChanges;
        this.server = server;
        this.division = division;
        this.leadership = leadership;
        this.watch = watch;
        this.indexThread = indexThread;
        this.logs = parts.state instanceof LogsState state ? new LogView(state, storage) : null;
        this.requests = new GroupRequests(options, division, applied, () -> watchdog.hasFailed() || closed.get());
        this.clock = new ClusterClock(new ClockSource(), InstantSource.system(), System::nanoTime);
        this.snapshots = new GroupSnapshots(division, stateMachine, storage, parts.freeSpace);
    }

    /**
     * Starts the member: recovers its log and joins the others. Returns before there is a leader.
     *
     * @param onFailure called once, in a separate thread, when the member has failed for good: its log cannot be written, or
     *     Ratis has closed it. It takes part in nothing from then on, and the process should end
     * @throws StartRefusedException if the directory cannot be trusted
     * @throws IOException if the log cannot be recovered, the directory is in use or the port is taken
     */
    public static RaftGroupNode start(RaftOptions options, Consumer<Throwable> onFailure) throws IOException {
        LogsState logs =
                new LogsState(options.groupDirectory(), options.snapshots().heapBatches());
        try {
            return GroupStart.start(options, logs, onFailure);
        } catch (IOException | RuntimeException | Error e) {
            try (logs) {
                throw e;
            }
        }
    }

    // ---- commands and reads

    /**
     * Submits a command to the log. Completes when it is applied here. Only the leader accepts commands.
     *
     * @param command borrowed until the future completes: its bytes must not change before
     * @return fails with a {@link SubmitException}
     * @throws IllegalArgumentException if the command is empty or larger than {@link RaftOptions#maxEntryBytes}
     */
    public CompletableFuture<Applied> submit(ByteBuffer command) {
        return requests.submit(command, false, null);
    }

    /** Like {@link #submit}, but wakes no thread to write the entry. The caller must call {@link #sync} soon. */
    public CompletableFuture<Applied> stage(ByteBuffer command, @Nullable AppendTrace trace) {
        return requests.submit(command, true, trace);
    }

    /** Makes staged commands durable here, and applies those that a majority then has. Blocks. */
    public void sync() {
        if (division.getRaftLog() instanceof WalRaftLog log) {
            log.sync();
            LeaderSeam.synced(division);
        }
    }

    /**
     * Completes when this member has applied everything that was acknowledged by any member before the call. A read after it is
     * linearizable. Works on any member: it asks the leader, which confirms with a majority that it still leads.
     *
     * @return the index applied here; fails with a {@link SubmitException}
     */
    public CompletableFuture<Long> readBarrier() {
        return requests.readBarrier();
    }

    /** The named logs as this member has applied them. */
    public LogView logs() {
        return Objects.requireNonNull(logs);
    }

    /** The time for the commands that this member submits as the leader. */
    public ClusterClock clock() {
        return clock;
    }

    private final class ClockSource implements ClusterClock.Source {
        @Override
        public ClusterClock.@Nullable Survey survey() {
            return FollowerFields.clocks(division);
        }

        @Override
        public long stateTimeMs() {
            LogView view = logs;
            return view == null ? 0 : view.pages().index().timeMs();
        }
    }

    /** Whether this member leads, and the time of the logs is far ahead of that of the cluster. */
    boolean hasFutureTime() {
        LogView view = logs;
        return view != null
                && clock.now()
                        .filter(now -> view.pages().index().isAheadOf(now.millis()))
                        .isPresent();
    }

    /** Index of the last entry applied here, or -1. */
    public long appliedIndex() {
        return applied.index();
    }

    /** Calls {@code listener} with the applied index after each entry, in the applying thread: return at once. */
    public void addAppliedListener(LongConsumer listener) {
        applied.add(listener);
    }

    public void removeAppliedListener(LongConsumer listener) {
        applied.remove(listener);
    }

    /**
     * Reads the command of an entry from the WAL. Only for entries that are applied here.
     *
     * @throws IOException if the entry is trimmed, cannot be read or holds no command
     */
    ByteBuffer readCommand(long lsn) throws IOException {
        return storage.readCommand(lsn, null);
    }

    // ---- state

    /** The current state of this member. */
    public RaftStatus status() {
        DivisionInfo info = division.getInfo();
        RaftLog log = division.getRaftLog();
        boolean open = log.isOpened() && info.isAlive() && !watchdog.hasFailed();
        TermIndex last = open ? log.getLastEntryTermIndex() : null;
        TermAndRole standing = TermAndRole.of(info);
        return new RaftStatus(
                options.nodeId(),
                open ? standing.role() : RaftStatus.Role.CLOSED,
                standing.term(),
                TermAndRole.leaderId(info),
                open ? log.getStartIndex() : RaftLog.INVALID_LOG_INDEX,
                last == null ? RaftLog.INVALID_LOG_INDEX : last.getIndex(),
                open ? log.getFlushIndex() : RaftLog.INVALID_LOG_INDEX,
                log.getLastCommittedIndex(),
                applied.index(),
                latestSnapshot(),
                TermAndRole.matchIndexes(info),
                commitIndexes(),
                troubles(info),
                open);
    }

    private Map<String, Long> commitIndexes() {
        Map<String, Long> commits = new LinkedHashMap<>();
        for (CommitInfoProto info : division.getCommitInfos()) {
            commits.put(info.getServer().getId().toStringUtf8(), info.getCommitIndex());
        }
        return commits;
    }

    private List<String> troubles(DivisionInfo info) {
        if (applied.index() < 0 && GroupKind.of(options.groupId()) == GroupKind.PROMOTED) {
            return List.of(
                    "this node waits for the promoted or restored records; a member that has them must be running");
        }
        Optional<String> late = info.getLeaderId() == null ? Optional.empty() : stale().map(why -> "this node " + why);
        return Stream.concat(
                        options.guard().whyNotReady().or(membership::problem).or(this::missingEntries).stream(),
                        slowDisk().or(() -> late).stream())
                .toList();
    }

    /** Whether this member leads and has applied everything of earlier terms, so that it accepts commands. */
    public boolean isReadyLeader() {
        return division.getInfo().isLeaderReady();
    }

    /** Voters and learners, as far as this node knows. Cheap. */
    public List<Member> members() {
        return membership.members();
    }

    public Membership membership() {
        return membership;
    }

    public MembershipChanges membershipChanges() {
        return membershipChanges;
    }

    /** Peer id of the leader that this member knows. Cheap. */
    public Optional<String> leader() {
        return Optional.ofNullable(TermAndRole.leaderId(division.getInfo()));
    }

    /** Why there is no space for further records on this member's disk, and what to do; empty if there is. */
    public Optional<String> storageFull() {
        return health.storageFull();
    }

    public MemberHealth alarms() {
        return health;
    }

    /** See {@link FollowerFields#heardBy}. Empty unless this member leads. */
    public Map<String, FollowerFields> followers() {
        return FollowerFields.heardBy(division);
    }

    /** The size of the WAL about a second ago; empty right after the start. */
    public Optional<WalSize> walSize() {
        return storage.walSize();
    }

    /** Bytes free on this member's disk. */
    public long freeDiskBytes() {
        return health.freeDiskBytes();
    }

    /** What is wrong with this member's disk if it is much slower than those of the others, or hangs; otherwise empty. */
    public Optional<String> slowDisk() {
        return health.slowDisk();
    }

    /** Which acknowledged entries are missing, here or at the leader, and what follows from that; empty if none are. */
    public Optional<String> missingEntries() {
        return health.missingEntries();
    }

    /**
     * Why this member may be behind its group, as the end of a sentence about this node; empty if it follows. A member that is
     * behind should not answer requests for recent data.
     */
    public Optional<String> stale() {
        return watch.stale();
    }

    /** Number of damaged places in the log, and of lost index files, that are not repaired yet. */
    public int damagedPlaces() {
        return storage().damagedPlaces();
    }

    /** Number of ranges of entries that no member has, and whose loss has not been accepted. */
    public int lostRanges() {
        return storage().lostRanges();
    }

    public StorageMaintenance storage() {
        return storage.maintenance();
    }

    /** Index of the latest durable snapshot of this member, or -1. */
    public long latestSnapshot() {
        SnapshotInfo latest = stateMachine.getLatestSnapshot();
        return latest == null ? RaftLog.INVALID_LOG_INDEX : latest.getIndex();
    }

    // ---- control

    /**
     * Takes a snapshot of the applied state. Blocks until it is durable; commands are not applied meanwhile.
     *
     * @return the last index that it covers
     */
    public long takeSnapshot() throws IOException {
        return snapshots.take();
    }

    public GroupSnapshots snapshots() {
        return snapshots;
    }

    /** Takes a snapshot and frees all space that is no longer needed. */
    void makeRoom() throws IOException {
        snapshots.makeRoom();
    }

    /**
     * If this member leads, hands leadership to the member with the most entries. Best effort. Before an orderly stop, this
     * spares the others an election timeout.
     */
    public void transferLeadership(Duration timeout) {
        transferLeadership(timeout, id -> true);
    }

    /** Like {@link #transferLeadership(Duration)}, to one of the eligible members. */
    public void transferLeadership(Duration timeout, Predicate<String> eligible) {
        leadership.transfer(timeout, eligible);
    }

    /** Stops the member. Everything acknowledged stays durable. A second call does nothing. */
    @Override
    public void close() throws IOException {
        if (closed.compareAndSet(false, true)) {
            watchdog.disarm();

            storage().stop();
            timer.shutdownNow();
            try (var _ = indexThread) {
                server.close();
            }
        }
    }

    /** Returns for how long the last snapshot has held up applying, if one was taken since the start. */
    public Optional<Duration> snapshotPause() {
        return stateMachine.snapshotPause();
    }

    public RaftServer.Division division() {
        return division;
    }
}
