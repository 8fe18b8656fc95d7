package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.AccessTable;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.NewerCommandException;
import io.walnut.wal.logs.NewerImageException;
import io.walnut.wal.logs.OpenTransaction;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.ProducerInfo;
import io.walnut.wal.logs.ProducerPosition;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Result.Rejection;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.UnsupportedCommandException;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.Alter;
import io.walnut.wal.logs.command.Command.Append;
import io.walnut.wal.logs.command.Command.CommitCursor;
import io.walnut.wal.logs.command.Command.Compact;
import io.walnut.wal.logs.command.Command.Configure;
import io.walnut.wal.logs.command.Command.Create;
import io.walnut.wal.logs.command.Command.Delete;
import io.walnut.wal.logs.command.Command.Expire;
import io.walnut.wal.logs.command.Command.Fence;
import io.walnut.wal.logs.command.Command.Lease;
import io.walnut.wal.logs.command.Command.OpenProducer;
import io.walnut.wal.logs.command.Command.ResolveProducer;
import io.walnut.wal.logs.command.Command.Retain;
import io.walnut.wal.logs.command.Command.Rewind;
import io.walnut.wal.logs.command.Command.Seal;
import io.walnut.wal.logs.command.Command.Transaction;
import io.walnut.wal.logs.command.Command.Trim;
import io.walnut.wal.logs.command.Command.Upgrade;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.image.Image;
import io.walnut.wal.logs.image.ImageCapture;
import io.walnut.wal.logs.image.ImageReader;
import io.walnut.wal.logs.image.Images;
import io.walnut.wal.logs.image.LogIds;
import io.walnut.wal.logs.index.Chunk;
import io.walnut.wal.logs.index.FiledBatches;
import io.walnut.wal.logs.index.IndexFiles;
import io.walnut.wal.logs.index.LogBatches;
import io.walnut.wal.logs.index.RecordTimeSearch;
import io.walnut.wal.logs.index.SearchKey;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.DueLogs;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import io.walnut.wal.logs.state.LogsByName;
import io.walnut.wal.logs.state.NeededLsns;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Finds the logs whose settings require a trim or a seal. Changes nothing; the caller submits the commands. May read index files. */
public final class Retention {
    private final LogStateMachine state;

    Retention(LogStateMachine state) {
        this.state = state;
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
                    state.version() >= StateVersion.INDEX_FILES
                            ? new Retain(nowMs, part)
                            : new Expire(
                                    nowMs, part.stream().map(Retain.Due::logId).toList()));
        }
        return commands;
    }

    /** Reads files only for the logs that have something to trim. */
    List<Retain.Due> dueLogs(long nowMs) {
        Rewinds times = state.rewinds();
        List<Retain.Due> due = new ArrayList<>();
        for (long id : state.retentionDue.search(nowMs, times, log -> log.retentionDueMs(times))) {
            Retain.Due found;
            try {
                found = state.read(
                                id,
                                log -> new Retain.Due(
                                        id,
                                        log.offsetWithinLimits(nowMs, times, state.retentionSkipsGaps()),
                                        LogStateMachine.cutoffMs(log.settings(), nowMs, times),
                                        log.settings().maxBytes()))
                        .orElse(null);
            } catch (UncheckedIOException e) {
                found = new Retain.Due(id, 0, 0, 0); // the maintenance reports the file, and the other logs go on
            }
            LogState log = state.byId.get(id);
            if (found != null && log != null && (isDue(log, found) || log.dueToBeSealed(nowMs, times))) {
                due.add(found);
            }
        }
        return due;
    }

    private boolean isDue(LogState log, Retain.Due due) {
        return log.dueOffset(due.beforeOffset(), state.retentionSkipsGaps())
                > log.info().startOffset();
    }

    /**
     * Returns the commands that the settings of the logs require at a time: trims, and seals of idle logs. Changes
     * nothing; the caller submits the commands like any others.
     */
    public List<Command> due(long nowMs) {
        var commands = new ArrayList<Command>();
        for (Retain.Due due : dueLogs(nowMs)) {
            LogState log = state.byId.get(due.logId());
            if (log == null) {
                continue;
            }
            LogInfo info = log.info();
            long before = log.dueOffset(due.beforeOffset(), state.retentionSkipsGaps());
            if (before > info.startOffset()) {
                commands.add(new Trim(info.name(), info.id(), before));
            }
            if (log.dueToBeSealed(nowMs, state.rewinds())) {
                commands.add(new Seal(info.name(), info.id()));
            }
        }
        return commands;
    }

    /** Returns whether a log must be sealed at a time according to its current state. False if the log does not exist. */
    public boolean isDueToBeSealed(long logId, long nowMs) {
        LogState log = state.byId.get(logId);
        return log != null && log.dueToBeSealed(nowMs, state.rewinds().at(state.lastTimestampMs(), nowMs));
    }
}
