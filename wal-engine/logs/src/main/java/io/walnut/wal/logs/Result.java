package io.walnut.wal.logs;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The result of a command. It is the same on every replica. */
public sealed interface Result {
    /** Returns the result of a command that was applied and has nothing to report. */
    static Result applied() {
        return new Appends(List.of());
    }

    /** The command succeeded; contains the log after the change, or before it was deleted. */
    record Done(LogInfo log) implements Result {}

    /** The command was refused and changed nothing. */
    record Rejected(Rejection rejection) implements Result {}

    /** The outcomes of an append command, one for each item, in the same order. */
    record Appends(List<AppendOutcome> outcomes) implements Result {
        public Appends {
            outcomes = List.copyOf(outcomes);
        }
    }

    /**
     * The lease of a cursor was taken, extended or ended.
     *
     * @param epoch must accompany each move of the cursor
     * @param expiresMs when it ends, by the clock of the leader
     * @param offset where the cursor is
     */
    record Leased(long epoch, long expiresMs, long offset) implements Result {}

    /**
     * A producer was opened or removed.
     *
     * @param epoch its epoch from now on, unsigned
     * @param appended number of records that it has ever appended to the log
     */
    record Opened(int epoch, long appended) implements Result {}

    /** A transactional id has a new epoch. */
    record Initialized(ProducerEpoch producer) implements Result {}

    /** The outcomes of the requests to queues, in the same order. */
    record Queues(List<QueueOutcome> outcomes) implements Result {
        public Queues {
            outcomes = List.copyOf(outcomes);
        }
    }

    /**
     * The outcome of one request to a queue.
     *
     * @param rejection null if it has succeeded
     * @param taken the jobs that it has locked, sorted by offset
     */
    record QueueOutcome(@Nullable Rejection rejection, List<JobRange> taken) {}

    /** The outcome of one item of an append command. */
    sealed interface AppendOutcome {}

    /**
     * The batch is in the log.
     *
     * @param duplicate whether the batch had already been appended; offsets and time are then those of the first append
     */
    record Appended(long firstOffset, long nextOffset, long timestampMs, boolean duplicate) implements AppendOutcome {}

    /** The batch is not in the log. */
    record NotAppended(Rejection rejection) implements AppendOutcome {}

    /** The reason for a refusal. The codes are part of the encoding of results. */
    enum Reason {
        LOG_NOT_FOUND(1),
        LOG_EXISTS(2),
        LOG_SEALED(3),
        OFFSET_BEYOND_END(4),
        INVALID_NAME(5),
        OUT_OF_SEQUENCE(6),
        FENCED(7),
        MALFORMED(8),
        OFFSET_MISMATCH(9),
        ABORTED(10),
        TOO_MANY_CURSORS(11),
        CURSOR_MOVED(12),
        CURSOR_LEASED(13),
        TOO_MANY_PRODUCERS(14),
        /** The size of a {@code LogSeries} differs from what the command expected. */
        SERIES_CHANGED(15),
        /** The transactional id is unknown, or belongs to another producer id. */
        UNKNOWN_TRANSACTION(16),
        /** The transaction is not open, has ended with the other outcome, or does not include the log. */
        TRANSACTION_STATE(17),
        /** There are too many transactional ids, or the transaction is too large. */
        TRANSACTION_LIMIT(18),
        /** The log would be both compacted by key and archived. */
        SETTINGS_CONFLICT(19),
        /** The newest record of a key does not have the expected offset. */
        KEY_MISMATCH(20),
        /** The idempotency key is in use for other records. */
        IDEMPOTENCY_CONFLICT(21),
        /** The {@code KeyChecks} may be out of date, and must be looked up again. */
        STALE_LOOKUP(22),
        /** Too many idempotency keys are only in the heap. */
        TOO_MANY_KEYS(23),
        QUEUE_NOT_FOUND(24),
        /** A job no longer has the receipt. */
        LOCK_LOST(25),
        /** The cursor is a queue and cannot be moved or leased, or the queue has locked jobs. */
        QUEUE_CONFLICT(26),
        /** A topic would have a gap in its partition numbers, or more partitions than one of its queues supports. */
        TOPIC_CONFLICT(27),
        /** The idempotency key of a topic has come into use, or has expired, since the records were assigned to partitions. */
        ROUTE_CHANGED(28),
        /** The batch may be a retry or a new one, because its log was undeleted or restored. Only the leader reports this. */
        AMBIGUOUS_SEQUENCE(29);

