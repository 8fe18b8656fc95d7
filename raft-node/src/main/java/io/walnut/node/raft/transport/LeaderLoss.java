package io.walnut.node.raft.transport;

import java.io.IOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ElectionPause;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts an election without waiting for the timeout when the leader's process has ended: its connection breaks, and its port
 * refuses a new one. A leader that only pauses, or whose machine does not answer, is left to the timeout. The followers take turns
 * in the order of their ids, so that they do not split the vote. A follower that still hears the leader refuses the pre-vote.
 *
 * <p>A shorter wait for a silent leader would turn every pause into an election.
 */
final class LeaderLoss {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderLoss.class);
    /** A process that ends may close its connections before its port. Also lets the others notice the end. */
    private static final Duration SETTLE = Duration.ofMillis(10);

    private static final int PROBES = 3;
    private static final Duration PROBE_TIME = Duration.ofMillis(500);
    /** Longer than a step of an election usually takes. */
    private static final Duration TURN = Duration.ofMillis(100);

    private static final int ROUNDS = 3;

    private final RaftServer server;
    private final PeerTransport transport;
    private final Executor blocking;
    private final AtomicBoolean busy = new AtomicBoolean();

    LeaderLoss(RaftServer server, PeerTransport transport, Executor blocking) {
        this.server = server;
        this.transport = transport;
        this.blocking = blocking;
    }

    /** Returns at once. */
    void disconnected(String member) {
        if (server.getLifeCycleState().isRunning() && busy.compareAndSet(false, true)) {
            blocking.execute(() -> {
                try {
                    for (RaftGroupId group : server.getGroupIds()) {
                        replace(server.getDivision(group), RaftPeerId.valueOf(member));
                    }
                } catch (IOException | InterruptedException | RuntimeException e) {
                    LOG.debug("node={}: leaves the election to its timeout", server.getId(), e);
                } finally {
                    busy.set(false);
                }
            });
        }
    }

    private void replace(RaftServer.Division division, RaftPeerId member) throws InterruptedException {
        long term = division.getInfo().getCurrentTerm();
        if (!member.equals(division.getInfo().getLeaderId())
                || !hasEnded(division, member)
                || !ElectionPause.forgetLeader(division, term)) {
            return;
        }
        LOG.info("node={}: leader {} has ended; electing another one", server.getId(), member);
        List<RaftPeerId> candidates = division.getRaftConf().getCurrentPeers().stream()
                .map(RaftPeer::getId)
                .filter(id -> !id.equals(member))
                .sorted(Comparator.comparing(RaftPeerId::toString))
                .toList();
        Thread.sleep(SETTLE);
        // Forget the leader again in each turn, because its last request may still have been queued here.
        for (int turn = 0; turn < ROUNDS * candidates.size() && ElectionPause.forgetLeader(division, term); turn++) {
            if (candidates.get(turn % candidates.size()).equals(server.getId())) {
                ElectionPause.standNow(division, turn == 0 ? Duration.ZERO : TURN);
            }
            Thread.sleep(TURN);
        }
    }

    private boolean hasEnded(RaftServer.Division division, RaftPeerId leader) throws InterruptedException {
        for (int probe = 0; probe < PROBES; probe++) {
            try {
                transport.readIndex(division, leader).get(PROBE_TIME.toMillis(), TimeUnit.MILLISECONDS);
                return false;
            } catch (TimeoutException e) {
                return false;
            } catch (ExecutionException e) {
                if (e.getCause() instanceof ConnectException) {
                    return true;
                }
                Thread.sleep(SETTLE);
            }
        }
        return false;
    }
}
