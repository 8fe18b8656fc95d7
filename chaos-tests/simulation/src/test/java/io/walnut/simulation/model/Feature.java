package io.walnut.simulation.model;

/** What can happen to a log. A feature counts once it has had an effect there, not when it is only configured. */
public enum Feature {
    RETENTION,
    TRIM,
    COMPACTION,
    TIME_TO_LIVE,
    ARCHIVE,
    COMPRESSION,
    KAFKA_PRODUCER,
    KAFKA_CONSUMER,
    COMMIT,
    ABORT,
    EXPECTED_OFFSET,
    KEY_CONDITION,
    IDEMPOTENCY_KEY,
    WRITER_EPOCH,
    NAMED_PRODUCER,
    IDLE_PRODUCER,
    CURSOR,
    LEASE,
    QUEUE,
    DEAD_LETTER,
    PARTITIONS,
    IMPORT,
    RESTORE,
    RESTORE_LOG,
    TAKEOVER,
    OLDER_VOLUMES,
    SEAL,
    UPGRADE,
    REWIND
}