        private final int code;

        Reason(int code) {
            this.code = code;
        }

        private static Reason of(int code) throws MalformedException {
            for (Reason reason : values()) {
                if (reason.code == code) {
                    return reason;
                }
            }
            throw new MalformedException("result: reason " + code + " is unknown");
        }
    }

    /**
     * A refusal.
     *
     * @param startOffset start of the log, or 0 if there is no such log
     * @param endOffset end of the log, or 0 if there is no such log
     * @param expected the value that would have been accepted: for OUT_OF_SEQUENCE the sequence, for FENCED the current
     *     epoch, for OFFSET_MISMATCH the end of the log, for CURSOR_MOVED the offset of the cursor, for KEY_MISMATCH that of the key
     */
    record Rejection(Reason reason, String message, long startOffset, long endOffset, long expected) {}

    /** Encodes the result into a new buffer, ready to be read. */
    default ByteBuffer encode() {
        return switch (this) {
            case Done(LogInfo log) -> {
                byte[] name = Bytes.text(log.name());
                ByteBuffer target = allocate(1, 41 + 2 + name.length)
                        .putLong(log.id())
                        .putLong(log.startOffset())
                        .putLong(log.endOffset())
                        .put((byte) (log.sealed() ? 1 : 0))
                        .putLong(log.createdMs())
                        .putLong(log.lastAppendMs());
                Bytes.putString(target, name);
                yield target.flip();
            }
            case Rejected(Rejection rejection) -> {
                ByteBuffer target = allocate(2, size(rejection));
                put(target, rejection);
                yield target.flip();
            }
            case Leased(long epoch, long expiresMs, long offset) ->
                allocate(4, 3 * 8)
                        .putLong(epoch)
                        .putLong(expiresMs)
                        .putLong(offset)
                        .flip();
            case Initialized(ProducerEpoch(long producerId, int epoch)) ->
                allocate(6, 8 + 4).putLong(producerId).putInt(epoch).flip();
            case Opened(int epoch, long appended) ->
                allocate(5, 4 + 8).putInt(epoch).putLong(appended).flip();
            case Queues(List<QueueOutcome> outcomes) -> encode(outcomes);
            case Appends(List<AppendOutcome> outcomes) -> {
                int bytes = 4;
                for (AppendOutcome outcome : outcomes) {
                    bytes += switch (outcome) {
                        case Appended _ -> 1 + 24 + 1;
                        case NotAppended(Rejection rejection) -> 1 + size(rejection);
                    };
                }
                ByteBuffer target = allocate(3, bytes).putInt(outcomes.size());
                for (AppendOutcome outcome : outcomes) {
                    switch (outcome) {
                        case Appended(long first, long next, long timestampMs, boolean duplicate) ->
                            target.put((byte) 1)
                                    .putLong(first)
                                    .putLong(next)
                                    .putLong(timestampMs)
                                    .put((byte) (duplicate ? 1 : 0));
                        case NotAppended(Rejection rejection) -> {
                            target.put((byte) 2);
                            put(target, rejection);
                        }
                    }
                }
                yield target.flip();
            }
        };
    }

