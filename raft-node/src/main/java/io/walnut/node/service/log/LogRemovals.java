package io.walnut.node.service.log;

import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;

/** Submits trims, after marking the values that they would uncover in a compacted topic. Used at the leader. Thread-safe. */
record LogRemovals(LogReplica replica, LogLeader leader, BoundedWait waits) {
    CompletableFuture<LogInfo> trim(CallContext call, LogInfo log, long beforeOffset) throws ServiceException {
        prepare(call, log.name(), Map.of(log.id(), beforeOffset));
        return leader.change(new Command.Trim(log.name(), log.id(), beforeOffset));
    }

    /** Returns whether the partitions must be trimmed with one command. */
    boolean sharesKeys(List<LogOffset> partitions) {
        return partitions.size() > 1
                && partitions.stream()
                        .anyMatch(
                                each -> replica.trims().topicOf(each.log().id()).isPresent());
    }

    CompletableFuture<LogInfo> trim(CallContext call, LogSeries series, List<LogOffset> offsets)
            throws ServiceException {
        prepare(
                call,
                series.name(),
                offsets.stream().collect(Collectors.toMap(each -> each.log().id(), LogOffset::offset)));
        return leader.change(new Command.TrimSeries(
                series, offsets.stream().map(LogOffset::offset).toList()));
    }

    void prepare(CallContext call, String name, Map<Long, Long> trims) throws ServiceException {
        Duration patience = Duration.ofNanos(
                waits.lookupDeadlineNanos(call) - replica.environment().nanoTime());
        try {
            replica.trims().prepare(trims, patience, command -> {
                LogInfo _ = waits.forChange(call, leader.change(command));
            });
        } catch (TimeoutException e) {
            throw ServiceException.unavailable("the keys of '" + name
                    + "' are still being looked up in the other partitions: " + e.getMessage() + "; try again");
        } catch (IOException | UncheckedIOException e) {
            throw ServiceException.of(
                    ServiceException.Code.NODE_FAILED,
                    "cannot look up the keys of '" + name + "' in the other partitions: " + e.getMessage());
        }
    }
}
