package io.walnut.node.raft.skip;

/** What a member knows about an entry that an operator wants to skip. The names are part of the peer protocol. */
enum EntryReport {
    /** This member or a leader has applied it. */
    APPLIED,
    /** Applying it has thrown while this member was the leader that wrote it, so that leader has acknowledged nothing from it on. */
    FAILED_AT_ITS_LEADER,
    /** Applying it has thrown at this member. */
    FAILED,
    NOT_TRIED,
    /** This member has an empty disk. It gets no entries before the leader is ready, so it cannot try. */
    EMPTY
}