    static Result decode(ByteBuffer source) throws MalformedException {
        return Bytes.decode("result", source, bytes -> {
            int kind = bytes.u8();
            return switch (kind) {
                case 1 -> {
                    long id = bytes.i64();
                    long start = bytes.i64();
                    long end = bytes.i64();
                    boolean sealed = bytes.u8() == 1;
                    long created = bytes.i64();
                    long last = bytes.i64();
                    yield new Done(new LogInfo(id, bytes.string(), start, end, sealed, created, last));
                }
                case 2 -> new Rejected(rejection(bytes));
                case 3 -> {
                    int count = bytes.i32();
                    if (count < 0 || count > bytes.remaining()) {
                        throw new MalformedException(
                                "result: " + count + " outcomes in " + bytes.remaining() + " bytes");
                    }
                    var outcomes = new ArrayList<AppendOutcome>(count);
                    for (int i = 0; i < count; i++) {
                        outcomes.add(outcome(bytes));
                    }
                    yield new Appends(outcomes);
                }
                case 4 -> new Leased(bytes.i64(), bytes.i64(), bytes.i64());
                case 5 -> new Opened(bytes.i32(), bytes.i64());
                case 6 -> new Initialized(new ProducerEpoch(bytes.i64(), bytes.i32()));
                case 7 -> queues(bytes);
                default -> throw new MalformedException("result: kind " + kind + " is unknown");
            };
        });
    }

    /** Encodes each outcome either as -1 followed by the rejection, or as the number of job ranges followed by the ranges. */
    private static ByteBuffer encode(List<QueueOutcome> outcomes) {
        int bytes = 4;
        for (QueueOutcome outcome : outcomes) {
            bytes += 4 + (outcome.rejection == null ? 0 : size(outcome.rejection));
            bytes += outcome.taken.stream()
                    .mapToInt(jobs -> 48 + 3 * jobs.error().length())
                    .sum();
        }
        ByteBuffer target = allocate(7, bytes).putInt(outcomes.size());
        for (QueueOutcome outcome : outcomes) {
            if (outcome.rejection != null) {
                put(target.putInt(-1), outcome.rejection);
                continue;
            }
            target.putInt(outcome.taken.size());
            for (JobRange jobs : outcome.taken) {
                target.putLong(jobs.from())
                        .putLong(jobs.to())
                        .putInt(jobs.attempts())
                        .putLong(jobs.dueMs())
                        .putLong(jobs.receipt())
                        .putLong(jobs.requestId());
                Bytes.putString(target, Bytes.text(jobs.error()));
            }
        }
        return target.flip();
    }

    private static Queues queues(Bytes bytes) throws MalformedException {
        List<QueueOutcome> outcomes = new ArrayList<>();
        for (int left = bytes.i32(); left > 0; left--) {
            int ranges = bytes.i32();
            List<JobRange> taken = new ArrayList<>();
            while (taken.size() < ranges) {
                taken.add(new JobRange(
                        bytes.i64(),
                        bytes.i64(),
                        JobRange.Status.LOCKED,
                        bytes.i32(),
                        bytes.i64(),
                        bytes.i64(),
                        bytes.i64(),
                        bytes.string()));
            }
            outcomes.add(new QueueOutcome(ranges < 0 ? rejection(bytes) : null, taken));
        }
        return new Queues(outcomes);
    }

    private static AppendOutcome outcome(Bytes bytes) throws MalformedException {
        int kind = bytes.u8();
        return switch (kind) {
            case 1 -> new Appended(bytes.i64(), bytes.i64(), bytes.i64(), bytes.u8() == 1);
            case 2 -> new NotAppended(rejection(bytes));
            default -> throw new MalformedException("result: outcome of kind " + kind + " is unknown");
        };
    }

    private static ByteBuffer allocate(int kind, int bytes) {
        return ByteBuffer.allocate(1 + bytes).order(ByteOrder.LITTLE_ENDIAN).put((byte) kind);
    }

    private static int size(Rejection rejection) {
        return 1 + 24 + 2 + Bytes.text(rejection.message).length;
    }

    private static void put(ByteBuffer target, Rejection rejection) {
        target.put((byte) rejection.reason.code)
                .putLong(rejection.startOffset)
                .putLong(rejection.endOffset)
                .putLong(rejection.expected);
        Bytes.putString(target, Bytes.text(rejection.message));
    }

    private static Rejection rejection(Bytes bytes) throws MalformedException {
        Reason reason = Reason.of(bytes.u8());
        long start = bytes.i64();
        long end = bytes.i64();
        long expected = bytes.i64();
        return new Rejection(reason, bytes.string(), start, end, expected);
    }
}
