package io.walnut.node.raft.transport.wire;

/** A member opens one connection of each lane to another member, so that heartbeats and votes never queue behind data. */
public enum Lane {
    /** Entries and snapshots. Answers come in the order of the requests. */
    DATA,
    /** Everything else. Answers come as soon as they are ready. */
    CONTROL
}
