package io.walnut.wal.logs;

/**
 * Says that a command has deleted a log or a topic, or has brought one back.
 *
 * @param partitions 0 for a single log
 */
public record NameChange(long lsn, Kind kind, String name, int partitions) {
    public enum Kind {
        DELETED,
        DELETED_FOR_GOOD,
        UNDELETED
    }
}
