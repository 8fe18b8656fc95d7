package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.HistoryGaps;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.state.LogState;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the {@link HistoryGaps} of each log in step with the commands. Each method is called before its command takes effect. Used by the
 * applying thread.
 *
 * <p>The leader searches the keys of a removal before it submits it, and another command can get between the two. A change that would have
 * altered the search therefore counts as a loss of all records so far, even if none has been removed yet.
 */
record HistoryGapUpdates(AppliedPosition applied, StateClock clock, Catalog catalog, TopicTable topicTable) {
    /**
     * Called for a trim that no search has preceded. Outside of a topic it is not stored, until the log's keys are indexed or it is declared a
     * partition.
     *
     * @param newestMs no record that the trim removes is newer
     */
    void trimming(LogState log, long newestMs) {
        LogState first = declaredFirstOf(log);
        boolean matters = first == null
                ? log.historyGaps().removedMs() > 0
                : first.topic().partitions() > 1 || !log.policy().findsKeys();
        if (matters) {
            update(log, gaps -> gaps.removedUpTo(Math.min(newestMs, log.lastTimestampMs())));
        }
    }

    /** @param logs one log, or all of a series */
    void configuring(List<LogState> logs, Map<LogPolicy.Setting, Long> changes) {
        List<LogState> switching = logs.stream()
                .filter(log -> {
                    LogPolicy after = log.policy().with(changes);
                    return log.policy().findsKeys() != after.findsKeys()
                            || log.policy().keepsHistory() != after.keepsHistory();
                })
                .toList();
        for (LogState log : switching) {
            if (log.policy().compactByKey() && log.endOffset() > 0) {
                update(log, gaps -> gaps.withCompactionEnd(applied.begunLsn()));
            }
        }
        LogState first = switching.isEmpty() ? null : declaredFirstOf(switching.getFirst());
        if (first == null) {
            switching.forEach(log -> switching(List.of(log), changes));
        } else {
            switching(partitionsOf(first), changes);
        }
    }

    private void switching(List<LogState> partitions, Map<LogPolicy.Setting, Long> changes) {
        if (partitions.stream().noneMatch(log -> log.policy().findsKeys())) {
            partitions.stream()
                    .filter(log -> isCompacted(log)
                            || (log.startOffset() > 0 && log.historyGaps().removedMs() == 0))
                    .forEach(this::assumeRemovals);
        } else if (!partitions.stream()
                .allMatch(log ->
                        log.policy().findsKeys() && log.policy().with(changes).findsKeys())) {
            partitions.forEach(this::assumeRemovals);
        } else if (!keepHistories(partitions)) {
            partitions.stream()
                    .filter(log -> log.endOffset() > 0)
                    .forEach(log -> update(log, gaps -> gaps.compactedUpTo(clock.lastTimestampMs())));
        }
    }

    /** Called when numbered logs become a topic, or the reverse. */
    void declaring(List<LogState> partitions, boolean declared) {
        partitions.stream()
                .filter(log -> !declared || log.startOffset() > 0 || isCompacted(log))
                .forEach(this::assumeRemovals);
    }

    /** Called when the last partition leaves its topic. */
    void deleting(LogState first, LogState partition, boolean searched) {
        if (first.topic().declared()) {
            long newestMs = searched && keepHistories(partitionsOf(first))
                    ? Math.min(partition.historyGaps().ownMs(), partition.lastTimestampMs())
                    : partition.lastTimestampMs();
            update(first, gaps -> gaps.deletedUpTo(newestMs));
        }
    }

    private void assumeRemovals(LogState log) {
        update(log, gaps -> gaps.removedUpTo(log.lastTimestampMs()));
    }

    private static boolean isCompacted(LogState log) {
        return log.compaction().removedEnd() > 0;
    }

    private static boolean keepHistories(List<LogState> partitions) {
        return partitions.stream().allMatch(log -> log.policy().keepsHistory());
    }

    private @Nullable LogState declaredFirstOf(LogState log) {
        LogState first = topicTable.firstOf(log);
        return first != null && first.topic().declared() ? first : null;
    }

    private List<LogState> partitionsOf(LogState first) {
        String topic = LogName.parent(first.name());
        return IntStream.range(0, first.topic().partitions())
                .mapToObj(number -> catalog.log(topic + "/" + number))
                .filter(Objects::nonNull)
                .toList();
    }

    private void update(LogState log, UnaryOperator<HistoryGaps> change) {
        HistoryGaps gaps = change.apply(log.historyGaps());
        if (applied.version() >= StateVersion.HISTORY_GAPS && !gaps.equals(log.historyGaps())) {
            catalog.byId.beforeChange(log);
            log.setHistoryGaps(gaps);
        }
    }
}
