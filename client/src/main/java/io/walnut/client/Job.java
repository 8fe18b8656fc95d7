package io.walnut.client;

import java.time.Duration;

/**
 * One delivery of a record by a {@link JobQueue}.
 *
 * @param receipt identifies the delivery. It is valid until the job is settled, or is delivered again after its lock has expired
 * @param log the log or partition that has the record
 * @param attempt counted from 1
 * @param lock how long the job was locked for
 * @param lastError why the previous attempt has failed, or empty
 * @param suspect whether this is the last attempt, and the lock of the previous one has expired. The job may have killed its consumer
 */
public record Job(
        String receipt,
        String log,
        StoredRecord record,
        int attempt,
        Duration lock,
        String lastError,
        boolean suspect) {
    /** Returns the value of the record. */
    public byte[] value() {
        return record.value();
    }
}
