package io.walnut.node.service.change;

import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.service.topic.TopicOperations;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/** Removes the oldest records of logs and topics. Thread-safe. */
public final class TrimOperations {
    private static final int CONCURRENT_TRIMS = 64;

    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final LogCatalog catalog;
    private final TopicOperations topics;
    private final SupersedingMarks marks;
    private final BoundedWait wait;
    private final CallRunner calls;

    public TrimOperations(
            LogReplica replica,
            LogLeader leader,
            LogLookup lookup,
            LogCatalog catalog,
            TopicOperations topics,
            SupersedingMarks marks,
            BoundedWait wait,
            CallRunner calls) {
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.catalog = catalog;
        this.topics = topics;
        this.marks = marks;
        this.wait = wait;
        this.calls = calls;
    }

    /** Removes the records of a log below an offset. */
    public LogInfo trim(CallContext call, String name, long logId, long beforeOffset) throws ServiceException {
        return calls.run(call, ServiceOperation.TRIM, name, () -> {
            ArgumentChecks.checkOffset(beforeOffset);
            LogInfo log = lookup.atLeader(call, name, logId);
            lookup.requireReadable(call, log, beforeOffset);
            return wait.forChange(call, submit(call, log, beforeOffset));
        });
    }

    /** Trims a log for a request that has been {@linkplain LogCatalog#admit admitted}. */
    public LogInfo trim(CallContext call, LogInfo log, long beforeOffset) throws ServiceException {
        call.authorize(ServiceOperation.TRIM, log.name());
        return catalog.audited(call, ServiceOperation.TRIM, log.name(), () -> submit(call, log, beforeOffset));
    }

    /** Removes the records before an offset from each partition. */
    public void trim(CallContext call, TopicName name, OffsetSpec before) throws ServiceException {
        LogSeries series = topics.findAtLeader(call, ServiceOperation.TRIM, name);
        TopicOperations.requireOrdinary(series);
        List<LogOffset> offsets = topics.offsets(call, ServiceOperation.TRIM, series, before, Consistency.COMMITTED);
        for (LogOffset each : offsets) {
            lookup.requireReadable(call, each.log(), each.offset());
        }
        trim(call, series, offsets);
    }

    /** Removes the records of each log of a series below its offset. If this fails, some of the logs may have been trimmed. */
    private void trim(CallContext call, LogSeries series, List<LogOffset> offsets) throws ServiceException {
        LogInfo _ = catalog.change(call, ServiceOperation.TRIM, series, 0, () -> {
            if (sharesKeys(offsets)) {
                return submit(call, series, offsets);
            }
            if (offsets.size() == 1) {
                return submit(call, offsets.getFirst().log(), offsets.getFirst().offset());
            }
            List<LogOffset> due = offsets.stream()
                    .filter(each -> each.offset() > each.log().startOffset())
                    .toList();
            for (int done = 0; done < due.size(); done += CONCURRENT_TRIMS) {
                var trims = due.subList(done, Math.min(due.size(), done + CONCURRENT_TRIMS)).stream()
                        .map(each -> leader.change(replica.trims().command(each.log(), each.offset(), 0)))
                        .toArray(CompletableFuture<?>[]::new);
                try {
                    wait.forChange(call, CompletableFuture.allOf(trims));
                } catch (ServiceException e) {
                    throw due.size() > 1 ? e.afterPartialChange() : e;
                }
            }
            return CompletableFuture.completedFuture(offsets.getFirst().log());
        });
    }

    private CompletableFuture<LogInfo> submit(CallContext call, LogInfo log, long beforeOffset)
            throws ServiceException {
        long searchedLsn = replica.trims().searchedLsn();
        marks.prepare(call, log.name(), Map.of(log.id(), beforeOffset));
        return leader.change(replica.trims().command(log, beforeOffset, searchedLsn));
    }

    /** Returns whether the partitions must be trimmed with one command. */
    private boolean sharesKeys(List<LogOffset> partitions) {
        return partitions.size() > 1
                && partitions.stream()
                        .anyMatch(
                                each -> replica.trims().topicOf(each.log().id()).isPresent());
    }

    private CompletableFuture<LogInfo> submit(CallContext call, LogSeries series, List<LogOffset> offsets)
            throws ServiceException {
        long searchedLsn = replica.trims().searchedLsn();
        marks.prepare(
                call,
                series.name(),
                offsets.stream().collect(Collectors.toMap(each -> each.log().id(), LogOffset::offset)));
        return leader.change(new Command.TrimSeries(
                series, offsets.stream().map(LogOffset::offset).toList(), searchedLsn));
    }
}
