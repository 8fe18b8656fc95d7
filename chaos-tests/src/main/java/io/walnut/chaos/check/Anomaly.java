package io.walnut.chaos.check;

/** The kinds of violations: what a log, or a node, must never do. */
public enum Anomaly {
    /** A record that was acknowledged or read is not in the log at the end. */
    LOST,
    /** A record is at two offsets. */
    DUPLICATE,
    /** Two records were seen at the same offset, at two nodes or one after the other. */
    DIVERGENT,
    /** A record is there that nobody appended. */
    PHANTOM,
    /** The bytes of a record are not what any client wrote. */
    ALTERED,
    /** An offset between others has no record. */
    HOLE,
    /** Only part of a batch is there, or its records are not next to each other. */
    TORN_BATCH,
    /** An append that was reported as failed took effect. */
    FAILED_APPEND_IS_THERE,
    /** A record has a lower offset than one that was acknowledged before it was appended, or that its client appended earlier. */
    REORDERED,
    /** A batch of a client that was promised their order is there, but the one before it is not. */
    SKIPPED,
    /** A linearizable answer misses records that were acknowledged or seen before the call began. */
    STALE,
    /** An answer contains a record that was only appended after it. */
    FUTURE,
    /** Records are gone that nobody had trimmed yet. */
    TRIMMED_TOO_EARLY,
    /** Trimmed records are back. */
    TRIM_UNDONE,
    /** After all faults were healed, the nodes do not have the same log. */
    REPLICAS_DIFFER,
    /** A tail showed nothing and reported no error for a long time, although records that it had not shown were acknowledged. */
    SILENT,
    /**
     * No order of the operations explains the answers. Only the search finds this, and it cannot name a more specific violation.
     */
    UNEXPLAINED,
    /** Two nodes led in the same term. */
    TWO_LEADERS,
    /** The term or the commit index of a running node decreased. */
    WENT_BACK,
    /** An append was accepted or refused against the offset that it expected of its log or its key. */
    CONDITION_BROKEN,
    /** An answer contradicts the order of the writer epochs. */
    FENCE_BROKEN,
    /** The parts of an atomic call or a transaction did not take effect together. */
    NOT_ATOMIC,
    /** A cursor is not where its moves have put it. */
    CURSOR_BROKEN,
    /** A lease was granted, honoured or refused wrongly. */
    LEASE_BROKEN,
    /** The results of a worker do not match the moves of its cursor. */
    NOT_EXACTLY_ONCE,
    /** Retention or compaction has left records that it must remove. */
    KEPT_TOO_LONG,
    /** Compaction has removed a record that it must keep. */
    COMPACTED_WRONGLY,
    /** A client read a record or an offset of a transaction that was aborted or still open. */
    ABORTED_READ,
    /** A consumer moved past a record without receiving it. */
    CONSUMER_SKIPPED,
    /** The position of a consumer, or the committed offset of a group, returned to an earlier value. */
    OFFSET_WENT_BACK,
    /** A group has an offset that no member committed. */
    PHANTOM_OFFSET,
    /** An idempotency key has two appends, or an answer contradicts its first append. */
    IDEMPOTENCY_BROKEN,
    /** A get, or the refusal of a condition, did not show the newest record of a key. */
    GET_BROKEN,
    /** The dead letters are not exactly the failing records that the cursor has passed. */
    DEAD_LETTER_BROKEN,
    /** A job had two valid receipts at once, or was delivered after it had ended. */
    LOCK_BROKEN
}
