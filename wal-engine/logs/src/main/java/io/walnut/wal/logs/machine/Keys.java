package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.HistoryGaps;
import io.walnut.wal.logs.KeyMetadata;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;

/** Reads what a state knows about recent writes of keys, and about idempotency keys. Does no I/O. Thread-safe. */
public final class Keys {
    private final StateClock clock;
    private final LogsById byId;
    private final KeyState keyState;
    private final Logs logs;

    Keys(StateClock clock, LogsById byId, KeyState keyState, Logs logs) {
        this.clock = clock;
        this.byId = byId;
        this.keyState = keyState;
        this.logs = logs;
    }

    /** Returns a number that rises after each append to a log whose keys are indexed, for {@code KeyChecks.Condition}. */
    public long writeCount() {
        return keyState.writes.count();
    }

    /** Returns the first append with an idempotency key, if a command with this time would find the key in use. */
    public Optional<FirstAppend> firstAppend(KeyChecks.Idempotency key, long nowMs) {
        return keyState.idempotency.inUse(
                key, Math.max(clock.lastTimestampMs(), clock.rewinds().stored(nowMs)));
    }

    /** Returns the internal log that holds a {@link FirstAppend} for each idempotency key. Empty while these keys are few. */
    public Optional<LogInfo> idempotencyLog() {
        long logId = keyState.idempotency.logId();
        return logId == 0 ? Optional.empty() : logs.describe(logId);
    }

    /**
     * Returns up to {@code limit} first appends, which must become the records of {@link #idempotencyLog} from its end offset on. Empty
     * while few are due. New idempotency keys are refused if too many are due.
     */
    public List<FirstAppend> firstAppendsToStore(long endOffset, int limit) {
        return keyState.idempotency.toStore(endOffset, limit);
    }

    /** Returns none if the log does not exist. */
    public KeyMetadata metadata(long logId) {
        LogState log = byId.get(logId);
        return log == null ? KeyMetadata.NONE : log.keyMetadata();
    }

    /** Returns none if the log does not exist. */
    public HistoryGaps historyGaps(long logId) {
        LogState log = byId.get(logId);
        return log == null ? HistoryGaps.NONE : log.historyGaps();
    }

    /** Returns the latest of the times in a log's {@link #historyGaps}, as users see it. */
    public long historyGapsEndMs(long logId) {
        HistoryGaps gaps = historyGaps(logId);
        return clock.rewinds().visible(Math.max(gaps.ownMs(), gaps.topic().deletedMs()));
    }

    /** Returns the offset below which a client may know records of this log or topic name from a log that is no longer kept under it. */
    public long formerEnd(String name) {
        return keyState.formerNames.end(name);
    }

    /** Returns whether a log was compacted by key when it got the record at an offset. */
    public boolean wasCompactedAt(long logId, long offset) {
        LogState log = byId.get(logId);
        return log != null && log.wasCompactedAt(offset);
    }

    /** Returns whether a command has said that a record in another partition has replaced the value at an offset. */
    public boolean isSuperseded(long logId, long offset) {
        LogState log = byId.get(logId);
        return log != null && log.superseded().skip(offset) != offset;
    }

    /** Returns whether a value in another partition was marked as superseded for a trim of this log that has not been applied. */
    public boolean isPending(long trimmedId, int partition, long offset) {
        LogState log = byId.get(trimmedId);
        return log != null && log.pendingMarks().contains(partition, offset);
    }

    /** Returns an offset at and above which {@link #isSuperseded} is false for every value. */
    public long supersededEnd(long logId) {
        return supersededEnd(logId, Long.MAX_VALUE);
    }

    /** Like {@link #supersededEnd(long)}, for the values below an offset. */
    public long supersededEnd(long logId, long below) {
        LogState log = byId.get(logId);
        return log == null ? 0 : log.superseded().previous(below) + 1;
    }

    /**
     * Returns the id of an idempotency key.
     *
     * @param ofTopic whether the key belongs to the topic of which the log is partition 0
     */
    public KeyHash idempotencyId(long logId, boolean ofTopic, byte[] key) {
        LogState log = byId.get(logId);
        List<Long> scopes = log == null || log.keyScopes().isEmpty() ? List.of(logId) : log.keyScopes();
        KeyHash id = KeyHash.of(ByteBuffer.allocate(Long.BYTES + key.length)
                .putLong(ofTopic ? -scopes.getFirst() : scopes.getFirst())
                .put(key)
                .flip());
        for (long restore : scopes.subList(1, scopes.size())) {
            id = id.restoredInto(restore);
        }
        return id;
    }

    /** Returns whether a log has taken over the idempotency keys of another. True for an unknown log. */
    public boolean hasRestoredKeys(long logId) {
        LogState log = byId.get(logId);
        return log == null || !log.keyScopes().isEmpty();
    }
}
