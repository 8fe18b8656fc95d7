package io.walnut.node.raft;

import io.walnut.node.raft.health.DiskRoom;
import io.walnut.node.raft.health.Watchdog;
import io.walnut.node.raft.log.WalRaftLog;
import io.walnut.node.raft.state.AppliedSignal;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.node.raft.transport.PeerServices;
import io.walnut.node.raft.transport.Reconnector;
import io.walnut.node.raft.transport.UnreadyLeader;
import io.walnut.node.raft.vote.EmptyVoters;
import io.walnut.node.raft.vote.RaftMeta;
import io.walnut.node.raft.vote.StartRefusedException;
import io.walnut.wal.WalException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ElectionPause;
import org.apache.ratis.server.impl.RaftLogSeam;
import org.apache.ratis.server.impl.ReadConfirmations;
import org.apache.ratis.server.storage.RaftStorage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Starts a member: checks its directory, starts Ratis with our log, and the timers. */
final class GroupStart {
    private static final Logger LOG = LoggerFactory.getLogger(GroupStart.class);

    /** One thread per task, because a disk or name service that hangs can hold one for any time. */
    private static final int TIMERS = 8;

    private static final Duration SECOND = Duration.ofSeconds(1);

    private GroupStart() {}

    /** {@link RaftGroupNode#start(RaftOptions, Consumer)}. */
    static RaftGroupNode start(RaftOptions options, ReplicatedState state, Consumer<Throwable> onFailure)
            throws IOException {
        RaftLogSeam.check();
        ReadConfirmations.check();
        GroupDirectories.check(options);
        Path directory = options.directory().resolve(options.groupId().toString());
        RaftMeta.prepare(directory, options.groupId(), options.nodeId());
        AppliedSignal applied = new AppliedSignal();
        Watchdog watchdog = new Watchdog(options.nodeId(), onFailure);
        WalnutStateMachine stateMachine =
                new WalnutStateMachine(state, directory, options.wal(), applied, watchdog::fail);
        UnreadyLeader unready = new UnreadyLeader();
        RaftGroupId groupId = RaftGroupId.valueOf(options.groupId());
        RaftServer server = RaftServer.newBuilder()
                .setServerId(RaftPeerId.valueOf(options.nodeId()))
                .setGroup(group(options, groupId))
                .setProperties(RaftKeys.of(options))
                .setParameters(PeerServices.parameters(
                        options.nodeId(),
                        groupId,
                        options.peerCalls(),
                        stateMachine.snapshotsInTransfer(),
                        unready,
                        stateMachine.promises()))
                .setStateMachine(stateMachine)
                .setOption(RaftStorage.StartupOption.RECOVER)
                .build();
        ScheduledExecutorService timer = Executors.newScheduledThreadPool(
                TIMERS,
                Thread.ofPlatform()
                        .daemon()
                        .name(options.nodeId() + "-raft-timer")
                        .factory());
        try {
            RaftServer.Division division = server.getDivision(groupId);
            unready.watch(division);
            server.start();
            if (!(division.getRaftLog() instanceof WalRaftLog) && !WalnutStateMachine.usesStockLog()) {
                throw new IllegalStateException("the division runs on "
                        + division.getRaftLog().getClass().getName() + ", not on our log");
            }
            DiskRoom room = new DiskRoom(
                    options.nodeId(), options.directory(), options.wal().segmentBytes(), System::nanoTime);
            RaftGroupNode node =
                    new RaftGroupNode(options, server, division, unready, stateMachine, applied, timer, watchdog, room);
            EmptyVoters.watch(division, directory);
            every(timer, SECOND, node.snapshotTimer()::check);
            every(timer, SECOND, node::checkAlive);
            every(timer, SECOND, stateMachine::measureWal);
            every(timer, SECOND.multipliedBy(2), node.addresses()::check);
            every(timer, DiskRoom.LOOK_EVERY, room::look);
            every(timer, MemberWatch.LOOK_EVERY, node.watch()::look);
            every(timer, SECOND, new Reconnector(server, options.peers()));
            every(timer, SECOND, () -> standAgainAfterVoteFailure(division));
            return node;
        } catch (IOException | RuntimeException e) {
            timer.shutdownNow();
            watchdog.disarm();
            closeAfterFailure(server, e);
            throw rootCause(e);
        }
    }

    private static void every(ScheduledExecutorService timer, Duration period, Runnable task) {
        Future<?> _ = timer.scheduleWithFixedDelay(task, period.toMillis(), period.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Ratis ends an election in which it cannot store its own vote, and begins no other. */
    private static void standAgainAfterVoteFailure(RaftServer.Division division) {
        try {
            if (division.getRaftLog() instanceof WalRaftLog log && log.takeVoteFailure()) {
                ElectionPause.standAgain(division);
            }
        } catch (IOException | RuntimeException e) { // an exception would end the timer's task
            LOG.warn("node={} cannot stand for election again", division.getId(), e);
        }
    }

    static RaftGroup group(RaftOptions options, RaftGroupId groupId) {
        return RaftGroup.valueOf(
                groupId,
                options.peers().stream()
                        .map(peer -> RaftPeer.newBuilder()
                                .setId(peer.id())
                                .setAddress(peer.host() + ":" + peer.port())
                                .build())
                        .toList());
    }

    private static IOException rootCause(Exception e) {
        for (Throwable cause = e; cause != null; cause = cause.getCause()) {
            if (cause instanceof StartRefusedException || cause instanceof WalException) {
                return (IOException) cause;
            }
        }
        return e instanceof IOException io ? io : new IOException("cannot start the group: " + e.getMessage(), e);
    }

    private static void closeAfterFailure(RaftServer server, Exception failure) {
        try {
            server.close();
        } catch (IOException | RuntimeException e) {
            LOG.debug("close after a failed start", e);
            failure.addSuppressed(e);
        }
    }
}
