package io.walnut.node.raft.health;

import io.walnut.node.raft.transport.Successors;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.util.JavaUtils;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Hands leadership to another member. {@link LeadershipPolicy} decides when a leader does so by itself. Thread-safe. */
public final class Leadership implements LeadershipPolicy.Handover {
    private static final Logger LOG = LoggerFactory.getLogger(Leadership.class);
    private static final Duration TRANSFER_TIMEOUT = Duration.ofSeconds(2);

    private final RaftServer server;
    private final RaftServer.Division division;
    private final ClientId clientId = ClientId.randomId();
    private final AtomicBoolean transferring = new AtomicBoolean();

    /** The target of the last transfer, if that failed. Appends pause during each attempt, so it is not tried again until it answers. */
    private volatile String failedTarget = "";

    public Leadership(RaftServer server, RaftServer.Division division) {
        this.server = server;
        this.division = division;
    }

    /** If this member leads, transfers leadership to the eligible member with the most entries. Blocks, and only logs a failure. */
    public void transfer(Duration timeout, Predicate<String> eligible) {
        Optional<String> target = TermAndRole.matchIndexes(division.getInfo()).entrySet().stream()
                .filter(member -> eligible.test(member.getKey()))
                .filter(member -> !member.getKey().equals(failedTarget) || Successors.answers(division, failedTarget))
                .max(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey);
        if (target.isEmpty()) {
            return;
        }
        failedTarget = target.get();
        try {
            RaftClientReply reply = server.transferLeadership(new TransferLeadershipRequest(
                    clientId,
                    division.getId(),
                    division.getGroup().getGroupId(),
                    CallId.getAndIncrement(),
                    RaftPeerId.valueOf(target.get()),
                    timeout.toMillis()));
            if (reply.isSuccess()) {
                failedTarget = "";
            }
            LOG.info(
                    "{}: leadership to {}: success={}{}",
                    division.getId(),
                    target.get(),
                    reply.isSuccess(),
                    reply.isSuccess() ? "" : " (this node has not heard from it as the leader in time)");
        } catch (IOException e) {
            LOG.info(
                    "{}: cannot transfer leadership, the others will elect a leader: {}",
                    division.getId(),
                    e.getMessage());
        }
    }

    @Override
    public boolean startTransfer(List<String> followers) {
        if (!transferring.compareAndSet(false, true)) {
            return false;
        }
        Thread thread = Thread.ofPlatform().daemon().name("leadership-transfer").unstarted(() -> {
            try {
                transfer(TRANSFER_TIMEOUT, followers::contains);
            } catch (RuntimeException e) { // the Raft group is being closed, or its role has just changed
                LOG.debug("{}: cannot transfer leadership", division.getId(), e);
            } finally {
                transferring.set(false);
            }
        });
        try {
            thread.start();
        } catch (OutOfMemoryError e) { // the process has run out of threads, and a later attempt may succeed
            transferring.set(false);
            throw e;
        }
        return true;
    }

    /**
     * Asks a follower to stand for election at once. Unlike a transfer, this takes none of this member's locks, which may be held
     * by threads that wait for its disk. The follower asks for votes in a new term, and this member ceases to lead when it learns
     * of that term, or when no other member answers it any more.
     */
    @Override
    public void askToStand(String follower) {
        var _ = Successors.askToStand(division, follower)
                .whenCompleteAsync(
                        (taken, failure) -> LOG.info(
                                "node={} asks {} to take over leadership: {}",
                                division.getId(),
                                follower,
                                failure == null
                                        ? "success=" + taken
                                        : JavaUtils.unwrapCompletionException(failure)
                                                .getMessage()),
                        HandoverLog.WRITER);
    }
}
