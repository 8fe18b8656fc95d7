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
    Result trim(LogState log, long beforeOffset, boolean searched) {
        if (beforeOffset < 0 || beforeOffset > log.info().endOffset()) {
            return Results.beyondEnd("cannot trim log '" + log.name() + "' before offset " + beforeOffset, log);
        }
        trimBefore(log, beforeOffset, searched ? 0 : log.lastTimestampMs());
        return Results.done(log);
    }

    /** @param unsearchedMs no record that goes without a search of its key is newer; 0 after a search */
    private void trimBefore(LogState log, long offset, long unsearchedMs) {
        if (offset > log.startOffset()) {
            keyState.historyGaps.trimming(log, unsearchedMs);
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
                long due = log.dueOffset(withinLimits, Retention.skipsGaps(applied.version()));
                expire(log, nowMs, due, log.lastTimestampMs());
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
        for (Retain.Due due : retain.logs()) {
            LogState log = byId.forChange(due.logId());
            if (log != null && due.exactOffset() == Command.ANY_OFFSET) {
                boolean byAge = due.maxBytes() == 0 && log.settings().maxRecords() == 0;
                expire(log, nowMs, dueOffset(log, due, nowMs), byAge ? due.cutoffMs() - 1 : log.lastTimestampMs());
            } else if (log != null) {
                expire(log, nowMs, exactOnesHold ? due.exactOffset() : 0, 0);
            }
        }
        return Result.applied();
    }

    private long dueOffset(LogState log, Retain.Due due, long nowMs) {
        boolean holds = due.cutoffMs() == Retention.cutoffMs(log.settings(), nowMs, clock.rewinds())
                && due.maxBytes() == log.settings().maxBytes();
        return log.dueOffset(holds ? due.beforeOffset() : 0, Retention.skipsGaps(applied.version()));
    }

    private void expire(LogState log, long nowMs, long beforeOffset, long unsearchedMs) {
        trimBefore(log, beforeOffset, unsearchedMs);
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
