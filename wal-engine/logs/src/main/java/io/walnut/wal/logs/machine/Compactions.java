package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.state.LogsById;
import java.io.UncheckedIOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Finds the logs that are to be compacted, and how far. Changes nothing. May read index files. */
public final class Compactions {
    private final StateClock clock;
    private final LogsById byId;
    private final Schedules schedules;
    private final IndexState index;
    private final Logs logs;
    private final Batches batches;
    private final Transactions transactions;

    Compactions(
            StateClock clock,
            LogsById byId,
            Schedules schedules,
            IndexState index,
            Logs logs,
            Batches batches,
            Transactions transactions) {
        this.clock = clock;
        this.byId = byId;
        this.schedules = schedules;
        this.index = index;
        this.logs = logs;
        this.batches = batches;
        this.transactions = transactions;
    }

    /** Returns the {@link LogAttributes#compactionDeadlineMs} of each log that stores one, keyed by log name. Scans all logs. */
    public Map<String, Long> deadlines() {
        Map<String, Long> found = new LinkedHashMap<>();
        byId.inOrder()
                .forEachRemaining(log -> LogAttributes.compactionDeadlineMs(log.attributes())
                        .ifPresent(lagMs -> found.put(log.name(), lagMs)));
        return found;
    }

    /** Returns the ids of the logs that are to be compacted at a time. */
    public List<Long> due(long nowMs) {
        return schedules.compaction.search(nowMs, clock.rewinds(), log -> log.compactionDueMs(nowMs)).stream()
                .filter(logId -> isCompactablePartDue(logId, nowMs))
                .toList();
    }

    /** Without this check, records that may not be compacted yet would cause one useless compaction after the other. */
    private boolean isCompactablePartDue(long logId, long nowMs) {
        try {
            long compactable = scheduledCompactionEnd(logId, nowMs);
            return index.read(logId, log -> {
                        long start = log.info().startOffset();
                        long end = Math.max(start, compactable);
                        return log.compaction().within(start, end).isDue(start, end, nowMs);
                    })
                    .orElse(false);
        } catch (UncheckedIOException e) {
            return false; // the maintenance reports the file, and the other logs go on
        }
    }

    /** Returns the offset at which a compaction must stop because of the lag or an open transaction; 0 if the log does not exist. */
    public long compactableEnd(long logId, long nowMs) {
        return endBeforeLag(logId, nowMs, logs.policy(logId).minCompactionLagMs());
    }

    /**
     * Like {@link #compactableEnd}, but for a scheduled compaction rather than a requested one. Leaves out the newest records of a numbered
     * log.
     */
    public long scheduledCompactionEnd(long logId, long nowMs) {
        LogPolicy policy = logs.policy(logId);
        boolean numbered = logs.describe(logId)
                .filter(log -> LogName.partitionNumber(log.name()) >= 0)
                .isPresent();
        return numbered && policy.minCompactionLagMs() == 0
                ? endBeforeLag(logId, nowMs, Math.min(LogSeries.COMPACTION_LAG_MS, policy.effectiveKeepDeletesMs()))
                : compactableEnd(logId, nowMs);
    }

    private long endBeforeLag(long logId, long nowMs, long lagMs) {
        long stable = transactions.stableOffset(logId).orElse(0);
        return lagMs == 0
                ? stable
                : Math.min(stable, batches.offsetAt(logId, nowMs - lagMs + 1).orElse(0L));
    }
}
