package org.apache.ratis.server.impl;

import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;

/**
 * Takes entries in the usual case without Ratis's thread pool: they come from the leader that this follower already knows, continue
 * its log exactly, and change no configuration. Ratis would change nothing but its election timer and the commit index for such a
 * request. Every other request goes through Ratis.
 */
public final class FollowerFastPath {
    private final RaftServerImpl server;
    private final FollowerState follower;
    private final long term;
    private final long commitIndex;

    private FollowerFastPath(RaftServerImpl server, FollowerState follower, long term, long commitIndex) {
        this.server = server;
        this.follower = follower;
        this.term = term;
        this.commitIndex = commitIndex;
    }

    /**
     * Returns null unless this is the usual case. Otherwise the caller appends the entries to the log, and must call {@link #end}.
     *
     * @param request without its entries, which the caller has checked: they have the leader's term, follow the previous entry without
     *     a gap, and hold no configuration
     */
    public static @Nullable FollowerFastPath begin(
            RaftServer.Division division, AppendEntriesRequestProto request, long lastIndex) {
        RaftServerImpl server = (RaftServerImpl) division;
        long term = request.getLeaderTerm();
        ServerState state = server.getState();
        synchronized (server) {
            FollowerState follower = server.getRole().getFollowerState().orElse(null);
            RaftPeerId leader = state.getLeaderId();
            TermIndex last = server.isRunning() ? state.getLog().getLastEntryTermIndex() : null;
            if (follower == null
                    || state.getCurrentTerm() != term
                    || leader == null
                    || !leader.toByteString().equals(request.getServerRequest().getRequestorId())
                    || last == null
                    || last.getTerm() != request.getPreviousLog().getTerm()
                    || last.getIndex() != request.getPreviousLog().getIndex()) {
                return null;
            }
            follower.updateLastRpcTime(FollowerState.UpdateType.APPEND_START);
            return new FollowerFastPath(server, follower, term, Math.min(request.getLeaderCommit(), lastIndex));
        }
    }

    /** Commits and applies what the leader had committed, if the entries were stored. The caller must hold no lock. */
    public void end(boolean stored) {
        follower.updateLastRpcTime(FollowerState.UpdateType.APPEND_COMPLETE);
        if (stored) {
            server.getState().updateCommitIndex(commitIndex, term, false);
        }
    }
}
