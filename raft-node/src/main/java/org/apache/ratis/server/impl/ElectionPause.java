package org.apache.ratis.server.impl;

import java.io.IOException;
import java.time.Duration;
import org.apache.ratis.server.RaftServer;

/** Pauses a member's elections, or starts one before its timeout. The callers decide whether the member may stand. */
public final class ElectionPause {
    private ElectionPause() {}

    /** Turns a candidate into a follower, which stands for election again when it has heard no leader for long enough. */
    public static void standAgain(RaftServer.Division division) throws IOException {
        RaftServerImpl server = (RaftServerImpl) division;
        synchronized (server) {
            if (server.getInfo().isCandidate()) {
                // The term stays the same, so this writes nothing.
                var _ = server.changeToFollowerAndPersistMetadata(
                        server.getState().getCurrentTerm(), false, "the vote could not be stored");
            }
        }
    }

    /**
     * Allows or forbids elections. If the election timeout of a member passes while they are forbidden, it becomes a candidate
     * that does not ask for votes and still reports its last leader, until it hears from a leader. This method therefore turns a
     * candidate into a follower again. To be called regularly while elections are forbidden, and once when they are allowed
     * again.
     */
    @SuppressWarnings("NullAway") // for Ratis, null means "no leader"
    public static void set(RaftServer.Division division, boolean allowed) throws IOException {
        RaftServerImpl server = (RaftServerImpl) division;
        synchronized (server) {
            server.getRole().setLeaderElectionPause(!allowed);
            if (server.getInfo().isCandidate()) {
                ServerState state = server.getState();
                state.setLeader(null, "paused elections");
                // No need to wait for the result, because a paused candidate has no election to stop.
                var _ = server.changeToFollowerAndPersistMetadata(state.getCurrentTerm(), false, "paused elections");
            }
        }
    }

    /**
     * Makes a follower forget the leader of a term, so that it supports other candidates.
     *
     * @return false if the member knows the leader of another term
     */
    @SuppressWarnings("NullAway") // for Ratis, null means "no leader"
    public static boolean forgetLeader(RaftServer.Division division, long term) {
        RaftServerImpl server = (RaftServerImpl) division;
        synchronized (server) {
            if (server.getInfo().isFollower() && server.getState().getCurrentTerm() == term) {
                server.getState().setLeader(null, "the leader has ended");
            }
            return server.getState().getLeaderId() == null;
        }
    }

    /**
     * Makes a follower without a leader stand for election, beginning with a pre-vote. Does nothing while it stores entries, or
     * if it has heard a leader or supported a candidate within {@code quiet}.
     */
    public static void standNow(RaftServer.Division division, Duration quiet) {
        RaftServerImpl server = (RaftServerImpl) division;
        synchronized (server) {
            FollowerState follower = server.getRole().getFollowerState().orElse(null);
            if (follower != null
                    && server.isRunning()
                    && server.getInfo().isFollower()
                    && server.getState().getLeaderId() == null
                    && follower.getOutstandingOp() == 0
                    && follower.getLastRpcTime().elapsedTimeMs() >= quiet.toMillis()) {
                server.changeToCandidate(false);
            }
        }
    }
}
