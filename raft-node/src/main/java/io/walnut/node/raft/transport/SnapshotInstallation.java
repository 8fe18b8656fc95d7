package io.walnut.node.raft.transport;

import io.walnut.node.raft.snapshot.SnapshotPush;
import io.walnut.node.raft.snapshot.SnapshotReceiver;
import io.walnut.node.raft.snapshot.SnapshotSend;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.storage.DiskCalls;
import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.PeerLink;
import java.io.File;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.impl.InstalledMembers;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;

/** One attempt of a leader to install a snapshot at a follower. See ADR 7. */
final class SnapshotInstallation {
    private static final long POLL_INTERVAL_MS = 200;

    private final FollowerAppender appender;
    private final SnapshotInfo snapshot;
    private final RaftServer.Division leader;
    private final StateMachineStorage storage;

    // Guarded by this.
    private int waits;

    /** Runs while no part waits for the follower, so that a disk that hangs during the transfer shows as a stall. */
    private DiskCalls.@Nullable Call ownWork;

    SnapshotInstallation(FollowerAppender appender, SnapshotInfo snapshot) {
        this.appender = appender;
        this.snapshot = snapshot;
        this.leader = appender.getServer();
        this.storage = leader.getStateMachine().getStateMachineStorage();
    }

    /** The follower's side: passes a request to Ratis, and takes the members from the snapshot itself. */
    static InstallSnapshotReplyProto receive(RaftServer.Division follower, InstallSnapshotRequestProto request)
            throws IOException {
        if (!(follower.getStateMachine().getStateMachineStorage() instanceof SnapshotStore store)) {
            return follower.getRaftServer().installSnapshot(request);
        }
        InstallSnapshotReplyProto reply = follower.getRaftServer()
                .installSnapshot(request.toBuilder()
                        .clearLastRaftConfigurationLogEntryProto()
                        .build());
        if (request.getSnapshotChunk().getDone() && reply.getResult() == InstallSnapshotResult.SUCCESS) {
            InstalledMembers.set(
                    follower,
                    store.configuration().orElse(request.getLastRaftConfigurationLogEntryProto()),
                    request.getSnapshotChunk().getTermIndex().getIndex());
        }
        return reply;
    }

    /** Returns null if this member no longer leads. */
    DiskReader.@Nullable Next run() throws IOException, ExecutionException, InterruptedException {
        countWaits(0);
        try {
            return transfer();
        } finally {
            countWaits(1);
        }
    }

    private synchronized void countWaits(int change) {
        waits += change;
        if (ownWork != null) {
            ownWork.close();
        }
        ownWork = waits == 0 ? appender.log.diskCalls().begin() : null;
    }

    private DiskReader.@Nullable Next transfer() throws IOException, ExecutionException, InterruptedException {
        appender.log.catchingUp().began(appender.getFollowerId(), snapshot.getIndex());
        try (SnapshotSend files = open()) {
            if (storage instanceof SnapshotStore store) {
                InstallSnapshotReplyProto reply = call(files.announcement());
                if (reply.getResult() != InstallSnapshotResult.SUCCESS) {
                    return ended(reply);
                }
                if (new SnapshotPush(files, this::push, store::suspectFile).run()) {
                    return send(List.of(files.completion()));
                }
            }
            return send(files);
        } catch (NoSuchFileException e) {
            if (storage instanceof SnapshotStore store && snapshot.equals(store.getLatestSnapshot())) {
                store.outdate();
            }
            throw e;
        }
    }

    /** One part is in flight at a time: a follower of Ratis that gets a part after a failed one no longer stands for election. */
    private DiskReader.@Nullable Next send(Iterable<InstallSnapshotRequestProto> parts)
            throws ExecutionException, InterruptedException {
        for (InstallSnapshotRequestProto part : parts) {
            if (!appender.isRunning()) {
                break;
            }
            boolean last = part.getSnapshotChunk().getDone();
            try {
                InstallSnapshotReplyProto reply = call(part);
                if (last || reply.getResult() != InstallSnapshotResult.SUCCESS) {
                    return ended(reply);
                }
            } catch (ExecutionException e) {
                if (!last || e.getCause() instanceof PeerLink.RefusedException) {
                    throw e;
                }
                return new DiskReader.Unanswered(snapshot.getTermIndex());
            }
        }
        return null;
    }

    private DiskReader.@Nullable Next ended(InstallSnapshotReplyProto reply) {
        if (reply.getResult() != InstallSnapshotResult.SUCCESS
                && reply.getResult() != InstallSnapshotResult.ALREADY_INSTALLED) {
            appender.onFollowerTerm(reply.getTerm());
            return null;
        }
        appender.getFollower().setAttemptedToInstallSnapshot();
        leader.getRaftServerMetrics().onSnapshotInstalled();
        return new DiskReader.Installed(snapshot.getTermIndex());
    }

    private InstallSnapshotReplyProto call(InstallSnapshotRequestProto part)
            throws ExecutionException, InterruptedException {
        countWaits(1);
        try {
            appender.transport.snapshotThrottle.acquire(part.getSerializedSize());
            keepLaterEntries();
            InstallSnapshotReplyProto reply = appender.transport
                    .call(appender.getFollowerId(), Lane.DATA, part, InstallSnapshotReplyProto.class)
                    .get(); // the link limits the time
            appender.getFollower().updateLastRpcResponseTime();
            return reply;
        } finally {
            countWaits(-1);
        }
    }

    private ByteString push(ByteString request) throws IOException, ExecutionException, InterruptedException {
        countWaits(1);
        try {
            return pushAndWait(request);
        } finally {
            countWaits(-1);
        }
    }

    private ByteString pushAndWait(ByteString request) throws IOException, ExecutionException, InterruptedException {
        if (appender.log.catchingUp().isCancelled(appender.getFollowerId())) {
            throw new IOException("this node needs the disk space of the snapshot, and continues with a newer one");
        }
        appender.transport.snapshotThrottle.acquire(request.size());
        keepLaterEntries();
        Future<ByteString> answer = PeerRequests.call(
                leader, appender.getFollowerId().toString(), Lane.SNAPSHOT, SnapshotReceiver.REQUESTS, request);
        while (appender.isRunning()) {
            try {
                return answer.get(POLL_INTERVAL_MS, TimeUnit.MILLISECONDS);
            } catch (TimeoutException e) {
                if (appender.heartbeats.isFailing()) {
                    throw new IOException("the follower answers no heartbeats");
                }
            }
        }
        throw new IOException("this node no longer leads the follower");
    }

    private void keepLaterEntries() {
        appender.log.catchingUp().sending(appender.getFollowerId());
    }

    private SnapshotSend open() throws IOException {
        File directory = Objects.requireNonNullElse(
                storage.getSnapshotDir(),
                leader.getRaftStorage().getStorageDir().getStateMachineDir());
        return new SnapshotSend(
                snapshot,
                directory.toPath(),
                UUID.randomUUID().toString(),
                RaftServerConfigKeys.Log.Appender.snapshotChunkSizeMax(
                                leader.getRaftServer().getProperties())
                        .getSizeInt(),
                SnapshotSend.envelope(leader, appender.term, appender.getFollowerId()));
    }
}
