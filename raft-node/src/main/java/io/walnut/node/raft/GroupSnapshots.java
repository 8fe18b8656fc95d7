package io.walnut.node.raft;

import io.walnut.node.raft.health.DiskRoom;
import io.walnut.node.raft.log.WalRaftLog;
import io.walnut.node.raft.snapshot.SnapshotTimer;
import java.io.IOException;
import java.time.Duration;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.SnapshotManagementRequest;
import org.apache.ratis.protocol.exceptions.TimeoutIOException;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.RaftServer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes snapshots of this member, for {@link SnapshotTimer} and on request. */
final class GroupSnapshots implements SnapshotTimer.Member {
    private static final Logger LOG = LoggerFactory.getLogger(GroupSnapshots.class);
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private final RaftServer server;
    private final RaftServer.Division division;
    private final WalnutStateMachine stateMachine;
    private final DiskRoom room;
    private final ClientId clientId = ClientId.randomId();

    /** Index up to which {@link #makeRoom} last purged the log, or -1. */
    private volatile long madeRoomUpTo = -1;

    GroupSnapshots(RaftServer server, RaftServer.Division division, WalnutStateMachine stateMachine, DiskRoom room) {
        this.server = server;
        this.division = division;
        this.stateMachine = stateMachine;
        this.room = room;
    }

    /** {@link RaftGroupNode#takeSnapshot}. */
    long take() throws IOException {
        long begin = System.nanoTime();
        try {
            return request();
        } catch (TimeoutIOException e) {
            if (System.nanoTime() - begin >= TIMEOUT.toNanos()) {
                throw e;
            }
            return request(); // in Ratis, the timer of an earlier request fails whichever one is pending
        }
    }

    private long request() throws IOException {
        RaftClientReply reply = server.snapshotManagement(SnapshotManagementRequest.newCreate(
                clientId,
                server.getId(),
                division.getGroup().getGroupId(),
                CallId.getAndIncrement(),
                TIMEOUT.toMillis(),
                1));
        if (!reply.isSuccess()) {
            throw new IOException("snapshot refused", reply.getException());
        }
        return reply.getLogIndex();
    }

    @Override
    public void takeSnapshot() throws IOException {
        long _ = take();
    }

    /**
     * Takes a snapshot and frees at once what neither it nor a named log needs, including the previous snapshot and the entries
     * that would spare a member a snapshot after a short absence.
     */
    @Override
    public void makeRoom() throws IOException {
        LOG.info("node={} takes a snapshot to free space", division.getId());
        stateMachine.keepLatestSnapshot();
        // Entries from the first needed one on stay on the disk anyway, and may spare a member a snapshot.
        long index = Math.min(take(), stateMachine.neededLsn());
        stateMachine.keepLatestSnapshot();
        if (division.getRaftLog() instanceof WalRaftLog log) {
            log.purgeAllBefore(index);
        }
        madeRoomUpTo = index;
    }

    @Override
    public void finishMakingRoom() {
        if (madeRoomUpTo >= 0 && division.getRaftLog() instanceof WalRaftLog log) {
            log.purgeAllBefore(madeRoomUpTo);
        }
    }

    @Override
    public long bytesSinceSnapshot() {
        return stateMachine.bytesSinceSnapshot();
    }

    @Override
    public long neededLsn() {
        return stateMachine.neededLsn();
    }

    @Override
    public boolean isShortOfRoom() {
        return room.problem().isPresent();
    }

    @Override
    public boolean hasMuchToFree() {
        return stateMachine.hasMuchToFree();
    }
}
