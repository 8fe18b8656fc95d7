package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.Bytes;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.AppendOutcome;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.state.LogState;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Recognises repeated idempotency keys. The first appends of all logs are numbered, and the newest ones are in the heap. The leader copies
 * them to an internal log, where the number of each is its offset. An append leaves the heap only after that, so a key in use is always
 * in one of the two places. Thread-safe.
 */
final class IdempotencyKeys {

    /** Each takes about 130 bytes. One atomic append may exceed the limit by the number of its batches. */
    static final int MAX_IN_HEAP = 1 << 15;
    /** The appends are copied when this many wait. */
    static final int MIN_TO_STORE = 1 << 11;

    private static final int WINDOW_CLASSES = 63;

    private final int maxInHeap = Threshold.HEAP_IDEMPOTENCY_KEYS.or(MAX_IN_HEAP);
    private final int minToStore = Threshold.UNSTORED_IDEMPOTENCY_KEYS.or(MIN_TO_STORE);
    private final StateClock clock;
    private final Catalog catalog;
    private final TopicTable topicTable;
    private final Deque<FirstAppend> recent = new ArrayDeque<>();
    private final Map<KeyHash, FirstAppend> byId = new HashMap<>();
    /** For each n, when the last key expires whose window, rounded up to a power of two, is 2^n ms. */
    private final long[] lastExpiryMs = new long[WINDOW_CLASSES];
    /** The number of the oldest append in the heap. */
    private long firstNumber;
    /** 0 until the internal log is needed. */
    private volatile long logId;

    IdempotencyKeys(StateClock clock, Catalog catalog, TopicTable topicTable) {
        this.clock = clock;
        this.catalog = catalog;
        this.topicTable = topicTable;
    }

    long logId() {
        return logId;
    }

    private long storedEnd() {
        return logId == 0
                ? 0
                : Objects.requireNonNull(catalog.byId.get(logId)).info().endOffset();
    }

    /** Returns the outcome of a batch that is a repeat or is refused, or null if it may be appended. */
    synchronized @Nullable AppendOutcome check(LogState log, int count, KeyChecks.Idempotency key, long nowMs) {
        FirstAppend first = byId.get(key.id());
        if (first == null) {
            if (key.storedEnd() < firstNumber) {
                return log.notAppended(
                        Reason.STALE_LOOKUP, "too many idempotency keys were used while this one was looked up", 0);
            }
            first = key.earlier();
        }
        if (first != null && isInUse(first, nowMs)) {
            return first.contentHash() == key.contentHash()
                    ? new Result.Appended(first.firstOffset(), first.firstOffset() + count, first.timestampMs(), true)
                    : log.notAppended(
                            Reason.IDEMPOTENCY_CONFLICT,
                            "in log '" + log.name() + "', this idempotency key was used for other records, at offset "
                                    + first.firstOffset(),
                            first.firstOffset());
        }
        return firstNumber + recent.size() - storedEnd() < maxInHeap
                ? null
                : log.notAppended(
                        Reason.TOO_MANY_KEYS,
                        maxInHeap + " idempotency keys are waiting to be stored, which is the maximum",
                        0);
    }

    /** Like {@link #check}, but for the key of a topic. {@code own} is the outcome of checking the partition's own key. */
    synchronized @Nullable AppendOutcome checkTopic(
            LogState log, KeyChecks.TopicKey key, @Nullable AppendOutcome own, long nowMs) {
        AppendOutcome whole = check(log, 0, key.whole(), nowMs);
        boolean conflicts = whole instanceof Result.NotAppended(Result.Rejection why)
                && why.reason() == Reason.IDEMPOTENCY_CONFLICT;
        if (whole instanceof Result.NotAppended && !conflicts) {
            return whole;
        }
        if (!conflicts && key.repeat() != (whole != null)) {
            return log.notAppended(
                    Reason.ROUTE_CHANGED,
                    "the idempotency key has come into use, or has expired, since the records were routed",
                    0);
        }
        if (!conflicts && key.repeat() && own == null) {
            return log.notAppended(
                    Reason.IDEMPOTENCY_CONFLICT,
                    "log '" + log.name() + "' has been deleted and created again since this idempotency key was used",
                    0);
        }
        return conflicts
                ? log.notAppended(
                        Reason.IDEMPOTENCY_CONFLICT,
                        "in the topic of '" + log.name() + "', this idempotency key was used for other records",
                        0)
                : own;
    }

    /** Returns the first append with a key, if the key is in use at a stored time. */
    synchronized Optional<FirstAppend> inUse(KeyChecks.Idempotency key, long nowMs) {
        return Optional.ofNullable(byId.getOrDefault(key.id(), key.earlier())).filter(first -> isInUse(first, nowMs));
    }

    /** Compares visible times, so that a clock that was ahead for a while does not end the window. */
    private boolean isInUse(FirstAppend first, long nowMs) {
        Rewinds times = clock.rewinds();
        return times.visible(nowMs) - times.visible(first.timestampMs()) < first.expiresMs() - first.timestampMs();
    }

    /** Makes the retention of the internal log follow a rewind, after which stored times no longer say how old a key is. */
    synchronized void rewind(Rewinds.Step step) {
        Arrays.setAll(
                lastExpiryMs, n -> lastExpiryMs[n] == 0 ? 0 : Compaction.after(lastExpiryMs[n], step.distanceMs()));
    }

