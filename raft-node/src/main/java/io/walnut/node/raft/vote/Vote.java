package io.walnut.node.raft.vote;

/**
 * A member's term and vote, which Raft requires it never to forget.
 *
 * @param term the latest term that the member has seen
 * @param votedFor the id of the peer that it voted for in that term, or empty if it has not voted
 */
record Vote(long term, String votedFor) {
    static final Vote NONE = new Vote(0, "");

    /** Stands for a vote that may have been given to any member. No member has this id. */
    static final String UNKNOWN = "?";

    @Override
    public String toString() {
        return "term " + term + (votedFor.isEmpty() ? " (no vote)" : " (vote for " + votedFor + ")");
    }
}
