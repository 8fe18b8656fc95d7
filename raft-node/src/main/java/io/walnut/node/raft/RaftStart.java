package io.walnut.node.raft;

import com.google.common.base.Throwables;
import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.health.AccessFilePoll;
import io.walnut.node.raft.health.AlarmWatch;
import io.walnut.node.raft.health.FreeSpaceMonitor;
import io.walnut.node.raft.health.HealthMonitor;
import io.walnut.node.raft.health.Leadership;
import io.walnut.node.raft.health.LeadershipPolicy;
import io.walnut.node.raft.health.MemberHealth;
import io.walnut.node.raft.health.MemberWatch;
import io.walnut.node.raft.health.SyncTimes;
import io.walnut.node.raft.health.TermAndRole;
import io.walnut.node.raft.health.Watchdog;
import io.walnut.node.raft.members.Membership;
import io.walnut.node.raft.members.MembershipChanges;
import io.walnut.node.raft.repair.DamagedStart;
import io.walnut.node.raft.skip.EntrySkipping;
import io.walnut.node.raft.snapshot.SnapshotReceiver;
import io.walnut.node.raft.snapshot.SnapshotTimer;
import io.walnut.node.raft.snapshot.UnfinishedTransfers;
import io.walnut.node.raft.state.AppliedSignal;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.node.raft.state.WalnutStateMachine;
import io.walnut.node.raft.storage.StandbyRetention;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.raft.transport.OtherClusters;
import io.walnut.node.raft.transport.PeerRequests;
import io.walnut.node.raft.transport.WalnutRpc;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.transport.wire.PeerVersions;
import io.walnut.node.raft.vote.DivergenceGuard;
import io.walnut.node.raft.vote.LostEntryDetector;
import io.walnut.node.raft.vote.RaftGroupKind;
import io.walnut.node.raft.vote.RaftMeta;
import io.walnut.node.raft.vote.StartRefusedException;
import io.walnut.node.raft.vote.TakeoverMark;
import io.walnut.node.task.PeriodicTask;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.function.Consumer;
import javax.management.JMException;
import javax.management.ObjectName;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ElectionPause;
import org.apache.ratis.server.impl.RaftLogSeam;
import org.apache.ratis.server.storage.RaftStorage;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Assembles and starts a member, in this order:
 *
 * <ol>
 *   <li>{@link #start} checks the version of Ratis and the directory.
 *   <li>The constructor creates the parts that Ratis is built from, each after the parts that it uses.
 *   <li>{@link #startRatis} starts the server. Ratis calls {@link RaftGroupStorage#open}, which recovers the log and ends with
 *       {@link #checkAcknowledgedEntries}. Then Ratis opens the peer port.
 *   <li>{@link #startOnRatis} creates the parts that need a running division, and starts the background work.
 * </ol>
 *
 * <p>One cycle is unavoidable. Ratis takes the interceptors of the peer port before it creates the division, and some of them need
 * the division. {@link Membership} and {@link #isLeader} therefore get it later, but before the port opens.
 */
final class RaftStart {
    private static final Logger LOG = LoggerFactory.getLogger(RaftStart.class);

    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final Duration SKIP_INTERVAL = Duration.ofMillis(100);
    private static final Duration IDLE_INTERVAL = Duration.ofMillis(250);

    final RaftOptions options;
    final ReplicatedState state;
    final AppliedSignal applied = new AppliedSignal();
    final Watchdog watchdog;
    final ScheduledThreadPoolExecutor timer;
    final Membership members;
    final RaftGroupStorage storage;
    final EntrySkipping skipping;
    final WalnutStateMachine stateMachine;
    final FreeSpaceMonitor freeSpace;
    final MemberHealth health;

    private final RaftGroupId groupId;
    private final LostEntryDetector lostEntries;
    private volatile RaftServer.@Nullable Division created;
    private volatile @Nullable ClusterClock clock;

    /** See {@link RaftGroupNode#start(RaftOptions, Consumer)} for the contract. */
    static RaftGroupNode start(RaftOptions options, ReplicatedState state, Consumer<Throwable> onFailure)
            throws IOException {
        return start(options, state, Wal::open, onFailure);
    }

    /** Lets a test put the WAL on a simulated disk. */
    static RaftGroupNode start(
            RaftOptions options, ReplicatedState state, DamagedStart.Opener opener, Consumer<Throwable> onFailure)
            throws IOException {
        RaftLogSeam.check();
        RaftDirectories.check(options);
        DivergenceGuard.checkDirectory(options.groupDirectory());
        var risk = new BootstrapRisk(options, System::nanoTime);
        RaftMeta.prepare(options.groupDirectory(), options.groupId(), options.nodeId());
        return new RaftStart(options, state, opener, risk, onFailure).run();
    }

    private RaftStart(
            RaftOptions options,
            ReplicatedState state,
            DamagedStart.Opener opener,
            BootstrapRisk risk,
            Consumer<Throwable> onFailure)
            throws IOException {
        String nodeId = options.nodeId();
        Path directory = options.groupDirectory();
        this.options = options;
        this.state = state;
        this.groupId = RaftGroupId.valueOf(options.groupId());
        this.watchdog = new Watchdog(nodeId, onFailure);
        this.timer = new ScheduledThreadPoolExecutor(
                1, Thread.ofPlatform().daemon().name(nodeId + "-raft-timer").factory());

        SyncTimes syncs = new SyncTimes(options.walObserver(), System::nanoTime);
        this.storage = new RaftGroupStorage(
                state, directory, options.wal().withObserver(syncs), opener, applied, this::checkAcknowledgedEntries);

        this.lostEntries = new LostEntryDetector(directory);
        this.members = new Membership(
                nodeId,
                options.peers(),
                options.seeds(),
                directory,
                options.access(),
                lostEntries,
                new Membership.LocalHealth(
                        storage.maintenance()::damageFacts, storage.maintenance()::damagedPlaces, this::healthProblem),
                watchdog::fail);
        this.skipping = new EntrySkipping(options.skipEntry(), directory, members, state, watchdog::fail);
        this.stateMachine = new WalnutStateMachine(state, storage, applied, skipping, timer, watchdog::fail);

        this.freeSpace = new FreeSpaceMonitor(
                nodeId,
                Files.createDirectories(options.directory()),
                options.wal().segmentBytes(),
                options.environment());
        this.health = new MemberHealth(
                nodeId,
                options.placement(),
                options.electionTimeout(),
                freeSpace,
                syncs,
                storage.maintenance(),
                members::votingProblem,
                options.access(),
                () -> risk.exists() && state.supports(StateVersion.BOOTSTRAP_ALARM),
                options.environment());
    }

    private Optional<String> healthProblem() {
        return health.missingEntries().or(health::storageFull).or(health::slowDisk);
    }

    private RaftGroupNode run() throws IOException {
        RaftServer server = RaftServer.newBuilder()
                .setServerId(RaftPeerId.valueOf(options.nodeId()))
                .setGroup(members.firstMembers(groupId))
                .setProperties(RaftKeys.of(options))
                .setParameters(transport().parameters())
                .setStateMachine(stateMachine)
                .setOption(RaftStorage.StartupOption.RECOVER)
                .build();
        try {
            return startOnRatis(server, startRatis(server));
        } catch (IOException | RuntimeException | Error e) {
            watchdog.disarm();
            storage.maintenance().stop();
            timer.shutdownNow();
            closeAfterFailure(server, e);
            Throwables.throwIfInstanceOf(e, Error.class);
            throw rootCause(e);
        }
    }

    // ---- starting Ratis

    private WalnutRpc.Setup transport() {
        List<PeerCall.Interceptor> interceptors = new ArrayList<>(options.peerCalls());
        interceptors.add(new OtherClusters(
                options.nodeId(),
                groupId,
                TakeoverMark.read(options.groupDirectory())
                        .map(TakeoverMark::oldGroup)
                        .orElse(null)));
        interceptors.addAll(members.interceptors());
        interceptors.add(new DivergenceGuard(
                options.groupDirectory(),
                lostEntries,
                storage.terms.fingerprints::of,
                storage.terms.fingerprints::adopt,
                watchdog::fail));
        interceptors.add(ExpiryClock.answers(() -> Optional.ofNullable(clock)));
        interceptors.add(AccessFilePoll.answers(options.access()));
        interceptors.add(skipping.answers());
        interceptors.add(new UnfinishedTransfers(storage.snapshots().getTmpDir().toPath()));
        SnapshotReceiver receiver = storage.snapshots().receiver();
        interceptors.add(PeerRequests.serve(SnapshotReceiver.REQUESTS, (_, request) -> receiver.answer(request)));
        interceptors.addAll(storage.maintenance().peerCalls());
        interceptors.add(FollowerFields.from(health::followerFields));
        interceptors.add(AlarmWatch.receiver(health, this::isLeader));
        int port = options.listenPort() == 0 ? options.self().port() : options.listenPort();
        return new WalnutRpc.Setup(
                options.bindHost().isEmpty()
                        ? new InetSocketAddress(port)
                        : new InetSocketAddress(options.bindHost(), port),
                options.access(),
                new PeerVersions(storage::stateVersion),
                interceptors,
                members.roster(),
                options.snapshots().sendRate(),
                options.environment());
    }

    private boolean isLeader(String peerId) {
        RaftServer.Division division = created;
        return division != null && peerId.equals(TermAndRole.leaderId(division.getInfo()));
    }

    private RaftServer.Division startRatis(RaftServer server) throws IOException {
        RaftServer.Division division = server.getDivision(groupId);
        created = division;
        members.attach(division);
        skipping.attach(division);
        if (RaftGroupKind.of(options.groupId()) == RaftGroupKind.EMBEDDED) {
            startEmbedded(server, groupId);
        } else {
            server.start();
        }
        if (!(division.getRaftLog() instanceof WalRaftLog)) {
            throw new IllegalStateException(
                    "the division runs on " + division.getRaftLog().getClass().getName() + ", not on our log");
        }
        return division;
    }

    /**
     * Ratis always registers a JMX bean, and logs an error if its name is taken. All embedded members have the same ids and therefore the
     * same name, so each one takes it over from the one before.
     */
    private static synchronized void startEmbedded(RaftServer server, RaftGroupId group) throws IOException {
        try {
            ManagementFactory.getPlatformMBeanServer()
                    .unregisterMBean(
                            new ObjectName("Ratis:service=RaftServer,group=" + group + ",id=" + server.getId()));
        } catch (JMException e) {
            // No other embedded member has the name.
        }
        server.start();
    }

    /** Compares the recovered log with what this member has acknowledged, before the member takes part in the Raft group. */
    private void checkAcknowledgedEntries(RaftServer.Division division) throws IOException {
        WalRaftLog log = (WalRaftLog) division.getRaftLog();
        members.open(log.acknowledgedEntries());
        log.acknowledgedEntries().setDetector(lostEntries);
    }

    // ---- when Ratis runs

    private RaftGroupNode startOnRatis(RaftServer server, RaftServer.Division division) {
        Leadership leadership = new Leadership(server, division);
        MemberWatch watch =
                new MemberWatch(options.nodeId(), options.electionTimeout(), health.disk(), health.stalls());
        IndexThread index = state instanceof LogsState logs
                ? new IndexThread(options.nodeId(), logs, storage.snapshots(), freeSpace::freeBytes)
                : null;
        MembershipChanges changes = members.start(leadership::transfer);
        RaftGroupNode node = new RaftGroupNode(this, server, division, leadership, changes, watch, index);
        clock = node.writes().clock();
        SnapshotTimer snapshotTimer = new SnapshotTimer(
                options.nodeId(),
                options.snapshots().everyBytes(),
                options.snapshots().every(),
                node.snapshots(),
                System::nanoTime);
        HealthMonitor monitor = new HealthMonitor(
                division,
                node::status,
                members,
                health,
                watch,
                new LeadershipPolicy(leadership),
                new AlarmWatch(division, health, node.writes()::hasFutureTime),
                node.waitingCalls(),
                skipping::isBusy);

        if (RaftGroupKind.of(options.groupId()) != RaftGroupKind.EMBEDDED) {
            new PeriodicTask("check the membership", () -> members.poll(changes))
                    .scheduleInOwnThread(timer, Duration.ZERO, () -> SECOND);
        }
        storage.startMaintenance(
                division, members::historyInLog, freeSpace::freeBytes, options.eraseWithin(), watchdog::fail);
        every(SECOND, "check whether a snapshot is due", () -> {
            node.snapshots().sweep();
            snapshotTimer.check();
        });
        new PeriodicTask("skip entries", () -> skipping.step(changes))
                .scheduleInOwnThread(timer, Duration.ZERO, () -> skipping.isBusy() ? SKIP_INTERVAL : SECOND);
        every(SECOND, "check that the member is alive", () -> checkAlive(server, division));
        every(AccessFilePoll.EVERY, "compare the access files", () -> AccessFilePoll.ask(division, options.access()));
        every(SECOND, "measure the WAL", storage::measureWal);
        StandbyRetention retention =
                new StandbyRetention(storage.log().catchingUp(), options.wal().segmentBytes());
        every(SECOND, "track the progress of followers", () -> {
            node.progress().recordCommit();
            node.progress().updateRetention(retention);
        });
        lessOftenWhenIdle(FreeSpaceMonitor.POLL_INTERVAL, watch, "check the free disk space", freeSpace::poll);
        lessOftenWhenIdle(HealthMonitor.POLL_INTERVAL, watch, "check this member", monitor::poll);
        lessOftenWhenIdle(HealthMonitor.POLL_INTERVAL, watch, "update the alarms", monitor::report);
        every(SECOND, "stand for election again", () -> standAgainAfterVoteFailure(division));
        if (index != null) {
            index.start();
        }
        return node;
    }

    private void every(Duration interval, String action, Runnable task) {
        new PeriodicTask(action, task).scheduleInOwnThread(timer, interval, () -> interval);
    }

    private void lessOftenWhenIdle(Duration interval, MemberWatch watch, String action, Runnable task) {
        new PeriodicTask(action, task)
                .scheduleInOwnThread(timer, interval, () -> watch.isIdle() ? IDLE_INTERVAL : interval);
    }

    private void checkAlive(RaftServer server, RaftServer.Division division) {
        if (!division.getInfo().isAlive() || server.getLifeCycleState().isClosingOrClosed()) {
            watchdog.fail(new IllegalStateException(
                    "Ratis has closed the group: " + division.getInfo().getLifeCycleState()));
        }
    }

    /** Ratis ends an election in which it cannot store its own vote, and begins no other. */
    private void standAgainAfterVoteFailure(RaftServer.Division division) {
        try {
            if (storage.log().takeVoteFailure()) {
                ElectionPause.standAgain(division);
            }
        } catch (IOException e) {
            LOG.warn("node={} cannot stand for election again", division.getId(), e);
        }
    }

    // ---- a failed start

    private static IOException rootCause(Throwable e) {
        for (Throwable cause = e; cause != null; cause = cause.getCause()) {
            if (cause instanceof StartRefusedException || cause instanceof WalException) {
                return (IOException) cause;
            }
        }
        return e instanceof IOException io ? io : new IOException("cannot start the group: " + e.getMessage(), e);
    }

    private static void closeAfterFailure(RaftServer server, Throwable failure) {
        try {
            server.close();
        } catch (IOException | RuntimeException e) {
            LOG.debug("cannot close the server after a failed start", e);
            failure.addSuppressed(e);
        }
    }
}
