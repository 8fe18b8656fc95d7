package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.Expire;
import io.walnut.wal.logs.command.Command.Retain;
import io.walnut.wal.logs.command.Command.Seal;
import io.walnut.wal.logs.command.Command.Trim;
import io.walnut.wal.logs.index.LogBatches;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;

/** Finds the logs whose settings require a trim or a seal. Changes nothing; the caller submits the commands. May read index files. */
public final class Retention {
    private final AppliedPosition applied;
    private final StateClock clock;
    private final LogsById byId;
    private final Schedules schedules;
    private final IndexState index;

    Retention(AppliedPosition applied, StateClock clock, LogsById byId, Schedules schedules, IndexState index) {
        this.applied = applied;
        this.clock = clock;
        this.byId = byId;
        this.schedules = schedules;
        this.index = index;
    }

    /**
     * Returns the commands that trim and seal the logs as their settings require at a time, each for up to {@code logsPerCommand}
     * logs. Unlike those of {@link #due}, they have no effect on a log whose settings are changed before they are applied.
     */
    public List<Command> expiry(long nowMs, int logsPerCommand) {
        List<Retain.Due> due = dueLogs(nowMs);
        List<Command> commands = new ArrayList<>();
        for (int from = 0; from < due.size(); from += logsPerCommand) {
            List<Retain.Due> part = due.subList(from, (int) Math.min(due.size(), (long) from + logsPerCommand));
            commands.add(
                    applied.version() >= StateVersion.INDEX_FILES
                            ? new Retain(nowMs, part)
                            : new Expire(
                                    nowMs, part.stream().map(Retain.Due::logId).toList()));
        }
        return commands;
    }

    /** Reads files only for the logs that have something to trim. */
    List<Retain.Due> dueLogs(long nowMs) {
        Rewinds times = clock.rewinds();
        List<Retain.Due> due = new ArrayList<>();
        for (long id : schedules.retention.search(nowMs, times, log -> log.retentionDueMs(times))) {
            Retain.Due found;
            try {
                found = index.read(id, log -> due(id, log, nowMs, times)).orElse(null);
            } catch (UncheckedIOException e) {
                found = new Retain.Due(id, 0, 0, 0); // the maintenance reports the file, and the other logs go on
            }
            LogState log = byId.get(id);
            if (found != null && log != null && (isDue(log, found) || log.dueToBeSealed(nowMs, times))) {
                due.add(found);
            }
        }
        return due;
    }

    private Retain.Due due(long id, LogBatches log, long nowMs, Rewinds times) {
        long offset = log.offsetWithinLimits(nowMs, times, skipsGaps(applied.version()));
        long cutoffMs = cutoffMs(log.settings(), nowMs, times);
        long maxBytes = log.settings().maxBytes();
        boolean byAge = applied.version() >= StateVersion.HISTORY_GAPS
                && maxBytes > 0
                && cutoffMs > 0
                && log.offsetAt(cutoffMs) >= offset;
        return new Retain.Due(id, offset, cutoffMs, byAge ? 0 : maxBytes);
    }

    private boolean isDue(LogState log, Retain.Due due) {
        return log.dueOffset(due.beforeOffset(), skipsGaps(applied.version()))
                > log.info().startOffset();
    }

    /**
     * Returns the commands that the settings of the logs require at a time: trims, and seals of idle logs. Changes
     * nothing; the caller submits the commands like any others.
     */
    public List<Command> due(long nowMs) {
        var commands = new ArrayList<Command>();
        for (Retain.Due due : dueLogs(nowMs)) {
            LogState log = byId.get(due.logId());
            if (log == null) {
                continue;
            }
            LogInfo info = log.info();
            long before = log.dueOffset(due.beforeOffset(), skipsGaps(applied.version()));
            if (before > info.startOffset()) {
                commands.add(new Trim(info.name(), info.id(), before));
            }
            if (log.dueToBeSealed(nowMs, clock.rewinds())) {
                commands.add(new Seal(info.name(), info.id()));
            }
        }
        return commands;
    }

    /** Returns the offset to which {@code due} would trim its log if it were applied now; 0 if the log does not exist. */
    public long dueOffset(Retain.Due due) {
        LogState log = byId.get(due.logId());
        return log == null ? 0 : log.dueOffset(due.beforeOffset(), skipsGaps(applied.version()));
    }

    /** Returns the offset to which the settings would trim a log if no queue held retention back; 0 if that is unknown. */
    long expiredOffset(long logId, long nowMs) {
        LogState log = byId.get(logId);
        try {
            return log == null
                    ? 0
                    : log.expiredOffset(
                            index.read(
                                            logId,
                                            batches -> batches.offsetWithinLimits(
                                                    nowMs, clock.rewinds(), skipsGaps(applied.version())))
                                    .orElse(0L),
                            skipsGaps(applied.version()));
        } catch (UncheckedIOException e) {
            return 0; // the maintenance reports the file
        }
    }

    /** Returns whether a log must be sealed at a time according to its current state. False if the log does not exist. */
    public boolean isDueToBeSealed(long logId, long nowMs) {
        LogState log = byId.get(logId);
        return log != null && log.dueToBeSealed(nowMs, clock.rewinds().at(clock.lastTimestampMs(), nowMs));
    }

    /**
     * Returns whether the limits on records and bytes look past removed offsets, which aborts make necessary. Before version 3, every
     * member must trim exactly as the earlier releases do.
     */
    static boolean skipsGaps(int version) {
        return version >= StateVersion.INDEX_FILES;
    }

    /** Returns the stored time below which batches are too old, or 0 if their age has no limit. */
    static long cutoffMs(LogSettings settings, long nowMs, Rewinds rewinds) {
        return settings.maxAgeMs() > 0 ? rewinds.stored(nowMs - settings.maxAgeMs()) : 0;
    }
}
