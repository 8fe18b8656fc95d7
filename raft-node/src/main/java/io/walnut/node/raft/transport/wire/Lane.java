package io.walnut.node.raft.transport.wire;

/** A member opens one connection of each lane to another member, so that heartbeats and votes never queue behind data. */
public enum Lane {
    /** Entries, and Ratis's requests for snapshots. Answers come in the order of the requests. */
    DATA,
    /** Requests of our own that may be large or slow. Answers come as soon as they are ready. */
    BULK,
    /** The files of a snapshot. Like {@link #BULK}, whose requests would otherwise queue behind them. */
    SNAPSHOT,
    /** Everything else. Answers come as soon as they are ready. */
    CONTROL
}
