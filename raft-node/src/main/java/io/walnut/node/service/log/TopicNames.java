package io.walnut.node.service.log;

import io.walnut.node.security.TopicView;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.command.LogSeries;
import java.util.Optional;

/**
 * Decides what a name stands for, for all protocols. The topic {@code orders} consists of the logs {@code orders/0}, {@code orders/1} and
 * so on, up to the first missing number. A numbered log beyond that one is a plain log. The answers show what this node has applied.
 * Thread-safe; no method blocks.
 */
public final class TopicNames implements TopicView {
    private final LogReplica replica;

    public TopicNames(LogReplica replica) {
        this.replica = replica;
    }

    /** Counts the partitions of a name, even if there is also a log of that name. */
    public int count(String name) {
        return replica.topics().partitions(name);
    }

    /**
     * Returns the log with this name as an unnumbered series or, if there is no such log, the partitions of that name. Only earlier
     * releases could create both.
     */
    public Optional<LogSeries> resolve(String name) {
        return replica.find(name).map(log -> new LogSeries(name, log.id(), 0)).or(() -> partitionsOf(name));
    }

    Optional<LogSeries> partitionsOf(String name) {
        return replica.find(name + "/0")
                .map(first -> new LogSeries(name, first.id(), count(name)))
                .filter(series -> series.count() > 0);
    }

    /** Returns the name that {@link #resolve} turns into a series with this log: that of its topic, or else its own. */
    public String topicOrLog(String log) {
        int number = LogName.partitionNumber(log);
        if (number < 0) {
            return log;
        }
        String topic = LogName.parent(log);
        return number < partitions(topic) ? topic : log;
    }

    @Override
    public int partitions(String name) {
        return exists(name) || isInternal(name) ? 0 : count(name);
    }

    @Override
    public Optional<String> governingTopic(String log) {
        int number = LogName.partitionNumber(log);
        if (number < 0) {
            return Optional.empty();
        }
        String topic = LogName.parent(log);
        // Filling a gap would turn the plain logs behind it into partitions, and give the caller access to them.
        boolean governed = exists(log)
                ? number < partitions(topic)
                : !exists(topic) && !isInternal(topic) && !exists(topic + "/" + (number + 1));
        return governed ? Optional.of(topic) : Optional.empty();
    }

    /** Returns whether a new log of this name would be a partition at once. */
    boolean wouldBePartition(String log) {
        int number = LogName.partitionNumber(log);
        return number >= 0 && !exists(LogName.parent(log)) && number <= count(LogName.parent(log));
    }

    private static boolean isInternal(String name) {
        return (name + "/").startsWith(ServiceOperation.INTERNAL_PREFIX);
    }

    private boolean exists(String log) {
        return replica.find(log).isPresent();
    }
}
