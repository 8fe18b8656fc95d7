package io.walnut.node.raft.members;

import java.util.Locale;

/**
 * A member of the Raft group. Addresses are {@code host:port}.
 *
 * @param clientAddress empty if it is unknown
 * @param replaces the member that is to be removed as soon as this one votes, or empty
 * @param pinned whether the addresses were set by a membership change, and therefore take precedence over configuration files
 */
public record Member(
        String id, String peerAddress, String clientAddress, State state, String replaces, boolean pinned) {
    /** Every member that is not a voter is a learner: it receives the entries, but does not count towards a majority. */
    public enum State {
        VOTER,
        /** Becomes a voter as soon as it has caught up. */
        JOINING,
        LEARNER,
        /** Also reports that it is not ready. */
        DRAINED,
        /** Follows from another region. Clients are not sent to it, and it can take over as the first member of a new cluster. */
        STANDBY;

        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    public boolean votes() {
        return state == State.VOTER;
    }

    public boolean isStandby() {
        return state == State.STANDBY;
    }

    Member as(State newState) {
        return new Member(id, peerAddress, clientAddress, newState, replaces, pinned);
    }

    Member replacing(String other) {
        return new Member(id, peerAddress, clientAddress, state, other, pinned);
    }

    Member atAddressesOf(Member other) {
        return new Member(id, other.peerAddress, other.clientAddress, state, replaces, pinned || other.pinned);
    }
}
