package io.walnut.node.raft;

import com.google.common.base.Throwables;
import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.health.FreeSpaceMonitor;
import io.walnut.node.raft.health.MemberWatch;
import io.walnut.node.raft.health.Watchdog;
import io.walnut.node.raft.members.Membership;
import io.walnut.node.raft.snapshot.SnapshotReceiver;
import io.walnut.node.raft.snapshot.UnfinishedTransfers;
import io.walnut.node.raft.state.AppliedSignal;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.raft.transport.OtherClusters;
import io.walnut.node.raft.transport.PeerRequests;
import io.walnut.node.raft.transport.WalnutRpc;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.EmptyVoters;
import io.walnut.node.raft.vote.GroupKind;
import io.walnut.node.raft.vote.RaftMeta;
import io.walnut.node.raft.vote.StartRefusedException;
import io.walnut.node.raft.vote.VoteGuard;
import io.walnut.node.task.PeriodicTask;
import io.walnut.wal.WalException;
import io.walnut.wal.logs.LogIndex;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ElectionPause;
import org.apache.ratis.server.impl.LeaderSeam;
import org.apache.ratis.server.impl.RaftLogSeam;
import org.apache.ratis.server.storage.RaftStorage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Starts a member: checks its directory, starts Ratis with our log, and the timers. */
final class GroupStart {
    private static final Logger LOG = LoggerFactory.getLogger(GroupStart.class);

    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final Duration WHEN_IDLE = Duration.ofMillis(250);

    private GroupStart() {}

    /** {@link RaftGroupNode#start(RaftOptions, Consumer)}. */
    static RaftGroupNode start(RaftOptions options, ReplicatedState state, Consumer<Throwable> onFailure)
            throws IOException {
        RaftLogSeam.check();
        LeaderSeam.check();
        GroupDirectories.check(options);
        Path directory = options.directory().resolve(options.groupId().toString());
        RaftMeta.prepare(directory, options.groupId(), options.nodeId());
        AppliedSignal applied = new AppliedSignal();
        AlarmWatch alarms = new AlarmWatch(options.nodeId(), options.walObserver());
        Watchdog watchdog = new Watchdog(options.nodeId(), onFailure);
        WalnutStateMachine stateMachine = new WalnutStateMachine(
                state, directory, options.wal().withObserver(alarms.syncs), applied, watchdog::fail);
        EmptyVoters votes = new EmptyVoters();
        Membership members = new Membership(
                options.nodeId(),
                options.peers(),
                options.seeds(),
                directory,
                stateMachine.promises(),
                votes,
                watchdog::fail);
        stateMachine.checkDirectoryWith(members);
        FreeSpaceMonitor room = new FreeSpaceMonitor(
                options.nodeId(),
                Files.createDirectories(options.directory()),
                options.wal().segmentBytes(),
                System::nanoTime);
        RaftGroupId groupId = RaftGroupId.valueOf(options.groupId());
        RaftServer server = RaftServer.newBuilder()
                .setServerId(RaftPeerId.valueOf(options.nodeId()))
                .setGroup(members.firstMembers(groupId))
                .setProperties(RaftKeys.of(options))
                .setParameters(transport(options, stateMachine, alarms, votes, room, members)
                        .parameters())
                .setStateMachine(stateMachine)
                .setOption(RaftStorage.StartupOption.RECOVER)
                .build();
        ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(
                1,
                Thread.ofPlatform()
                        .daemon()
                        .name(options.nodeId() + "-raft-timer")
                        .factory());
        try {
            RaftServer.Division division = server.getDivision(groupId);
            stateMachine.onChange(new CommitMarks(division, timer)::applied);
            members.attach(division, options.guard());
            server.start();
            if (!(division.getRaftLog() instanceof WalRaftLog) && !WalnutStateMachine.usesStockLog()) {
                throw new IllegalStateException("the division runs on "
                        + division.getRaftLog().getClass().getName() + ", not on our log");
            }
            RaftGroupNode node = new RaftGroupNode(
                    options, server, division, stateMachine, applied, timer, alarms, watchdog, room, members);
            members.started(
                    () -> node.missingEntries().or(node::storageFull).or(node::slowDisk),
                    node::damagedPlaces,
                    node::transferLeadership);
            if (GroupKind.of(options.groupId()) != GroupKind.EMBEDDED) {
                repeat(timer, Duration.ZERO, () -> SECOND, new PeriodicTask("check the membership", members::look));
            }

            stateMachine.keeper.start(new MemberStore(
                    division,
                    state,
                    stateMachine.getStateMachineStorage(),
                    stateMachine.terms,
                    directory,
                    options.wal().segmentBytes(),
                    members::historyInLog));
            every(timer, SECOND, "check whether a snapshot is due", () -> {
                node.snapshots().sweep();
                node.snapshotTimer().check();
            });
            every(timer, SECOND, "check that the member is alive", node::checkAlive);
            every(
                    timer,
                    AccessFilePoll.EVERY,
                    "compare the access files",
                    () -> AccessFilePoll.ask(division, options.guard()));
            every(timer, SECOND, "measure the WAL", stateMachine::measureWal);

            lessOftenWhenIdle(
                    timer, FreeSpaceMonitor.LOOK_EVERY, node.watch(), "check the free disk space", room::look);
            lessOftenWhenIdle(timer, MemberWatch.LOOK_EVERY, node.watch(), "check the members and alarms", () -> {
                node.watch().look();
                alarms.look(node);
            });

            every(timer, SECOND, "stand for election again", () -> standAgainAfterVoteFailure(division));
            return node;
        } catch (IOException | RuntimeException | Error e) {
            watchdog.disarm();
            stateMachine.keeper.stop();
            timer.shutdownNow();
            closeAfterFailure(server, e);
            Throwables.throwIfInstanceOf(e, Error.class);
            throw rootCause(e);
        }
    }

