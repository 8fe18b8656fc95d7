package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.Compact;
import io.walnut.wal.logs.command.Command.Expire;
import io.walnut.wal.logs.command.Command.Retain;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import io.walnut.wal.logs.state.PendingMarks;

/** Removes records from a log that stays: by a trim, by retention or by a compaction. Used by the applying thread. */
record TrimCommands(
        AppliedPosition applied,
        StateClock clock,
        LogsById byId,
        IndexState index,
        KeyState keyState,
        TopicCommands topicCommands,
        ArchiveIndex archive) {
    Result trim(LogState log, Command.Trim trim) {
        if (trim.beforeOffset() < 0 || trim.beforeOffset() > log.info().endOffset()) {
            return beyondEnd(log, trim.beforeOffset());
        }
        trimBefore(
                log,
                trim.beforeOffset(),
                keyState.historyGaps.removals(trim.searchedLsn()),
                trim.newestMs() > 0 ? trim.newestMs() : Long.MAX_VALUE);
        return Results.done(log);
    }

    static Result beyondEnd(LogState log, long beforeOffset) {
        return Results.beyondEnd("cannot trim log '" + log.name() + "' before offset " + beforeOffset, log);
    }

    /** @param newestMs none of the removed records has a later stored time */
    void trimBefore(LogState log, long offset, HistoryGapUpdates.Removals removals, long newestMs) {
        if (offset > log.startOffset()) {
            removals.trimming(log, newestMs);
            keyState.metadata.forgetting(log, 0);
        }
        removeBefore(log, offset);
    }

    void removeBefore(LogState log, long offset) {
        Extents before = log.archived();
        topicCommands.marksReached(log, log.pendingMarks().reachedAt(offset));
        index.afterRemoval(log, log.trim(offset, index::dropped));
        archive.trimmed(before, log.startOffset());
    }

    /** Once batches may be in files, only {@link Retain} can enforce the limits on age and bytes. */
    Result expire(Expire expire) {
        long nowMs = expire.timestampMs();
        clock.advanceProvisionalTime(nowMs);
        for (long logId : expire.logIds()) {
            LogState log = byId.forChange(logId);
            if (log != null) {
                long withinLimits = applied.version() < StateVersion.INDEX_FILES
                        ? log.batches(index.files())
                                .offsetWithinLimits(nowMs, clock.rewinds(), Retention.skipsGaps(applied.version()))
                        : 0;
                long offset = log.dueOffset(withinLimits, Retention.skipsGaps(applied.version()));
                trimBefore(log, offset, keyState.historyGaps.removals(0), Long.MAX_VALUE);
                sealIfIdle(log, nowMs);
            }
        }
        return Result.applied();
    }

    Result retain(Retain retain) {
        long nowMs = retain.timestampMs();
        clock.advanceProvisionalTime(nowMs);
        boolean exactOnesHold = retain.logs().stream().allMatch(due -> {
            LogState log = due.exactOffset() == Command.ANY_OFFSET ? null : byId.get(due.logId());
            return log == null || dueOffset(log, due, nowMs) >= due.exactOffset();
        });
        HistoryGapUpdates.Removals searched = keyState.historyGaps.removals(retain.searchedLsn());
        HistoryGapUpdates.Removals unsearched = keyState.historyGaps.removals(0);
        for (Retain.Due due : retain.logs()) {
            LogState log = byId.forChange(due.logId());
            if (log != null) {
                boolean isExact = due.exactOffset() != Command.ANY_OFFSET;
                long offset = !isExact ? dueOffset(log, due, nowMs) : exactOnesHold ? due.exactOffset() : 0;
                boolean byAge = due.maxBytes() == 0 && offset <= due.beforeOffset();
                trimBefore(log, offset, isExact ? searched : unsearched, byAge ? due.cutoffMs() - 1 : Long.MAX_VALUE);
                sealIfIdle(log, nowMs);
            }
        }
        return Result.applied();
    }

    private long dueOffset(LogState log, Retain.Due due, long nowMs) {
        boolean holds = due.cutoffMs() == Retention.cutoffMs(log.settings(), nowMs, clock.rewinds())
                && (due.maxBytes() == log.settings().maxBytes()
                        || (due.maxBytes() == 0 && applied.version() >= StateVersion.HISTORY_GAPS));
        return log.dueOffset(holds ? due.beforeOffset() : 0, Retention.skipsGaps(applied.version()));
    }

    private void sealIfIdle(LogState log, long nowMs) {
        if (log.dueToBeSealed(nowMs, clock.rewinds())) {
            log.seal();
        }
    }

    Result compact(Compact compact) {
        long logId = compact.logId();
        LogState log = byId.forChange(logId);
        if (log == null) {
            return Results.rejected(Reason.LOG_NOT_FOUND, "there is no log with the id " + logId);
        }
        if (!log.policy().compactByKey()
                || log.policy().keepDeletesMs() != compact.keepDeletesMs()
                || log.policy().minCompactionLagMs() > compact.lagMs()) {
            return Results.rejected(
                    Reason.MALFORMED, "log '" + log.name() + "' was altered meanwhile; compact it again");
        }
        if (compact.forgottenEnd() > 0) {
            keyState.metadata.forgetting(log, compact.forgottenEnd());
        }
        if (compact.compaction().removed().size() > 0) {
            keyState.historyGaps.compacting(log, compact.forgottenEnd() > 0);
        }
        index.afterRemoval(log, log.compact(compact.compaction(), index::dropped));
        return Results.done(log);
    }

    Result supersede(Command.Supersede supersede) {
        LogState log = byId.forChange(supersede.logId());
        if (log == null) {
            return Results.rejected(
                    Reason.SERIES_CHANGED, "the partition with the id " + supersede.logId() + " has been deleted");
        }
        LogState trimmed = byId.forChange(supersede.trimmedId());
        if (trimmed == null) {
            return Results.rejected(
                    Reason.SERIES_CHANGED, "the partition with the id " + supersede.trimmedId() + " has been deleted");
        }
        if (supersede.offsets().size() == 0) {
            keyState.metadata.forgetting(trimmed, 0);
            return Results.done(log);
        }
        int partition = LogName.partitionNumber(log.name());
        // A value that another trim has removed does not wait for this one.
        OffsetRanges unmarked = supersede.offsets().minus(log.superseded());
        OffsetRanges ofOtherTrims =
                supersede.offsets().minus(unmarked).minus(topicCommands.pendingIn(trimmed, partition));
        trimmed.addPending(new PendingMarks.Mark(
                supersede.trimOffset(), partition, supersede.offsets().minus(ofOtherTrims)));
        log.supersede(supersede.offsets());
        return Results.done(log);
    }
}
