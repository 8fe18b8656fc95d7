package io.walnut.chaos.history;

import java.util.Locale;

/** A number in a request or its answer that concerns a condition, a cursor or a setting. */
public enum Fact {
    /** The offset at which an append expects the log to end. */
    EXPECTED,
    /** The writer epoch of an append or a fence. */
    EPOCH,
    /** The writer epoch of the log according to the answer; for a call to a cursor, the epoch of its latest lease. */
    CURRENT,
    /** The start of the log according to the answer. */
    START,
    /** The end of the log according to the answer. */
    END,
    /** The size of the log according to the answer. */
    BYTES,
    /** Identifies an atomic call. Each of its appends and moves is an operation with this number. */
    GROUP,
    /** Where a move expects the cursor. */
    FROM,
    /** Where a move puts the cursor. */
    TO,
    /** Where the cursor is according to the answer, or the offset of a Kafka consumer group. */
    POSITION,
    /** The epoch of the lease that a call has taken or used. */
    LEASE,
    /** For how long a lease is taken or extended. */
    DURATION_MS,
    /** The key of the first record of a batch. The others have the following keys. A read with this fact is a get. */
    KEY,
    /** Present if the records of a batch delete their keys. */
    DELETES,
    /** How many offsets a read reported as compacted or aborted. */
    COMPACTED,
    /** Retention by count. */
    MAX_RECORDS,
    /** Retention by size. Each batch of such a log has one record, and all have the same size. */
    MAX_BYTES,
    /** Retention by age. */
    MAX_AGE_MS,
    /** Compaction by key, which keeps deletes for this long. */
    KEEP_DELETES_MS,
    /** Present in the details of a log after the run, when retention has had time to catch up. */
    SETTLED,
    /** Marks a call through the Kafka port. It is a number that identifies the call's log among all partitions of the run. */
    PARTITION,
    /** Identifies the Kafka transaction that a call belongs to. */
    TRANSACTION,
    /** Identifies the Kafka consumer group of the caller. */
    CONSUMER_GROUP,
    /** The {@link #PARTITION} of the record that an appended record was made from. {@link #FROM} is its offset. */
    SOURCE,
    /** The idempotency key of an append or a repeat. */
    IDEMPOTENCY_KEY,
    /** Present if the answer says that the batch had been appended before. */
    REPEATED,
    /** The {@linkplain Ids id} of the record that a command is about. Absent if its bytes are wrong. */
    RECORD,
    /** Where a repeat found its record, where a refusal found a key, or where a worker put a result or a dead letter. */
    FOUND,
    /** The offset at which an append expects the newest record of its key. */
    KEY_AT,
    /** Present if an append expects its key to be absent. */
    KEY_ABSENT,
    /** Which record of a batch, counted from 0, fails at each attempt of a worker. */
    POISON,
    /** How many dead letters there were. */
    DEAD_LETTERS,
    /** Identifies one delivery of a job. */
    RECEIPT,
    /** The number of a delivery, counted from 1; for a dead letter, that of the last one. */
    ATTEMPT;

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
