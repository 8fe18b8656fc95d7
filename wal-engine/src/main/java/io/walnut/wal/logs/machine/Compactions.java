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

/** Finds the logs that are to be compacted, and how far. Changes nothing. May read index files. */
public final class Compactions {
    private final LogStateMachine state;

    Compactions(LogStateMachine state) {
        this.state = state;
    }

    /** Returns {@link LogAttributes#compactionDeadlineMs} by the names of the logs that store one. Looks at every log. */
    public Map<String, Long> deadlines() {
        Map<String, Long> found = new LinkedHashMap<>();
        state.byId.inOrder()
                .forEachRemaining(log -> LogAttributes.compactionDeadlineMs(log.attributes())
                        .ifPresent(lagMs -> found.put(log.name(), lagMs)));
        return found;
    }

    /** Returns the ids of the logs that are to be compacted at a time. */
    public List<Long> due(long nowMs) {
        return state.compactionDue.search(nowMs, state.rewinds(), log -> log.compactionDueMs(nowMs)).stream()
                .filter(logId -> isCompactablePartDue(logId, nowMs))
                .toList();
    }

    /** Without this check, records that may not be compacted yet would cause one useless compaction after the other. */
    private boolean isCompactablePartDue(long logId, long nowMs) {
        try {
            long compactable = scheduledCompactionEnd(logId, nowMs);
            return state.read(logId, log -> {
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
        return endBeforeLag(logId, nowMs, state.logs().policy(logId).minCompactionLagMs());
    }

    /** Like {@link #compactableEnd}, for a compaction that nobody has asked for. It leaves out the newest records of a numbered log. */
    public long scheduledCompactionEnd(long logId, long nowMs) {
        LogPolicy policy = state.logs().policy(logId);
        boolean numbered = state.logs().describe(logId)
                .filter(log -> LogName.partitionNumber(log.name()) >= 0)
                .isPresent();
        return numbered && policy.minCompactionLagMs() == 0
                ? endBeforeLag(logId, nowMs, Math.min(LogSeries.COMPACTION_LAG_MS, policy.effectiveKeepDeletesMs()))
                : compactableEnd(logId, nowMs);
    }

    private long endBeforeLag(long logId, long nowMs, long lagMs) {
        long stable = state.transactions().stableOffset(logId).orElse(0);
        return lagMs == 0
                ? stable
                : Math.min(stable, state.batches().offsetAt(logId, nowMs - lagMs + 1).orElse(0L));
    }
}
