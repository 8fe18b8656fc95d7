package io.walnut.node.raft.health;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.jspecify.annotations.Nullable;

/**
 * A member's term and role at the same moment. Ratis returns them one after the other, so a leader that is deposed between the
 * two calls would seem to lead in the next term.
 */
public record TermAndRole(long term, RaftStatus.Role role) {
    private static final int TRIES = 100;

    /**
     * Reads the role until the term is the same before and after. A member gives up its role before its term changes and takes a
     * new one afterwards, so the role belongs to that term.
     */
    public static TermAndRole of(DivisionInfo info) {
        long term = info.getCurrentTerm();
        for (int i = 0; i < TRIES; i++) {
            RaftStatus.Role role = role(info);
            long before = term;
            term = info.getCurrentTerm();
            if (term == before) {
                return new TermAndRole(term, role);
            }
        }
        return new TermAndRole(term, RaftStatus.Role.CANDIDATE); // terms that change this fast have no leader
    }

    private static RaftStatus.Role role(DivisionInfo info) {
        return switch (info.getCurrentRole()) {
            case LEADER -> RaftStatus.Role.LEADER;
            case FOLLOWER -> RaftStatus.Role.FOLLOWER;
            case CANDIDATE -> RaftStatus.Role.CANDIDATE;
            case LISTENER -> RaftStatus.Role.LEARNER;
            default -> RaftStatus.Role.STARTING;
        };
    }

    /** Returns the peer id of the leader that the member knows, or null. */
    public static @Nullable String leaderId(DivisionInfo info) {
        RaftPeerId leader = info.getLeaderId();
        return leader == null ? null : leader.toString();
    }

    /** On a leader, returns the last entry that each other voter is known to have, by peer id. Otherwise empty. */
    public static Map<String, Long> matchIndexes(DivisionInfo info) {
        Map<String, Long> matches = new LinkedHashMap<>();
        List<ServerRpcProto> followers = info.getRoleInfoProto().getLeaderInfo().getFollowerInfoList();
        long[] indexes = info.getFollowerMatchIndices(); // null if the member has ceased to lead meanwhile
        // Both are in the order of the appenders. Their number may change between the two calls.
        if (indexes != null && followers.size() == indexes.length) {
            for (int i = 0; i < indexes.length; i++) {
                if (followers.get(i).getId().getStartupRole() != RaftPeerRole.LISTENER) {
                    matches.put(followers.get(i).getId().getId().toStringUtf8(), indexes[i]);
                }
            }
        }
        return matches;
    }
}
