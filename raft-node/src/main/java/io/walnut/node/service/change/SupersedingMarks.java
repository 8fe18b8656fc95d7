package io.walnut.node.service.change;

import com.google.common.base.Throwables;
import io.walnut.node.keys.TopicTrims;
import io.walnut.node.read.ArchiveUnavailableException;
import io.walnut.node.read.LogDeletedException;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeoutException;

/** Marks the values that a trim or a deletion would uncover in other partitions of a compacted topic. Used at the leader. Thread-safe. */
public record SupersedingMarks(LogReplica replica, LogLeader leader, BoundedWait waits) {

    private interface Preparation {
        void run(Duration patience, TopicTrims.Applier<ServiceException> applier)
                throws IOException, TimeoutException, ServiceException;
    }

    void prepare(CallContext call, String name, Map<Long, Long> trims) throws ServiceException {
        run(call, name, (patience, applier) -> replica.trims().prepare(trims, patience, applier));
    }

    void prepareDeletion(CallContext call, LogInfo partition) throws ServiceException {
        run(
                call,
                partition.name(),
                (patience, applier) -> replica.trims().prepareDeletion(partition, patience, applier));
    }

    private void run(CallContext call, String name, Preparation preparation) throws ServiceException {
        Duration patience = Duration.ofNanos(
                waits.lookupDeadlineNanos(call) - replica.environment().nanoTime());
        try {
            preparation.run(patience, command -> {
                LogInfo _ = waits.forChange(call, leader.change(command));
            });
        } catch (TimeoutException e) {
            throw ServiceException.unavailable("the keys of '" + name
                    + "' are still being looked up in the other partitions: " + e.getMessage() + "; try again");
        } catch (LogDeletedException e) {
            throw ServiceException.unavailable("a partition of '" + name + "' was deleted meanwhile; try again");
        } catch (IOException | UncheckedIOException e) {
            if (Throwables.getCausalChain(e).stream()
                            .filter(ArchiveUnavailableException.class::isInstance)
                            .findFirst()
                            .orElse(null)
                    instanceof ArchiveUnavailableException cause) {
                throw ServiceException.archiveUnavailable(
                        "a record that is needed to remove the keys of '" + name + "'", cause);
            }
            throw ServiceException.of(
                    ServiceException.Code.NODE_FAILED,
                    "cannot look up the keys of '" + name + "' in the other partitions: " + e.getMessage());
        }
    }
}
