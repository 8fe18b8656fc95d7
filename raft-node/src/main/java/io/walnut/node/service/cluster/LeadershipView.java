package io.walnut.node.service.cluster;

import io.walnut.node.raft.RaftMember;

/** Tells a protocol whether another node can have served its clients meanwhile. No method blocks. Thread-safe. */
public final class LeadershipView {
    private final RaftMember member;

    public LeadershipView(RaftMember member) {
        this.member = member;
    }

    public long term() {
        return member.term();
    }

    /** Returns whether this node accepts commands, and is still in a term that {@link #term} has returned. */
    public boolean leadsIn(long term) {
        return member.isReadyLeader() && member.term() == term;
    }

    public boolean isOnlyMember() {
        return member.members().size() == 1;
    }
}
