package io.walnut.node.service.topic;

import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.LogSeries;
import java.util.List;

/**
 * The totals of a topic, or of a single log.
 *
 * @param partitions 0 for a single log
 * @param lastAppendMs 0 if there was none
 */
public record TopicSummary(
        String name, long firstLogId, int partitions, long records, boolean sealed, long createdMs, long lastAppendMs) {
    static TopicSummary of(LogSeries series, List<LogInfo> logs, LogReplica replica) {
        return new TopicSummary(
                series.name(),
                series.firstLogId(),
                series.count(),
                logs.stream().mapToLong(log -> replica.recordsFrom(log, 0)).sum(),
                logs.stream().allMatch(LogInfo::sealed),
                logs.getFirst().createdMs(),
                logs.stream().mapToLong(LogInfo::lastAppendMs).max().orElse(0));
    }
}
