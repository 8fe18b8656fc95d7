package io.walnut.node.raft.transport;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ElectionPause;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Steps {@link LeaderLoss} for a server of Ratis. The thread exists only after a connection has ended. */
final class LeaderLossThread implements LeaderLoss.LocalMember {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderLossThread.class);
    private static final Duration STEP = Duration.ofMillis(2);

    private final RaftServer server;
    private final PeerTransport transport;
    private final LeaderLoss loss = new LeaderLoss(this);

    /** One waiting task is enough, because it handles all connections that have ended before it begins. */
    private final Executor thread = new ThreadPoolExecutor(
            0,
            1,
            1,
            TimeUnit.SECONDS,
            new ArrayBlockingQueue<>(1),
            Thread.ofPlatform().daemon().name("leader-loss").factory(),
            new ThreadPoolExecutor.DiscardPolicy());

    LeaderLossThread(RaftServer server, PeerTransport transport) {
        this.server = server;
        this.transport = transport;
    }

    /** Returns at once. */
    void disconnected(String member) {
        if (server.getLifeCycleState().isRunning()) {
            loss.disconnected(member);
            thread.execute(this::run);
        }
    }

    /** A failure does not stop the node: nothing is stored here, and Ratis throws if it is closed meanwhile. */
    private void run() {
        try {
            while (server.getLifeCycleState().isRunning() && loss.step(System.nanoTime())) {
                LockSupport.parkNanos(STEP.toNanos());
            }
        } catch (RuntimeException e) {
            if (server.getLifeCycleState().isRunning()) {
                LOG.warn("node={}: leaves the election to its timeout", id(), e);
            }
        }
    }

    private RaftServer.Division division() {
        try {
            return server.getDivision(server.getGroupIds().iterator().next());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public String id() {
        return server.getId().toString();
    }

    @Override
    public long term() {
        return division().getInfo().getCurrentTerm();
    }

    @Override
    public String leader() {
        return Objects.toString(division().getInfo().getLeaderId(), "");
    }

    @Override
    public List<String> voters() {
        return division().getRaftConf().getCurrentPeers().stream()
                .map(peer -> peer.getId().toString())
                .toList();
    }

    @Override
    public Future<?> probe(String member) {
        return transport.readIndex(division(), RaftPeerId.valueOf(member));
    }

    @Override
    public boolean forgetLeader(long term) {
        return ElectionPause.forgetLeader(division(), term);
    }

    @Override
    public void stand(Duration quiet) {
        ElectionPause.standNow(division(), quiet);
    }
}
