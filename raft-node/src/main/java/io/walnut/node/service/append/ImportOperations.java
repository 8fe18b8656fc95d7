package io.walnut.node.service.append;

import com.google.common.collect.Lists;
import io.walnut.node.batch.BatchCompression;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.batch.BatchCheck;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.Quotas;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Fills a log with records at given offsets, for admins. Each command names the end and the writer epoch that the log must have, so the
 * log always holds a prefix of the import, however calls fail or repeat. The protocol audits these calls. Thread-safe.
 */
public final class ImportOperations {
    private static final int COMMANDS_AT_ONCE = 256;
    private static final LogPolicy ANY_RECORD = LogPolicy.NONE.with(Map.of(LogPolicy.Setting.COMPACT_BY_KEY, 1L));

    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final BoundedWait wait;
    private final Quotas quotas;
    private final NodeConfig config;
    private final AppendMeter meter;

    public ImportOperations(
            LogReplica replica,
            LogLeader leader,
            LogLookup lookup,
            BoundedWait wait,
            Quotas quotas,
            NodeConfig config,
            NodeMetrics metrics) {
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.wait = wait;
        this.quotas = quotas;
        this.config = config;
        this.meter = new AppendMeter(metrics);
    }

    /** Returns the log into which the caller wants to import. */
    public LogInfo target(CallContext call, String name, long logId) throws ServiceException {
        call.authorize(ServiceOperation.CHANGE_CLUSTER, "");
        leader.requireLeader();
        return lookup.find(call, name, logId, Consistency.LINEARIZABLE);
    }

    /** Replaces the writer epoch of a {@link #target}, even with a lower one, if the log has the expected end and epoch. */
    public void swapEpoch(CallContext call, LogInfo log, long endOffset, long expected, long replacement)
            throws ServiceException {
        call.authorize(ServiceOperation.CHANGE_CLUSTER, "");
        if (endOffset < 0 || expected < 0 || replacement < 0) {
            throw ServiceException.invalid("the offset and the epochs must not be negative");
        }
        leader.requireStateVersion(StateVersion.IMPORTS);
        if (epochOf(log) != replacement || log.endOffset() < endOffset) {
            Result _ = wait.forChange(
                    call, leader.apply(new Command.SkipOffsets(log.id(), endOffset, endOffset, expected, replacement)));
        }
    }

    /**
     * Extends a {@link #target} from its end to {@code toOffset}. Offsets that no batch covers become gaps. Blocks until all is durable.
     *
     * @param batches in order, and within these offsets
     */
    public void extend(CallContext call, LogInfo log, long epoch, List<RecordPage.Run> batches, long toOffset)
            throws ServiceException {
        call.authorize(ServiceOperation.CHANGE_CLUSTER, "");
        int bytes =
                batches.stream().mapToInt(batch -> batch.bytes().remaining()).sum();
        long records = meter.measure(bytes, () -> write(call, log, epoch, batches, toOffset, bytes));
        meter.appended(records, bytes);
    }

    /** Returns the number of records. */
    private long write(
            CallContext call, LogInfo log, long epoch, List<RecordPage.Run> batches, long toOffset, int bytes)
            throws ServiceException {
        if (epoch < 1 || epochOf(log) != epoch) {
            throw ServiceException.refused("log '" + log.name() + "' is not reserved for an import in epoch " + epoch);
        }
        if (toOffset > Command.SkipOffsets.MAX_OFFSET) {
            throw ServiceException.invalid(
                    "cannot import up to offset " + toOffset + "; expected at most " + Command.SkipOffsets.MAX_OFFSET);
        }
        LogPolicy policy = replica.logs().policy(log.id());
        quotas.admit(call, List.of(new Quotas.Use(log, policy, bytes)));

        List<Command> commands = new ArrayList<>();
        long nowMs = leader.nowMs();
        long end = log.endOffset();
        for (RecordPage.Run batch : batches) {
            if (batch.baseOffset() < end || batch.baseOffset() > toOffset - batch.count()) {
                throw ServiceException.invalid("found a batch at offset " + batch.baseOffset()
                        + ", expected one between " + end + " and " + toOffset);
            }
            if (batch.baseOffset() > end) {
                commands.add(new Command.SkipOffsets(log.id(), end, batch.baseOffset(), epoch, epoch));
            }
            commands.add(new Command.AtomicAppend(nowMs, List.of(item(log, policy, epoch, batch)), List.of()));
            end = batch.baseOffset() + batch.count();
        }
        if (toOffset > end) {
            commands.add(new Command.SkipOffsets(log.id(), end, toOffset, epoch, epoch));
        }
        for (List<Command> some : Lists.partition(commands, COMMANDS_AT_ONCE)) {
            apply(call, log, some);
        }
        return batches.stream().mapToLong(RecordPage.Run::count).sum();
    }

    private AppendItem item(LogInfo log, LogPolicy policy, long epoch, RecordPage.Run batch) throws ServiceException {
        return item(log.id(), policy, epoch, batch, 0);
    }

    AppendItem item(long logId, LogPolicy policy, long epoch, RecordPage.Run batch, long sequence)
            throws ServiceException {
        // A log can have records with a time to live from when it was still compacted by key.
        var check = replica.supports(StateVersion.LARGE_BATCHES)
                ? new BatchCheck(config.largestBatchBytes(), ANY_RECORD)
                : new BatchCheck(config.limits().batchBytes(), ANY_RECORD);
        RecordTimes times = check.check(batch.bytes(), batch.count(), batch.crc32c());
        ByteBuffer stored = BatchCompression.compress(batch.bytes().asReadOnlyBuffer(), policy.codec());
        return new AppendItem(logId, 0, 0, sequence, batch.count(), batch.crc32c(), stored, batch.baseOffset(), epoch)
                .withRecordTimes(times);
    }

    private void apply(CallContext call, LogInfo log, List<Command> commands) throws ServiceException {
        List<CompletableFuture<Result>> results = new ArrayList<>();
        for (Command command : commands) {
            results.add(leader.apply(command));
        }
        try {
            for (CompletableFuture<Result> result : results) {
                if (wait.forChange(call, result) instanceof Result.Appends(var outcomes)
                        && outcomes.getFirst() instanceof Result.NotAppended(Result.Rejection why)) {
                    throw ServiceException.rejected(why);
                }
            }
        } catch (ServiceException e) {
            throw e.code() == ServiceException.Code.OFFSET_MISMATCH
                    ? ServiceException.unavailable("an earlier attempt is still extending log '" + log.name() + "'")
                    : e;
        }
    }

    private long epochOf(LogInfo log) throws ServiceException {
        return LogLookup.fromIndex(log.name(), () -> replica.details(log.name()))
                .writerEpoch();
    }
}
