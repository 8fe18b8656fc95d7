package io.walnut.node.service.call;

/** How current the view of this node must be for a read. */
public enum Consistency {
    /** Includes everything that was acknowledged before the call. Asks the leader. */
    LINEARIZABLE,
    /** May be stale, but asks the leader before it reports a log or an offset as missing. */
    COMMITTED,
    /** May be stale, and never asks the leader, so it also works without one. A log that is reported as missing may exist. */
    LOCAL
}
