package io.walnut.node.raft.members;

import java.util.Locale;

/**
 * A member of the group. Addresses are {@code host:port}.
 *
 * @param clientAddress empty if it is unknown
 * @param replaces the member that is to be removed as soon as this one votes, or empty
 * @param ordered whether the addresses come from an operator's order, and thus take precedence over configuration files
 */
public record Member(
        String id, String peerAddress, String clientAddress, State state, String replaces, boolean ordered) {
    /** All members but voters are learners: they receive the entries, but count for no majority. */
    public enum State {
        VOTER,
        /** Becomes a voter as soon as it has caught up. */
        JOINING,
        LEARNER,
        /** Also reports that it is not ready. */
        DRAINED;

        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    public boolean votes() {
        return state == State.VOTER;
    }

    Member as(State newState) {
        return new Member(id, peerAddress, clientAddress, newState, replaces, ordered);
    }

    Member replacing(String other) {
        return new Member(id, peerAddress, clientAddress, state, other, ordered);
    }

    Member atAddressesOf(Member other) {
        return new Member(id, other.peerAddress, other.clientAddress, state, replaces, ordered || other.ordered);
    }
}
