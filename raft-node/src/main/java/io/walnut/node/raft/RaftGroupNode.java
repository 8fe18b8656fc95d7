package io.walnut.node.raft;

import com.google.common.util.concurrent.Uninterruptibles;
import io.walnut.node.raft.health.Leadership;
import io.walnut.node.raft.health.MemberHealth;
import io.walnut.node.raft.health.MemberWatch;
import io.walnut.node.raft.health.RaftStatus;
import io.walnut.node.raft.health.TermAndRole;
import io.walnut.node.raft.health.WaitingCalls;
import io.walnut.node.raft.health.WalSize;
import io.walnut.node.raft.health.Watchdog;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.members.Membership;
import io.walnut.node.raft.members.MembershipChanges;
import io.walnut.node.raft.repair.StorageMaintenance;
import io.walnut.node.raft.skip.EntrySkipping;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.state.WalnutStateMachine;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.raft.transport.LaterTerms;
import io.walnut.node.raft.vote.RaftGroupKind;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;

/**
 * This node's member of the Raft group. This class starts and stops the member and reports its status. Everything else is in a part
 * for each kind of caller: {@link #writes} for commands, {@link #reads} and {@link #logs} for readers, {@link #health} for
 * monitoring, and {@link #membershipChanges}, {@link #storage} and {@link #snapshots} for operators. Thread-safe.
 */
public final class RaftGroupNode implements AutoCloseable {
    private static final Duration CLOSE_TIME = Duration.ofSeconds(5);
    private final RaftOptions options;
    private final RaftServer server;
    private final RaftServer.Division division;
    private final WaitingCalls waitingCalls;
    private final RaftWrites writes;
    private final RaftReads reads;
    private final ExpiryClock expiryClock;
    private final Leadership leadership;
    private final RaftSnapshots snapshots;
    private final WalnutStateMachine stateMachine;
    private final EntrySkipping skipping;
    private final RaftGroupStorage storage;
    private final ScheduledExecutorService timer;
    private final Watchdog watchdog;
    private final Membership membership;
    private final MembershipChanges membershipChanges;
    private final MemberHealth health;
    private final FollowerProgress progress = new FollowerProgress(this);

    // Both are null if a test has put another state behind the group.
    private final @Nullable LogView logs;
    private final @Nullable IndexThread indexThread;

    private final AtomicBoolean closed = new AtomicBoolean();

    RaftGroupNode(
            RaftStart parts,
            RaftServer server,
            RaftServer.Division division,
            Leadership leadership,
            MembershipChanges membershipChanges,
            MemberWatch watch,
            @Nullable IndexThread indexThread) {
        this.options = parts.options;
        this.stateMachine = parts.stateMachine;
        this.skipping = parts.skipping;
        this.storage = parts.storage;
        this.timer = parts.timer;
        this.watchdog = parts.watchdog;
        this.health = parts.health;
        this.membership = parts.members;
        this.membershipChanges = membershipChanges;
        this.server = server;
        this.division = division;
        this.leadership = leadership;
        this.indexThread = indexThread;
        this.logs = parts.state instanceof LogsState state ? new LogView(state, storage::batches) : null;
        RequestFailures failures = new RequestFailures(division, () -> watchdog.hasFailed() || closed.get());
        this.waitingCalls = new WaitingCalls(options.nodeId(), health.stalls()::isStalled);
        this.writes = new RaftWrites(division, options, failures, waitingCalls, logs);
        this.expiryClock = new ExpiryClock(division, writes.clock(), options.environment());
        this.reads = new RaftReads(division, parts.applied, watch, storage, failures, waitingCalls);
        this.snapshots = new RaftSnapshots(division, stateMachine, storage, parts.freeSpace);
    }

    /**
     * Starts the member: recovers its log and joins the others. Returns before there is a leader.
     *
     * @param onFailure called once, in a separate thread, when the member has failed permanently: its log cannot be written, or
     *     Ratis has closed it. It no longer takes part in the group, and the process should end
     * @throws StartRefusedException if the directory cannot be trusted
     * @throws IOException if the log cannot be recovered, the directory is in use or the port is taken
     */
    public static RaftGroupNode start(RaftOptions options, Consumer<Throwable> onFailure) throws IOException {
        LogsState logs =
                new LogsState(options.groupDirectory(), options.snapshots().heapBatches());
        logs.watchHeap(Runtime.getRuntime().maxMemory());
        try {
            return RaftStart.start(options, logs, onFailure);
        } catch (IOException | RuntimeException | Error e) {
            try (logs) {
                throw e;
            }
        }
    }

    // ---- parts

    public RaftWrites writes() {
        return writes;
    }

    public RaftReads reads() {
        return reads;
    }

    WaitingCalls waitingCalls() {
        return waitingCalls;
    }

    public ExpiryClock expiryClock() {
        return expiryClock;
    }

    /** Returns the named logs as this member has applied them. */
    public LogView logs() {
        return Objects.requireNonNull(logs);
    }

