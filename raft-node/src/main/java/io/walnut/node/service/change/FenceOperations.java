package io.walnut.node.service.change;

import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.service.topic.TopicOperations;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;

/** Shuts writers out of logs and topics: earlier ones with a writer epoch, or all with a seal. Thread-safe. */
public final class FenceOperations {
    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final LogCatalog catalog;
    private final LogOperations logs;
    private final TopicOperations topics;
    private final CallRunner calls;

    public FenceOperations(
            LogReplica replica,
            LogLeader leader,
            LogLookup lookup,
            LogCatalog catalog,
            LogOperations logs,
            TopicOperations topics,
            CallRunner calls) {
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.catalog = catalog;
        this.logs = logs;
        this.topics = topics;
        this.calls = calls;
    }

    public LogInfo seal(CallContext call, String name, long logId) throws ServiceException {
        return requireComplete(calls.run(
                call, ServiceOperation.SEAL, name, () -> logs.change(call, name, new Command.Seal(name, logId))));
    }

    /** Raises the writer epoch of a log, so that appends with a lower one fail. */
    public LogInfo fence(CallContext call, String name, long logId, long writerEpoch) throws ServiceException {
        LogInfo log = calls.run(call, ServiceOperation.FENCE, name, () -> {
            checkEpoch(writerEpoch);
            return logs.change(call, name, new Command.Fence(name, logId, writerEpoch));
        });
        return name.startsWith(ServiceOperation.INTERNAL_PREFIX) ? log : requireComplete(log);
    }

    /** Raises the writer epoch of a log, or of all partitions at once. */
    public void fence(CallContext call, TopicName name, long epoch) throws ServiceException {
        LogSeries series = topics.findAtLeader(call, ServiceOperation.FENCE, name);
        if (series.count() == 0) {
            LogInfo _ = fence(call, series.name(), series.firstLogId(), epoch);
            return;
        }
        checkEpoch(epoch);
        fence(call, series, epoch);
        // The fence has been applied, so a permission that is revoked now must not make the call fail.
        for (int number = 0; number < series.count(); number++) {
            LogInfo _ = requireComplete(lookup.log(series, number));
        }
    }

    private void fence(CallContext call, LogSeries series, long epoch) throws ServiceException {
        LogInfo _ = catalog.change(call, ServiceOperation.FENCE, series, 0, () -> {
            leader.requireStateVersion(StateVersion.STORED_TOPICS);
            KnownTopic numbered = replica.topics().find(series.name()).orElse(null);
            if (numbered != null) {
                LogCatalog.authorizeLaterLogs(call, ServiceOperation.FENCE, numbered);
            }
            return leader.change(new Command.FenceTopic(series, epoch));
        });
    }

    private static void checkEpoch(long writerEpoch) throws ServiceException {
        if (writerEpoch < 1) {
            throw ServiceException.invalid(
                    "the writer epoch is " + Long.toUnsignedString(writerEpoch) + "; expected 1 to " + Long.MAX_VALUE);
        }
    }

    /**
     * Throws if an open transaction still hides records of the log. After a seal or a fence, callers expect to read everything that earlier
     * writers have appended, so clients repeat the call until this check passes.
     */
    private LogInfo requireComplete(LogInfo log) throws ServiceException {
        long stable = replica.stableOffset(log);
        if (stable < log.endOffset()) {
            throw new ServiceException.Plain(
                    Code.OVERLOADED,
                    "the change has been applied, but " + LogLookup.hidden(log, stable)
                            + "; repeat the call until the transaction has ended",
                    true);
        }
        return log;
    }
}
