package io.walnut.node.kafka.fetch;

import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.wal.logs.LogInfo;
import java.util.Optional;
import org.apache.kafka.common.errors.NotLeaderOrFollowerException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;

/**
 * Finds the logs for the partitions of one request. A consumer that hears of a missing topic or offset may jump to another position,
 * so this class reports them only after a read barrier. One barrier serves the whole request. For one thread.
 */
final class PartitionLookup {
    private final NodeService service;
    private final Topics topics;
    private final CallContext call;
    private boolean confirmed;

    PartitionLookup(NodeService service, Topics topics, CallContext call) {
        this.service = service;
        this.topics = topics;
        this.call = call;
    }

    /**
     * Returns when this node has everything that was acknowledged before the request.
     *
     * @throws NotLeaderOrFollowerException if it cannot know. That fails the whole request, so that it waits only once
     */
    void confirm() {
        if (!confirmed) {
            try {
                service.catalog().barrier(call);
            } catch (ServiceException e) {
                throw new NotLeaderOrFollowerException(e.getMessage());
            }
            confirmed = true;
        }
    }

    /** Returns the log of a partition. If it ends before {@code offset} at this node, it does so at the leader, too. */
    LogInfo find(ServiceOperation operation, String topic, int partition, long offset) throws ServiceException {
        Optional<LogInfo> log = findLocally(operation, topic, partition);
        if (log.isEmpty()
                || offset > log.get().endOffset()
                || offset < log.get().startOffset()) {
            confirm();
            log = findLocally(operation, topic, partition);
        }
        return log.orElseThrow(() -> ServiceException.notFound(topic + "/" + partition));
    }

    private Optional<LogInfo> findLocally(ServiceOperation operation, String topic, int partition)
            throws ServiceException {
        try {
            return service.catalog().find(topics.logName(call, operation, topic, partition));
        } catch (UnknownTopicOrPartitionException e) {
            return Optional.empty();
        }
    }
}