    public MemberHealth health() {
        return health;
    }

    public FollowerProgress progress() {
        return progress;
    }

    public Membership membership() {
        return membership;
    }

    public MembershipChanges membershipChanges() {
        return membershipChanges;
    }

    public StorageMaintenance storage() {
        return storage.maintenance();
    }

    public RaftSnapshots snapshots() {
        return snapshots;
    }

    /** Returns Ratis's object for this member. Only tests and {@code io.walnut.node.raft} may use it. */
    public RaftServer.Division division() {
        return division;
    }

    // ---- status

    /** Returns the current status. Never waits for the disk. */
    public RaftStatus status() {
        DivisionInfo info = division.getInfo();
        RaftLog log = division.getRaftLog();
        boolean open = log.isOpened() && info.isAlive() && !watchdog.hasFailed();
        TermIndex last = open ? log.getLastEntryTermIndex() : null;
        TermAndRole termAndRole = TermAndRole.of(info);
        boolean deposed = LaterTerms.haveDeposed(division);
        RaftStatus.Role role = deposed ? RaftStatus.Role.FOLLOWER : termAndRole.role();
        return new RaftStatus(
                options.nodeId(),
                open ? role : RaftStatus.Role.CLOSED,
                termAndRole.term(),
                deposed ? null : TermAndRole.leaderId(info),
                open ? log.getStartIndex() : RaftLog.INVALID_LOG_INDEX,
                last == null ? RaftLog.INVALID_LOG_INDEX : last.getIndex(),
                open ? log.getFlushIndex() : RaftLog.INVALID_LOG_INDEX,
                log.getLastCommittedIndex(),
                reads.appliedIndex(),
                latestSnapshot(),
                deposed ? Map.of() : TermAndRole.matchIndexes(info),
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
        if (reads.appliedIndex() < 0 && RaftGroupKind.of(options.groupId()) == RaftGroupKind.PROMOTED) {
            return List.of(
                    "this node waits for the promoted or restored records; a member that has them must be running");
        }
        Optional<String> stale =
                info.getLeaderId() == null ? Optional.empty() : reads.stale().map(why -> "this node " + why);
        return Stream.concat(
                        options
                                .access()
                                .whyNotReady()
                                .or(membership::problem)
                                .or(skipping::problem)
                                .or(health::missingEntries)
                                .stream(),
                        health.slowDisk().or(() -> stale).stream())
                .toList();
    }

    /** Returns why this member has failed permanently, if it has. */
    public Optional<Throwable> failure() {
        return watchdog.failure();
    }

    /** Whether this member leads and has applied everything of earlier terms, so that it accepts commands. */
    public boolean isReadyLeader() {
        return division.getInfo().isLeaderReady() && !skipping.isTentative();
    }

    /** Cheap enough for each append, unlike {@link #status}. */
    public long term() {
        return division.getInfo().getCurrentTerm();
    }

    /** Returns the voters and learners that this node knows. Cheap. */
    public List<Member> members() {
        return membership.members();
    }

    /** Returns the peer id of the leader that this member knows. Cheap. */
    public Optional<String> leader() {
        return Optional.ofNullable(TermAndRole.leaderId(division.getInfo()));
    }

    /** See {@link FollowerFields#heardBy}. Empty unless this member leads. */
    public Map<String, FollowerFields> followers() {
        return FollowerFields.heardBy(division);
    }

    /** Returns the size of the WAL about a second ago. Empty right after the start. */
    public Optional<WalSize> walSize() {
        return storage.walSize();
    }

    /** Returns whether this member's disk is too full to keep the data that is retained only for recovery. */
    public boolean isShortOfSpace() {
        return storage.isShortOfSpace();
    }

    /** Returns the index of the latest durable snapshot of this member, or -1. */
    public long latestSnapshot() {
        SnapshotInfo latest = stateMachine.getLatestSnapshot();
        return latest == null ? RaftLog.INVALID_LOG_INDEX : latest.getIndex();
    }

    // ---- control

    /**
     * Takes a snapshot of the applied state. Blocks until it is durable.
     *
     * @return the last index that it covers
     */
    public long takeSnapshot() throws IOException {
        return snapshots.take();
    }

    /**
     * If this member leads, hands leadership to the member with the most entries. Best effort. Before an orderly stop, this
     * saves the others from waiting for an election timeout.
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
            writes.close();
            try (var _ = indexThread) {
                server.close();
                awaitDivisionClosed();
            }
        }
    }

    /** After a failure, Ratis closes the division in a thread of its own, which still writes files. The server does not wait for it. */
    private void awaitDivisionClosed() {
        long deadline = System.nanoTime() + CLOSE_TIME.toNanos();
        while (division.getInfo().getLifeCycleState() == LifeCycle.State.CLOSING && System.nanoTime() - deadline < 0) {
            Uninterruptibles.sleepUninterruptibly(Duration.ofMillis(5));
        }
    }
}
