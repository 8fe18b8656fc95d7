package io.walnut.node.raft.transport;

import io.walnut.node.raft.storage.TermFingerprints;
import io.walnut.node.raft.storage.WalRaftLog;
import java.util.Comparator;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.client.impl.ClientProtoUtils;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppenderBase;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.jspecify.annotations.Nullable;

/**
 * What a leader sends to one follower: {@link Heartbeats}, and an {@link EntryStream}. Both run in loops of the transport. The
 * thread that Ratis starts for an appender only does what needs the disk. It survives every failure, because Ratis would not
 * count the follower of a replaced appender for commits.
 */
final class FollowerAppender extends LogAppenderBase {
    final long term;
    final PeerTransport transport;
    final Heartbeats heartbeats;
    final EntryStream entries;
    final WalRaftLog log;

    /** The stream has at most one task here at a time. */
    private final BlockingQueue<Runnable> diskWork = new ArrayBlockingQueue<>(1);

    final RaftRpcRequestProto header;
    private volatile boolean started;

    /** Whether the follower has answered with a later term. */
    volatile boolean isInLaterTerm;

    FollowerAppender(RaftServer.Division server, LeaderState state, FollowerInfo follower, PeerTransport transport) {
        super(server, state, follower);
        this.term = server.getInfo().getCurrentTerm();
        this.transport = transport;
        this.header = ClientProtoUtils.toRaftRpcRequestProtoBuilder(server.getMemberId(), follower.getId())
                .build();
        this.log = (WalRaftLog) server.getRaftLog();
        this.heartbeats = new Heartbeats(this);
        this.entries = new EntryStream(this, transport.sending.of(follower.getId()), new DiskReader(this));
    }

    @Override
    public void start() {
        super.start();
        started = true;
        transport.control.execute(heartbeats::beat);
        entries.wake();
    }

    @Override
    public boolean isRunning() {
        return started && super.isRunning();
    }

    @Override
    public void run() throws InterruptedException {
        try {
            while (super.isRunning()) {
                Runnable task = diskWork.poll(1, TimeUnit.SECONDS);
                if (task != null) {
                    task.run();
                }
            }
        } finally {
            log.catchingUp().ended(getFollowerId());
        }
    }

    /** Runs a task, which must not throw, in the thread that may wait for the disk. */
    void withDisk(Runnable task) {
        diskWork.add(task);
    }

    /** Ratis calls this after an append and after a commit. */
    @Override
    public void notifyLogAppender() {
        entries.wake();
    }

    @Override
    public void triggerHeartbeat() {
        heartbeats.trigger();
    }

    /**
     * Creates a request for {@code count} entries, which are sent beside it. They must have been read before.
     *
     * @param full whether to add the commit indexes of all members, and what the follower needs to notice that it has lost entries
     * @param terms how many of the latest terms a full request describes to a follower that answers. Any other gets all
     * @throws IllegalStateException if the term has changed, so that the entries may be those of another leader
     */
    AppendEntriesRequestProto request(@Nullable TermIndex previous, int count, boolean full, int terms) {
        long last = (previous == null ? RaftLog.INVALID_LOG_INDEX : previous.getIndex()) + count;
        long limit = transport.setup.roster().commitLimit(last);
        var request = AppendEntriesRequestProto.newBuilder()
                .setServerRequest(header)
                .setLeaderTerm(term)
                .setLeaderCommit(Math.min(getRaftLog().getLastCommittedIndex(), limit))
                .setInitializing(getLeaderState().isFollowerBootstrapping(getFollower()));
        if (previous != null) {
            request.setPreviousLog(previous.toProto());
        }
        if (full) {
            request.addAllCommitInfos(getServer().getCommitInfos());
        }
        AppendEntriesRequestProto built = full
                ? log.acknowledgedEntries()
                        .withLeaderFields(
                                request.build(),
                                getFollowerId().toString(),
                                entries.matched(),
                                heartbeats.answers() ? terms : TermFingerprints.MAX_TERMS)
                : request.build();
        if (getServer().getInfo().getCurrentTerm() != term) { // last, because it vouches for everything read before
            throw new IllegalStateException("term " + term + " has ended");
        }
        return built;
    }

    /** Does not take the server's lock, which may be held while the disk hangs. */
    @Override
    public boolean onFollowerTerm(long term) {
        if (term > this.term) {
            isInLaterTerm = true;
        }
        try {
            return isRunning() && getLeaderState().onFollowerTerm(getFollower(), term);
        } catch (IllegalStateException e) {
            return true; // this member is in a newer term already
        }
    }

    /** Only Ratis's confirmation of reads uses call ids. */
    @Override
    public long getCallId() {
        return 0;
    }

    @Override
    public Comparator<Long> getCallIdComparator() {
        return Comparator.naturalOrder();
    }
}
