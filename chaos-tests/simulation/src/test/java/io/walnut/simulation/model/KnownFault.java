package io.walnut.simulation.model;

/** Placeholder for the lead's enum. */
public enum KnownFault {
    /** The cleaner drops entries without records, which a restore to a point between two backups needs. */
    QUEUE_TRAFFIC_DEFEATS_RESTORE_LOG,

    /** {@code restore --allow-incomplete} passes over a missing pack of a backup, but not over a damaged one. */
    ONE_DAMAGED_PACK_BLOCKS_EVERY_RESTORE;

    public boolean isFixed() {
        return System.getProperty("walnut.fixed", "").contains(name());
    }
}
