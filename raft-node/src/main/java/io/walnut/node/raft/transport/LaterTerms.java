package io.walnut.node.raft.transport;

import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.LeaderSeam;

/**
 * Detects that a leader has been deposed, earlier than Ratis does. Ratis needs a lock to notice it, and that lock may be held for as long
 * as the disk hangs.
 */
public final class LaterTerms {
    private LaterTerms() {}

    /** Returns whether a member still has the role of a leader, although a follower has answered it with a later term. Never blocks. */
    public static boolean haveDeposed(RaftServer.Division division) {
        return LeaderSeam.appenders(division).stream()
                .anyMatch(each -> each instanceof FollowerAppender own && own.isInLaterTerm);
    }
}
