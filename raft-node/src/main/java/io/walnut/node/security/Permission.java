package io.walnut.node.security;

import java.util.Locale;

/** What a caller may be allowed to do. */
public enum Permission {
    READ,
    APPEND,
    /** Move and lease cursors. */
    CONSUME,
    CREATE,
    /** Change the settings of a log, seal it and compact it. */
    ALTER,
    TRIM,
    DELETE,
    /** Deliver web hooks. Unlike the other permissions on logs, it includes no other one. */
    WEBHOOK,
    METRICS,
    /** Operate the cluster. Comes with the role admin, and cannot be granted. */
    ADMIN,
    /** See that a log exists, with its offsets, settings and cursors. Comes with every other permission on that log. */
    DESCRIBE,
    /** See the members and the leader. Comes with every permission on any log. */
    STATUS;

    boolean isOnLogs() {
        return this != METRICS && this != ADMIN && this != STATUS;
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