    private static WalnutRpc.Setup transport(
            RaftOptions options,
            WalnutStateMachine stateMachine,
            AlarmWatch alarms,
            EmptyVoters votes,
            FreeSpaceMonitor room,
            Membership members) {
        List<PeerCall.Interceptor> interceptors = new ArrayList<>(options.peerCalls());
        interceptors.add(new OtherClusters(options.nodeId(), RaftGroupId.valueOf(options.groupId())));
        interceptors.addAll(members.interceptors(options.guard()));
        interceptors.add(AccessFilePoll.answers(options.guard()));
        interceptors.add(new UnfinishedTransfers(stateMachine.snapshotsInTransfer()));
        SnapshotReceiver receiver = stateMachine.getStateMachineStorage().receiver();
        interceptors.add(PeerRequests.serve(SnapshotReceiver.REQUESTS, (_, request) -> receiver.answer(request)));
        interceptors.addAll(stateMachine.keeper.peerCalls());
        interceptors.add(new VoteGuard(stateMachine.promises(), GroupKind.of(options.groupId())));
        interceptors.add(FollowerFields.from(() -> new FollowerFields(
                room.problem().isPresent(), LogIndex.VERSION, alarms.heapLimitBytes(), alarms.vitals())));
        interceptors.add(alarms.receiver());
        int port = options.listenPort() == 0 ? options.self().port() : options.listenPort();
        return new WalnutRpc.Setup(
                options.bindHost().isEmpty()
                        ? new InetSocketAddress(port)
                        : new InetSocketAddress(options.bindHost(), port),
                options.guard(),
                interceptors,
                // Ratis would close a removed member. It keeps running, says why it is not ready, and can be added
                // again.
                vote -> votes.apply(vote).toBuilder().clearShouldShutdown().build(),
                members.roster(),
                options.snapshots().sendRate());
    }

    private static void every(ScheduledThreadPoolExecutor timer, Duration period, String action, Runnable task) {
        repeat(timer, period, () -> period, new PeriodicTask(action, task));
    }

    private static void lessOftenWhenIdle(
            ScheduledThreadPoolExecutor timer, Duration period, MemberWatch watch, String action, Runnable task) {
        repeat(timer, period, () -> watch.isIdle() ? WHEN_IDLE : period, new PeriodicTask(action, task));
    }

    /**
     * Gives the task a thread of its own, because a disk that hangs can hold it for any time. A scheduled task would also wake two or
     * three threads for each run, which is much of what an idle node does.
     */
    private static void repeat(
            ScheduledThreadPoolExecutor timer, Duration first, Supplier<Duration> pause, PeriodicTask task) {
        timer.setCorePoolSize(timer.getCorePoolSize() + 1);
        timer.execute(() -> {
            try {
                for (Thread.sleep(first); !timer.isShutdown(); Thread.sleep(pause.get())) {
                    task.run();
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt(); // the member is being closed
            }
        });
    }

    /** Ratis ends an election in which it cannot store its own vote, and begins no other. */
    private static void standAgainAfterVoteFailure(RaftServer.Division division) {
        try {
            if (division.getRaftLog() instanceof WalRaftLog log && log.takeVoteFailure()) {
                ElectionPause.standAgain(division);
            }
        } catch (IOException e) {
            LOG.warn("node={} cannot stand for election again", division.getId(), e);
        }
    }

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
            LOG.debug("close after a failed start", e);
            failure.addSuppressed(e);
        }
    }
}