    /** Records a batch that has just been appended. */
    void appended(LogState log, AppendItem item, Result.Appended outcome) {
        KeyChecks.Idempotency key = item.keys().idempotency();
        if (key != null) {
            KeyChecks.OfTopic topic = item.keys().topic();
            KeyChecks.TopicKey ofTopic = topic == null ? null : topic.key();
            // The key of a topic must expire in all its partitions at once.
            LogState owner = ofTopic == null ? log : Objects.requireNonNullElse(topicTable.firstOf(log), log);
            long windowMs = Math.min(owner.policy().effectiveIdempotencyWindowMs(), 1L << (WINDOW_CLASSES - 1));
            remember(key.id(), key.contentHash(), outcome.firstOffset(), outcome.timestampMs(), windowMs);
            if (ofTopic != null && inUse(ofTopic.whole(), outcome.timestampMs()).isEmpty()) {
                remember(
                        ofTopic.whole().id(),
                        ofTopic.whole().contentHash(),
                        ofTopic.placement(),
                        outcome.timestampMs(),
                        windowMs);
            }
        } else if (log.id == logId) {
            log.alter(new LogSettings(longestWindowMs(outcome.timestampMs()), 0, 0, 0));
        }
    }

    /** Imports keys, unless too many are waiting to be stored: half of the room for keys in the heap is reserved for clients' appends. */
    synchronized Result importKeys(List<FirstAppend> keys) {
        if (firstNumber + recent.size() - storedEnd() >= Math.max(minToStore, maxInHeap / 2)) {
            return Results.rejected(Reason.TOO_MANY_KEYS, "many idempotency keys are waiting to be stored");
        }
        for (FirstAppend key : keys) {
            long windowMs = Math.min(key.expiresMs() - key.timestampMs(), 1L << (WINDOW_CLASSES - 1));
            remember(
                    key.id(),
                    key.contentHash(),
                    key.firstOffset(),
                    Math.min(clock.storedTime(key.timestampMs()), clock.lastTimestampMs()),
                    windowMs);
        }
        return Result.applied();
    }

    synchronized long firstNumber() {
        return firstNumber;
    }

    synchronized List<FirstAppend> recent() {
        return List.copyOf(recent);
    }

    private synchronized void remember(KeyHash id, long contentHash, long firstOffset, long nowMs, long windowMs) {
        long expiresMs = Compaction.after(nowMs, windowMs);
        int windowClass = Long.SIZE - Long.numberOfLeadingZeros(windowMs - 1);
        lastExpiryMs[windowClass] = Math.max(lastExpiryMs[windowClass], expiresMs);
        add(new FirstAppend(id, contentHash, firstOffset, nowMs, expiresMs));
        for (long stored = storedEnd(); recent.size() > maxInHeap && firstNumber < stored; firstNumber++) {
            FirstAppend oldest = recent.removeFirst();
            forget(oldest);
        }
        if (logId == 0 && recent.size() >= minToStore) {
            logId = catalog.createInternalLog(LogName.IDEMPOTENCY_KEYS);
        }
    }

    @SuppressWarnings("ReferenceEquality") // a restore can import an equal one, which stays
    private void forget(FirstAppend first) {
        if (byId.get(first.id()) == first) {
            byId.remove(first.id());
        }
    }

    private void add(FirstAppend first) {
        recent.addLast(first);
        byId.put(first.id(), first);
    }

    /** Returns a time that covers the window of every key in use. */
    private synchronized long longestWindowMs(long nowMs) {
        int windowClass = WINDOW_CLASSES - 1;
        while (windowClass > 0 && lastExpiryMs[windowClass] <= nowMs) {
            windowClass--;
        }
        return 1L << windowClass;
    }

    /** See {@code Keys.firstAppendsToStore}. */
    synchronized List<FirstAppend> toStore(long storedEnd, int limit) {
        long skipped = storedEnd - firstNumber;
        return skipped < 0 || recent.size() - skipped < minToStore
                ? List.of()
                : recent.stream().skip(skipped).limit(limit).toList();
    }

    synchronized void checkInvariants(Violations violations) {
        violations.checkWithin(
                storedEnd(), firstNumber, firstNumber + recent.size(), "an idempotency key is in the heap or stored");
        Map<KeyHash, FirstAppend> newest = new HashMap<>();
        recent.forEach(first -> newest.put(first.id(), first));
        violations.check(byId.equals(newest), "an idempotency key leads to its newest append");
    }

    synchronized boolean isUnused() {
        return recent.isEmpty();
    }

    synchronized int imageBytes() {
        return (2 + WINDOW_CLASSES) * Long.BYTES + 4 + recent.size() * FirstAppend.BYTES;
    }

    synchronized void writeTo(ByteBuffer target) {
        target.putLong(logId).putLong(firstNumber);
        Arrays.stream(lastExpiryMs).forEach(target::putLong);
        target.putInt(recent.size());
        recent.forEach(first -> first.writeFields(first.id().writeTo(target)));
    }

    synchronized void restore(Bytes source) {
        logId = source.i64();
        firstNumber = source.i64();
        Arrays.setAll(lastExpiryMs, _ -> source.i64());
        for (int left = source.i32(); left > 0; left--) {
            add(FirstAppend.readFields(new KeyHash(source.i64(), source.i64()), source));
        }
    }
}
